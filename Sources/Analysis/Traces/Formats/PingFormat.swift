import PhiArrivals
import PhiCivilTime

/// The output of ping with a time on each line, from `ping -D`, `fping -D`, `ping --apple-time`, `ping | ts`, or a script.
///
/// ```text
/// PING web.example (10.0.0.1) 56(84) bytes of data.
/// [1732188912.123456] 64 bytes from web.example (10.0.0.1): icmp_seq=7 ttl=64 time=0.512 ms
/// Nov 21 12:35:17 64 bytes from 10.0.0.1: icmp_seq=11 ttl=64 time=0.512 ms
/// ```
///
/// A request was sent one round-trip time before its reply arrived. Lines that are no
/// `PingReply` are skipped: losses are visible as gaps in the numbers.
struct PingFormat: LineFormat {
    private var times: TimeReader
    private var targets: PingTargets
    /// The node that answered last, if its replies have no numbers.
    private var unnumbered: Int?

    var description: FormatDescription {
        FormatDescription(
            key: "ping", title: "output of ping", hasFields: false, warnings: times.notes + targets.warnings,
            targets: targets.names)
    }

    static func isAnnounced(by line: UnsafeRawBufferPointer) -> Bool {
        // Only with the time of `ping -D`: for other times, the lines after it may have to settle what they mean.
        guard let stamp = LineStamp(line, TimeReader()), stamp.isNumber, stamp.time.count > 9 else { return false }
        return stamp.message.first?.isDecimalDigit == true && stamp.message.has(": icmp_seq=")
    }

    init?(head: TraceHead, options: TraceOptions) throws(TraceError) {
        let times = TimeReader(options.notation)
        let lines = head.meanings { line in
            let message = LineStamp(line, times, mayBeElapsed: true)?.message ?? line
            return (
                isCertain: Self.address(inHeader: message) != nil || Self.isAnnounced(by: line),
                isOfPing: PingReply.concernsRequest(message),
                isReply: message.count < line.count && (try? PingReply(message)) != nil
            )
        }
        let count = lines.count(where: \.isOfPing)
        guard lines.contains(where: \.isCertain) || count > 0 && count * 4 >= lines.count
        else { return nil }
        // The cells of a table may quote ping.
        guard lines.contains(where: \.isReply) || TableFormat(head: head, options: options)?.hasNamedTimes != true
        else { return nil }
        targets = PingTargets(areOneNode: options.nodeColumn == "none")
        try head.refuseGaps(times)
        var surveyed = times
        _ = head.meanings { line in LineStamp(line, times).map { surveyed.survey($0.time) } }
        self.times = surveyed
    }

    mutating func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) throws(TraceError) -> Record {
        var stamp = LineStamp(line, times, mayBeElapsed: true)
        // `ping -D | ts` has two times, and ping's own is the better one.
        if let own = stamp.flatMap({ LineStamp($0.message, times) }), own.isNumber, own.isInBrackets { stamp = own }
        let message = stamp?.message ?? line
        if let pinged = Self.address(inHeader: message) {
            var words = LineScanner(message.part("PING ".count...))
            targets.beginRun(to: words.parse(upTo: " ("), at: pinged)
            return .nothing
        }
        let parsed = Result { () throws(TraceError) in try PingReply(message) }
        if fields.mayBeTorn, stamp != nil || line.starts(with: "["),
            (try? parsed.get())?.roundTrip == nil
        {
            // The line may be torn before its round-trip time, or within its number.
            return message.has(" packets ") || message.has("min/avg") ? .nothing : .dropped(.incomplete)
        }
        guard let reply = try parsed.get() else {
            if let end = message.firstIndex(of: " : ["), message.has("timed out") {
                _ = targets.node(at: message.part(..<end).stripped())
            }
            // Windows prints one line for each request. Only its headings end with a colon, and its figures have an equals sign.
            if let unnumbered, !message.isEmpty, message.stripped().last != UInt8(ascii: ":"), !message.has("=") {
                targets.numberings[unnumbered].skip()
            }
            return .nothing
        }
        guard let stamp = stamp ?? LineStamp(reply.rest, times) else {
            throw .odd(
                "the line must begin with the time of the reply, as with 'ping -D' on Linux, 'ping --apple-time' on macOS, "
                    + "or 'ping … | ts', found \(quoted(line))")
        }
        return .arrival(try arrival(of: reply, at: nanoseconds(of: stamp), fields))
    }

    private mutating func nanoseconds(of stamp: LineStamp) throws(TraceError) -> Int64 {
        do throws(InvalidTime) {
            guard stamp.isNumber else { return try times.nanoseconds(stamp.time) }
            // Scripts also write milliseconds or nanoseconds since 1970, which have 13 or 19 digits.
            let digits = stamp.time.prefix(while: \.isDecimalDigit).count
            guard let time = DecimalNumber(stamp.time)?.scaled(by: [13, 16, 19].contains(digits) ? 19 - digits : 9)
            else { throw .outOfRange }
            return time
        } catch {
            throw .odd("the time \(quoted(stamp.time)) cannot be read: \(error.reason)")
        }
    }

    private mutating func arrival(of reply: PingReply, at arrival: Int64, _ fields: RecordFields) throws(TraceError)
        -> RecordedArrival
    {
        guard let node = targets.node(at: reply.address) else {
            throw .odd(
                "the address must be 1 to 255 bytes without control characters, found \(quoted(reply.address))")
        }
        unnumbered = reply.sequence == nil ? node : nil
        let sent = reply.roundTrip.map { Int64(clamping: Int128(arrival) - Int128($0)) }
        let number =
            reply.sequence.map {
                targets.numberings[node].number(of: $0, sent: sent ?? arrival, isDuplicate: reply.isDuplicate)
            }
            ?? targets.numberings[node].skip()
        return RecordedArrival(node: fields.copy(targets.names[node]), sequence: number, sent: sent, arrival: arrival)
    }

    /// The address in `PING web.example (10.0.0.1) 56…` or `PING web(web.example (fd00::1)) 56…`, which ping prints when it starts.
    private static func address(inHeader line: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        var text = LineScanner(line)
        guard text.skip("PING "), let before = text.parse(until: ")"),
            let open = before.lastIndex(of: UInt8(ascii: "(")),
            text.rest.isEmpty || text.rest.contains(where: \.isDecimalDigit)
        else { return nil }
        return before.part((open + 1)...)
    }
}
