/// How a column writes its numbers. A cell such as `1,500` fits several styles, so a whole column decides.
enum NumberStyle: CaseIterable {
    /// `1500.25`
    case point
    /// `1500,25`
    case comma
    /// `1,500.25`, `1 500.25`, or `1'500.25`
    case groupedPoint
    /// `1.500,25` or `1 500,25`
    case groupedComma

    private static let maxLength = 64  // bytes
    /// They separate groups of digits. Two of them are no-break spaces.
    private static let marks: [StaticString] = [",", ".", " ", "'", "’", "\u{A0}", "\u{202F}"]

    /// - Returns: Nil if the text is no number in this style.
    @inline(__always) func parse<Result>(_ text: UnsafeRawBufferPointer, _ body: (DecimalNumber) -> Result) -> Result? {
        if self == .point, let number = DecimalNumber(text) { return body(number) }
        guard text.count <= Self.maxLength else { return nil }
        return withUnsafeTemporaryAllocation(byteCount: Self.maxLength, alignment: 1) { plain in
            guard let count = rewrite(text, into: plain) else { return nil }
            return DecimalNumber(UnsafeRawBufferPointer(rebasing: plain[..<count])).map(body)
        }
    }

    static func isNumber(_ text: UnsafeRawBufferPointer) -> Bool {
        allCases.contains { $0.parse(text) { _ in } != nil }
    }

    /// A whole number in any style: `7`, `7.0`, `7,0`, or `1,500`.
    @inline(__always) static func wholeNumber(_ text: UnsafeRawBufferPointer) -> Int64? {
        PhiTraces.wholeNumber(text) ?? unusualWholeNumber(text)
    }

    /// Where two styles fit, the mark separates groups: `1,000` and `1.000` are a thousand.
    private static func unusualWholeNumber(_ text: UnsafeRawBufferPointer) -> Int64? {
        let withPoint = groupedPoint.parse(text, \.exactlyWhole).flatMap(\.self)
        let withComma = groupedComma.parse(text, \.exactlyWhole).flatMap(\.self)
        guard let withPoint, let withComma else { return withPoint ?? withComma }
        return withPoint.magnitude > withComma.magnitude ? withPoint : withComma
    }

    /// Writes the text with a point, and without marks between groups.
    ///
    /// - Returns: Its length; nil if a mark is misplaced.
    private func rewrite(_ text: UnsafeRawBufferPointer, into plain: UnsafeMutableRawBufferPointer) -> Int? {
        let hasPoint = self == .point || self == .groupedPoint
        let decimal = hasPoint ? UInt8(ascii: ".") : UInt8(ascii: ",")
        var (count, digits, isGrouped, isWholePart) = (0, 0, false, true)
        var index = text.first == UInt8(ascii: "+") ? 1 : 0
        while index < text.count {
            let byte = text[index]
            let mark = byte == decimal ? 0 : Self.lengthOfMark(in: text, at: index)
            if mark > 0 {
                let isFirstGroup = !isGrouped && (1...3).contains(digits) && plain[count - digits] != UInt8(ascii: "0")
                guard self != .point, self != .comma, isWholePart, isFirstGroup || (isGrouped && digits == 3) else {
                    return nil
                }
                (digits, isGrouped) = (0, true)
                index += mark
                continue
            }
            if byte.isDecimalDigit {
                digits += 1
            } else if count > 0 || byte == decimal, isWholePart {
                guard !isGrouped || digits == 3 else { return nil }
                isWholePart = false
            }
            plain[count] = byte == decimal ? UInt8(ascii: ".") : byte
            count += 1
            index += 1
        }
        return isGrouped && isWholePart && digits != 3 ? nil : count
    }

    private static func lengthOfMark(in text: UnsafeRawBufferPointer, at index: Int) -> Int {
        guard !text[index].isDecimalDigit, !text[index].isLetter else { return 0 }
        return marks.first { text.part(index...).starts(with: $0) }?.utf8CodeUnitCount ?? 0
    }
}
