import PhiArrivals

/// A line of ping that reports a reply, in any language.
///
/// ```text
/// 64 bytes from web.example (10.0.0.1): icmp_seq=7 ttl=64 time=0.512 ms     iputils, macOS; BusyBox has seq=7
/// 10.0.0.1 : [9], 64 bytes, 0.512 ms (0.512 avg, 0% loss)                   fping
/// Reply from 10.0.0.1: bytes=32 time<1ms TTL=64                             Windows
/// ```
///
/// Source: `gather_statistics` in `ping_common.c` of iputils/iputils.
struct PingReply {
    private(set) var address = UnsafeRawBufferPointer.empty
    private(set) var sequence: UInt16?
    /// Nanoseconds; nil if the packets were too small to carry a timestamp.
    private(set) var roundTrip: Int64?
    private(set) var isDuplicate = false
    /// What follows the round-trip time.
    private(set) var rest = UnsafeRawBufferPointer.empty

    /// Whether the line is a reply, or says that there was none.
    static func concernsRequest(_ line: UnsafeRawBufferPointer) -> Bool {
        line.has("icmp_seq") || line.has("icmp_req=") || line.has(" bytes from ") && line.has(": seq=")
            || isOfFping(line)
            || isOfWindows(line) || line.starts(with: "Request timed out")
    }

    private static func isOfFping(_ line: UnsafeRawBufferPointer) -> Bool {
        line.has(" : [") && (line.has(" bytes, ") || line.has("], timed out"))
    }

    /// Replies over IPv6 have no TTL.
    private static func isOfWindows(_ line: UnsafeRawBufferPointer) -> Bool {
        line.has(" TTL=") && line.has("=32 ") || line.has("ms TTL=")
            || line.has("Reply from ") && (line.has(": time=") || line.has(": time<"))
    }

    /// - Returns: Nil for all other lines, and for a reply with a bad checksum.
    init?(_ line: UnsafeRawBufferPointer) throws(TraceError) {
        var text = LineScanner(line)
        if let before = text.parse(until: " icmp_seq=") ?? text.parse(until: " icmp_req=")
            ?? text.parse(until: ": seq=")
        {
            // A reply begins with its size, unless a script put more before it. Errors name the number, too.
            guard before.has(" bytes from ") || before.first?.isDecimalDigit == true && text.rest.has(" ttl=") else {
                return nil
            }
            guard let number = wholeNumber(text.parseDigits()).flatMap({ UInt16(exactly: $0) }),
                text.rest.isEmpty || text.rest.starts(with: " ")
            else { throw Self.malformed(line) }
            if text.rest.has("(BAD CHECKSUM!)") { return nil }
            (address, sequence, isDuplicate) = (Self.address(ending: before), number, text.rest.has("(DUP!)"))
            if text.rest.has(" time=") || text.rest.has(" ms") { try readRoundTrip(text.rest, of: line) }
        } else if Self.isOfFping(line) {
            guard let name = text.parse(until: " : ["), let number = text.parse(until: "], ").flatMap(wholeNumber)
            else {
                throw Self.malformed(line)
            }
            if text.skip("timed out") { return nil }
            (address, sequence) = (name.stripped(), UInt16(truncatingIfNeeded: number))
            try readRoundTrip(text.rest, of: line)
        } else if Self.isOfWindows(line) {
            try readWindows(line)
        } else {
            return nil
        }
    }

    /// The order of the words and the name of the unit depend on the language.
    private mutating func readWindows(_ line: UnsafeRawBufferPointer) throws(TraceError) {
        let text = line.part(..<(line.firstIndex(of: " TTL=") ?? line.count))
        guard let sign = text.lastIndex(where: { $0.isOne(of: "=<") }) else { throw Self.malformed(line) }
        var (words, time) = (LineScanner(text.part(..<sign)), LineScanner(text.part((sign + 1)...)))
        while let word = words.parseWord(), !word.has("=") {
            if word.contains(where: \.isDecimalDigit) { address = Self.address(ending: word) }
        }
        roundTrip = DecimalNumber(time.parseDigits())?.scaled(by: 6)
        guard roundTrip != nil, !address.isEmpty else { throw Self.malformed(line) }
    }

    /// The last word, without the colon after it and without parentheses.
    private static func address(ending text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var text = text
        if text.last?.isOne(of: ":,") == true { text = text.part(..<(text.count - 1)) }
        // French has a no-break space before the colon.
        if text.reversed().starts(with: [0xA0, 0xC2]) { text = text.part(..<(text.count - 2)) }
        text = text.stripped()
        let start = text.lastIndex { $0.isOne(of: " (") }.map { $0 + 1 } ?? 0
        return text.part(start...).stripped(of: ")")
    }

    /// Reads the number before `ms`, which may have a decimal comma.
    private mutating func readRoundTrip(_ text: UnsafeRawBufferPointer, of line: UnsafeRawBufferPointer)
        throws(TraceError)
    {
        var scanner = LineScanner(text)
        guard let before = scanner.parse(until: " ms"),
            let start = before.lastIndex(where: { $0.isOne(of: "= ") })
        else { throw Self.malformed(line) }
        let number = before.part((start + 1)...)
        let style: NumberStyle = number.has(",") ? .comma : .point
        roundTrip = style.parse(number) { $0.scaled(by: 6) }.flatMap(\.self)
        guard let roundTrip, roundTrip >= 0 else { throw Self.malformed(line) }
        scanner.skip(anyOf: " \t-:,;|")
        rest = scanner.rest
    }

    private static func malformed(_ line: UnsafeRawBufferPointer) -> TraceError {
        .odd(
            "the line must be a reply such as '64 bytes from 10.0.0.1: icmp_seq=7 ttl=64 time=0.512 ms', found \(quoted(line))"
        )
    }
}
