import PhiArrivals
import PhiCivilTime

/// The time with which a line begins: a written time or seconds since 1970, or either or any other number in brackets.
struct LineStamp {
    /// Without its brackets.
    var time: UnsafeRawBufferPointer
    var isNumber: Bool
    var isInBrackets: Bool
    /// All that follows.
    var rest: UnsafeRawBufferPointer

    /// - Parameters:
    ///   - maxWords: Of a written time. What follows them is no zone, even if it looks like one.
    ///   - mayBeElapsed: Whether a small number with decimals is a time, as from `ts -s`.
    init?(_ line: UnsafeRawBufferPointer, _ times: TimeReader, maxWords: Int = .max, mayBeElapsed: Bool = false) {
        var text = LineScanner(line)
        text.skip(anyOf: " \t\0")  // a power cut leaves zeros before the next line
        if text.skip("<") {  // the priority and version of syslog
            guard !text.parseDigits().isEmpty, text.skip(">") else { return nil }
            _ = text.skip("1 ")
        }
        let closing: StaticString? = text.skip("[") ? "]" : text.skip("(") ? ")" : nil
        isInBrackets = closing != nil
        text.skip(anyOf: " ")
        if let length = times.length(atStartOf: text.rest) {
            var words = LineScanner(text.rest.part(..<length))
            for _ in 0..<min(maxWords, length) where words.parseWord() == nil { break }
            (time, isNumber) = (text.rest.part(..<(length - words.rest.count)), false)
            text.drop(time.count)
        } else {
            let start = text.rest
            let digits = text.parseDigits().count
            let hasDecimals = text.skip(".") && !text.parseDigits().isEmpty
            let isElapsed = mayBeElapsed && hasDecimals && text.rest.starts(with: " ")
            // A smaller number that stands alone is a size or a count.
            guard digits >= (isInBrackets || isElapsed ? 1 : 9) else { return nil }
            (time, isNumber) = (start.part(..<(start.count - text.rest.count)), true)
        }
        // The brackets may have more than the time: `[13:05:07 INFO]`.
        if let closing, !text.skip(closing), isNumber || !text.rest.has(closing) { return nil }
        rest = text.rest
    }

    /// What follows, without the signs that set it off from the time.
    var message: UnsafeRawBufferPointer {
        var text = LineScanner(rest)
        text.skip(anyOf: " \t:,;|>")
        _ = text.skip("- ") || text.skip("-> ") || rest.starts(with: "-") && text.skip("-")
        text.skip(anyOf: " ")
        return text.rest
    }
}

extension TraceHead {
    /// - Throws: If lines begin with the time since the line before, as from `ts -i` and `candump -td`: the first one is about 0, and
    ///   many are less than the one before.
    func refuseGaps(_ reader: TimeReader) throws(TraceError) {
        var reader = reader
        let times = meanings { line -> Int64? in
            guard let stamp = LineStamp(line, reader, mayBeElapsed: true) else { return nil }
            return stamp.isNumber ? DecimalNumber(stamp.time)?.scaled(by: 9) : try? reader.nanoseconds(stamp.time)
        }.compactMap(\.self)
        guard let first = times.first, (0..<1_000_000_000).contains(first), times.count >= 5,
            zip(times, times.dropFirst()).count(where: >) * 5 > times.count
        else { return }
        throw TraceError(
            "the lines seem to begin with gaps, not with times: record them without 'ts -i', 'tcpdump -ttt', or 'candump -td'"
        )
    }
}
