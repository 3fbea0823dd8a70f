/// A short text that a format composes, without allocation. It ends where there is no more room.
struct CellText {
    private let bytes: UnsafeMutableRawBufferPointer
    var count = 0

    var text: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[..<count]) }

    /// - Parameter body: Gets an empty text with room for more than a name may have.
    @inline(__always) static func with<Result>(_ body: (inout CellText) -> Result) -> Result {
        withUnsafeTemporaryAllocation(byteCount: 256, alignment: 1) { bytes in
            var text = CellText(bytes: bytes)
            return body(&text)
        }
    }

    mutating func add(byte: UInt8) {
        guard count < bytes.count else { return }
        bytes[count] = byte
        count += 1
    }

    mutating func add(_ more: UnsafeRawBufferPointer) { for byte in more { add(byte: byte) } }
    mutating func add(_ more: StaticString) { more.withUTF8Buffer { add(UnsafeRawBufferPointer($0)) } }

    mutating func add(inTwoDigits number: UnsafeRawBufferPointer) {
        if number.prefix(while: \.isDecimalDigit).count == 1 { add("0") }
        add(number)
    }

    mutating func add(number: UInt64) {
        let start = count
        var rest = number
        repeat {
            add(byte: UInt8(rest % 10) + 48)
            rest /= 10
        } while rest > 0
        bytes[start..<count].reverse()
    }

    mutating func add(hexadecimal number: UInt64, digits: Int, inCapitals: Bool = false) {
        for place in (0..<digits).reversed() {
            let digit = UInt8(number >> (4 * place) & 15)
            add(byte: digit + (digit < 10 ? 48 : inCapitals ? 55 : 87))
        }
    }
}
