/// The 64-bit FNV-1a hash. Unlike `Hasher`, it is the same in each process and each release, so its values can be stored.
@usableFromInline package struct FNV1a: Sendable {
    @usableFromInline package var value: UInt64 = 0xCBF2_9CE4_8422_2325

    package init() {}

    package static func hash(of text: String) -> UInt64 {
        text.utf8.reduce(into: FNV1a()) { $0.append($1) }.value
    }

    @inlinable package mutating func append(_ byte: UInt8) { value = (value ^ UInt64(byte)) &* 0x100_0000_01B3 }
}
