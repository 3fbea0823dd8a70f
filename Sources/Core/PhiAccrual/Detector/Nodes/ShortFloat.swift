import PhiBinaryCoding

/// A number in two bytes, rounded towards zero to eight significant bits: the upper half of a `Float`.
struct ShortFloat: Hashable, Sendable {
    private var bits: UInt16

    static let zero = ShortFloat(0)

    @inline(__always) init(_ value: Float) { bits = UInt16(value.bitPattern >> 16) }
    @inline(__always) var value: Float { Float(bitPattern: UInt32(bits) << 16) }
}

extension ShortFloat: BinaryCodable {
    func write(to writer: inout BinaryWriter) { writer.write(bits) }
    /// Only numbers that are finite and not negative are valid.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        bits = try reader.integer(in: 0...ShortFloat(.greatestFiniteMagnitude).bits)
    }
}
