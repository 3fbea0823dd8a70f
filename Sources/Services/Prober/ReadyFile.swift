/// What a ready file belongs to, as the token of `ReadinessSet`.
enum ReadyFile {
    /// The connection of a target's TCP probe.
    case tcp(target: Int)
    case http(descriptor: Int32)
    case names(descriptor: Int32)

    var token: UInt64 {
        switch self {
        case .tcp(let target): UInt64(UInt32(truncatingIfNeeded: target))
        case .http(let descriptor): 1 << 32 | UInt64(UInt32(bitPattern: descriptor))
        case .names(let descriptor): 2 << 32 | UInt64(UInt32(bitPattern: descriptor))
        }
    }

    init(token: UInt64) {
        let number = UInt32(truncatingIfNeeded: token)
        switch token >> 32 {
        case 0: self = .tcp(target: Int(number))
        case 1: self = .http(descriptor: Int32(bitPattern: number))
        default: self = .names(descriptor: Int32(bitPattern: number))
        }
    }
}
