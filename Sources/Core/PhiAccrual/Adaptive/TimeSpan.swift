import PhiBinaryCoding

// Between a heartbeat and its timeout, a time has one of the two types of this file. A `Duration` would take twice or four times
// the memory, and much longer to multiply.

/// An exact time, such as an arrival, a gap, or a timeout.
package typealias Nanoseconds = Int64

/// A length of time that the model estimates, such as an interval. It is accurate to about seven digits.
struct TimeSpan: Hashable, Comparable, AdditiveArithmetic, Sendable {
    let nanoseconds: Float

    static var zero: TimeSpan { TimeSpan(nanoseconds: 0) }
    static func seconds(_ seconds: Float) -> TimeSpan { TimeSpan(nanoseconds: seconds * 1e9) }

    /// The nearest exact time.
    @inline(always) var wholeNanoseconds: Nanoseconds { Nanoseconds(saturating: Double(nanoseconds)) }
    var magnitude: TimeSpan { TimeSpan(nanoseconds: abs(nanoseconds)) }

    /// Whether neither of two times is more than `factor` times the other.
    func isWithin(factor: Float, of other: TimeSpan) -> Bool {
        self <= factor * other && other <= factor * self
    }

    static func < (left: Self, right: Self) -> Bool { left.nanoseconds < right.nanoseconds }
    static func + (left: Self, right: Self) -> Self { Self(nanoseconds: left.nanoseconds + right.nanoseconds) }
    static func - (left: Self, right: Self) -> Self { Self(nanoseconds: left.nanoseconds - right.nanoseconds) }
    static func * (factor: Float, time: Self) -> Self { Self(nanoseconds: factor * time.nanoseconds) }
    static func / (time: Self, divisor: Float) -> Self { Self(nanoseconds: time.nanoseconds / divisor) }
    static func / (left: Self, right: Self) -> Float { left.nanoseconds / right.nanoseconds }
}

extension TimeSpan {
    /// No gap is longer, because gaps are `Nanoseconds`.
    static var longest: TimeSpan { TimeSpan(wholeNanoseconds: .max) }

    init(wholeNanoseconds: Nanoseconds) { nanoseconds = Float(wholeNanoseconds) }
}

extension TimeSpan: BinaryCodable {
    func write(to writer: inout BinaryWriter) { writer.write(nanoseconds) }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        self = min(TimeSpan(nanoseconds: try reader.magnitude()), .longest)
    }
}
