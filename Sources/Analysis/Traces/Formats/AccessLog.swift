import PhiCivilTime

/// The log of a web server, in the common or the combined format of Apache and nginx. Each client is a node.
///
/// ```text
/// 192.0.2.1 - - [17/Mar/2025:13:05:07 +0000] "GET /healthz?id=7 HTTP/1.1" 200 2 "-" "probe/1"
/// ```
///
/// A virtual host or the prefix of syslog may come first. Of a list of forwarded addresses, the first one is the client.
struct AccessLog: LineFormat {
    private let times: TimeReader
    private static let columns = ["time", "client", "status", "user", "path", "url", "agent"]

    var description: FormatDescription {
        FormatDescription(key: "access_log", title: "access log", mayHaveKinds: true)
    }

    init?(head: TraceHead, options: TraceOptions) {
        let times = TimeReader(options.notation)
        let lines = head.meanings { Request($0, times) != nil }
        guard lines.count(where: \.self) * 2 > lines.count else { return nil }
        self.times = times
    }

    func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) -> Record {
        if fields.names.isEmpty {
            fields.begin(with: Self.columns, node: 1)
            fields.assign(.status, to: 2)
            fields.traits = [4, 6]
        }
        guard let request = Request(line, times) else {
            return line.isRemark ? .nothing : .dropped(fields.mayBeTorn ? .incomplete : .unreadable)
        }
        (fields[0], fields[1], fields[2], fields[3]) = (request.time, request.client, request.status, request.user)
        var url = LineScanner(request.url)
        (fields[4], fields[5], fields[6]) = (url.parse(upTo: "?"), request.url, request.agent)
        return .fields
    }

    private struct Request {
        let time, client, status, user, url, agent: UnsafeRawBufferPointer

        init?(_ line: UnsafeRawBufferPointer, _ times: TimeReader) {
            var text = LineScanner(line)
            guard let before = text.parse(until: " ["), let time = text.parse(until: "] "),
                times.shape(of: time) == .dateAndTime
            else { return nil }
            _ = text.parse(upTo: "\"")
            guard var request = text.parseQuoted().map(LineScanner.init), let status = text.parseWord(),
                status.count == 3,
                wholeNumber(status) != nil
            else { return nil }
            var words = LineScanner(before)
            guard var client = words.parseWord() else { return nil }
            for _ in 0..<max(0, before.wordCount - 3) where client.last != UInt8(ascii: ",") {
                client = words.parseWord() ?? client
            }
            (self.time, self.client, self.status) = (time, client.stripped(of: ","), status)
            user = before.part((before.lastIndex(of: UInt8(ascii: " ")).map { $0 + 1 } ?? before.count)...)
            _ = request.parseWord()
            url = request.parseWord() ?? .empty
            _ = (text.parse(upTo: "\""), text.parseQuoted(), text.parse(upTo: "\""))  // the size and the referrer
            agent = text.parseQuoted() ?? .empty
        }
    }
}
