/// A value that can be written and read back exactly, bit for bit: state that survives a restart.
///
/// The bytes may come from a damaged file. Reading them gives a value that is safe to use, or an error, and never
/// traps.
package protocol BinaryCodable {
    func write(to writer: inout BinaryWriter)
    init(from reader: inout BinaryReader) throws(CorruptData)
}

/// Bytes that are not valid state of this version.
@usableFromInline package struct CorruptData: Error, Hashable, Sendable, CustomStringConvertible {
    package let reason: String
    @usableFromInline package init(_ reason: String) { self.reason = reason }
    @usableFromInline init<Value>(_ value: Value, outside range: ClosedRange<Value>) {
        reason = "a number in it is \(value), outside the valid range \(range)"
    }
    @usableFromInline package var description: String {
        "cannot read the recorded state of the detector, which is damaged or from another version: \(reason)"
    }
}
