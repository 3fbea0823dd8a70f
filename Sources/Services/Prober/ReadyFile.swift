/// What a ready file belongs to, as the token of `ReadinessSet`.
enum ReadyFile {
    case tcp(descriptor: Int32)
    case http(descriptor: Int32)
    case names(descriptor: Int32)

    var token: UInt64 {
        switch self {
        case .tcp(let descriptor): UInt64(UInt32(bitPattern: descriptor))
        case .http(let descriptor): 1 << 32 | UInt64(UInt32(bitPattern: descriptor))
        case .names(let descriptor): 2 << 32 | UInt64(UInt32(bitPattern: descriptor))
        }
    }

    init(token: UInt64) {
        let number = UInt32(truncatingIfNeeded: token)
        switch token >> 32 {
        case 0: self = .tcp(descriptor: Int32(bitPattern: number))
        case 1: self = .http(descriptor: Int32(bitPattern: number))
        default: self = .names(descriptor: Int32(bitPattern: number))
        }
    }
}
