import PhiBinaryCoding

/// A `TimeSpan` that is stored in two bytes. It is rounded towards zero to eight significant bits, the upper half of a `Float`.
struct ShortTimeSpan: Hashable, Sendable {
    private var bits: UInt16

    static var zero: ShortTimeSpan { ShortTimeSpan(TimeSpan.zero) }

    init(_ time: TimeSpan) { bits = UInt16(time.nanoseconds.bitPattern >> 16) }
    init(_ time: Nanoseconds) { self.init(TimeSpan(wholeNanoseconds: time)) }
    var value: TimeSpan { TimeSpan(nanoseconds: Float(bitPattern: UInt32(bits) << 16)) }
}

extension ShortTimeSpan: BinaryCodable {
    func write(to writer: inout BinaryWriter) { writer.write(bits) }
    /// Only numbers that are finite and not negative are valid.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        bits = try reader.integer(in: 0...ShortTimeSpan(TimeSpan(nanoseconds: .greatestFiniteMagnitude)).bits)
    }
}
