import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiNotifications

@Suite struct `A message to a chat` {
    private static let words = [
        "row", "&", "<a>", "🔥", "ü", "e\u{301}", " ", " @channel", "(@all)", "_@ops", "x@everyone", "<@123>", "@",
    ]

    private func words(upTo count: Int, _ random: inout SplitMix64) -> String {
        (0..<Int.random(in: 1...count, using: &random)).map { _ in Self.words.randomElement(using: &random) ?? "" }
            .joined()
    }

    private func delivery(of incidents: [Incident]) -> Delivery {
        let messages = incidents.map { Message($0.ended == nil ? .opened : .closed, $0) }
        return Delivery(receiver: Receiver(.slack, "http://a.invalid"), origin: Bench.origin, messages: messages)
    }

    private func randomDelivery(seed: UInt64) -> Delivery {
        var random = SplitMix64(seed: seed)
        let size = [2, 20, 200][Int(seed % 3)]
        let count = [1, 1, 6, 30].randomElement(using: &random) ?? 1
        let incidents = (0..<count).map { number in
            var incident = Incident.down("\(number)", labels: ["room": words(upTo: size, &random)])
            incident.summary += ": " + words(upTo: size, &random)
            let output = (0..<Int.random(in: 0...8, using: &random)).map { _ in words(upTo: 20, &random) }
            if !output.isEmpty { incident.outputs = ["Output of db/\(number):\n" + output.joined(separator: "\n")] }
            return random.chance(0.2) ? incident.closed() : incident
        }
        return delivery(of: incidents)
    }

    private func sentText(_ delivery: Delivery) throws -> String {
        struct Body: Decodable { let text: String }
        return try WireJSON.decode(Body.self, from: delivery.request(at: Timestamp(unixNanoseconds: 0)).body ?? []).text
    }

    /// As a person reads it.
    private func shown(_ text: String) -> String {
        var bytes = Array(text.utf8)
        for (sent, meant) in [("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&"), ("\u{FF20}", "@")] {
            bytes.replace(Array(sent.utf8), with: Array(meant.utf8))
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    @Test(.slow, arguments: 0..<120 as Range<UInt64>)
    func `fits, keeps its first line and its link, and loses nothing while there is room`(seed: UInt64) throws {
        let delivery = randomDelivery(seed: seed)
        let sent = try sentText(delivery)
        let lines = shown(sent).split(separator: "\n").map(String.init)
        let whole = Text(delivery)
        #expect(sent.utf16.count <= 2000)
        #expect(lines.suffix(2) == ["Sent by here", try #require(delivery.linkForPeople)])
        let hasLongFirstLine = sent.prefix { $0 != "\n" }.utf16.count > 1800
        #expect(
            hasLongFirstLine ? whole.headline.utf8.starts(with: lines[0].utf8.dropLast(3)) : lines[0] == whole.headline)
        guard shown(sent) != whole.withHeadline else { return }
        #expect(sent.utf16.count > 1950 && lines.contains("Shortened: see 'phi incidents'"))
        #expect(sent.firstMatch(of: /&(?!amp;|lt;|gt;)/.matchingSemantics(.unicodeScalar)) == nil)
    }

    @Test(arguments: 0..<120 as Range<UInt64>) func `mentions no one`(seed: UInt64) throws {
        let sent = try sentText(randomDelivery(seed: seed))
        let mention = /[<>]|[^a-zA-Z0-9]@|@everyone|@here/.matchingSemantics(.unicodeScalar)
        #expect(" \(sent)".firstMatch(of: mention) == nil)
    }

    @Test func `leaves the sign within a name`() throws {
        #expect(try sentText(delivery(of: [.down("celery@web-1")])).hasPrefix("db/celery@web-1 is down\n"))
    }

    @Test func `has each failed job, and the end of its output`() throws {
        let trace = String(repeating: "  File <export>, line 41, in <run> & <fetch>\n", count: 12)
        let incidents = (1...3).map { number in
            Incident.down("\(number)").changed { $0.outputs = ["Output of db/\(number):\n\(trace)Error \(number)"] }
        }
        let sent = try sentText(delivery(of: incidents))
        #expect(sent.contains("Shortened"))
        for number in 1...3 {
            #expect(sent.contains("opened: db/\(number) is down") && sent.contains("| Error \(number)"))
        }
    }
}
