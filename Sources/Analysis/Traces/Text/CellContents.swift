extension UnsafeRawBufferPointer {
    /// The text without surrounding spaces, tabs, and no-break spaces.
    @inline(__always) var withoutPadding: UnsafeRawBufferPointer {
        var (start, end) = (0, count)
        while start < end {
            let isWide = self[start] == 0xC2 && start + 1 < end && self[start + 1] == 0xA0
            guard isWide || self[start].isPadding else { break }
            start += isWide ? 2 : 1
        }
        while start < end {
            let isWide = self[end - 1] == 0xA0 && start + 1 < end && self[end - 2] == 0xC2
            guard isWide || self[end - 1].isPadding else { break }
            end -= isWide ? 2 : 1
        }
        return UnsafeRawBufferPointer(rebasing: self[start..<end])
    }

    @inline(__always) var isUTF8: Bool { allSatisfy { $0 < 0x80 } || String(validating: self, as: UTF8.self) != nil }

    /// Whether a cell is empty, or has one of the marks that programs write for a missing value.
    var isMissingValue: Bool {
        guard let first else { return true }
        guard count <= 6, !first.isDecimalDigit else { return false }
        return missingValues.contains(self)
    }
    var isNumberOrMissing: Bool { NumberStyle.isNumber(self) || isMissingValue }
    var isNegative: Bool { count > 1 && self[0] == UInt8(ascii: "-") && self[1].isDecimalDigit }

    /// Whether it is like `10.0.0.1`, `web.example.org`, `8c:13:e2:03:32:57`, or a URL.
    var isAddress: Bool {
        guard !contains(where: \.isPadding), !NumberStyle.isNumber(self) else { return false }
        let (points, colons) = (count { $0 == UInt8(ascii: ".") }, count { $0 == UInt8(ascii: ":") })
        return points >= (first?.isDecimalDigit == true ? 3 : 2) || colons >= 3 || has("://")
    }
}

private let missingValues = WordList("- -- na n/a #n/a nan nat null (null) none nil \\n <na>")
