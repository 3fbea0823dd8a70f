/// Parses decimal digits, with a leading `-` for negative numbers.
///
/// `Int64(_: Substring)` gives the same result at ten times the cost. Three of these numbers make up most of a line.
///
/// - Returns: nil if the text is empty, a sign alone, or anything else, or if the number needs more than 64 bits.
@inline(__always)
func wholeNumber(_ text: UnsafeRawBufferPointer) -> Int64? {
    let isNegative = text.first == UInt8(ascii: "-")
    var index = isNegative ? 1 : 0
    guard index < text.count else { return nil }
    var magnitude: UInt64 = 0
    // 19 digits cannot overflow an unsigned 64-bit integer. Longer numbers fit only if they have leading zeros.
    while index < text.count - 19 {
        guard text[index] == UInt8(ascii: "0") else { return nil }
        index += 1
    }
    while index < text.count {
        let digit = text[index] &- UInt8(ascii: "0")
        guard digit < 10 else { return nil }
        magnitude = magnitude &* 10 &+ UInt64(digit)
        index += 1
    }
    guard isNegative else { return Int64(exactly: magnitude) }
    return magnitude <= Int64.min.magnitude ? Int64(truncatingIfNeeded: 0 &- magnitude) : nil
}
