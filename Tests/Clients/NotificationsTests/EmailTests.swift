import PhiCurl
import PhiEvents
import PhiIncidents
import Testing

@testable import PhiNotifications

@Suite struct `A mail` {
    private func receiver(_ url: String = "smtp://mail.invalid", password: String? = nil, starttls: String? = nil)
        -> Receiver
    {
        var receiver = Receiver(.email, url)
        receiver.settings = ["from": ["Phi für DB <phi@example.org>"], "to": ["a@example.org", "B <b@example.org>"]]
        receiver.settings["starttls"] = starttls.map { [$0] }
        receiver.secret = password.map { Array($0.utf8) }
        return receiver
    }

    private func lines(_ delivery: Delivery) -> [String] {
        let bytes = delivery.request(at: Timestamp(unixNanoseconds: 0)).body ?? []
        return String(decoding: bytes, as: UTF8.self).split(separator: "\r\n", omittingEmptySubsequences: false).map(
            String.init)
    }

    private func header(_ name: String, of delivery: Delivery) -> String? {
        lines(delivery).first { $0.hasPrefix("\(name): ") }.map { String($0.dropFirst(name.count + 2)) }
    }

    @Test(arguments: [1, 20]) func `replies to the one that first told of its incident, also after a restart`(
        count: Int
    ) throws {
        var bench = Bench([receiver()])
        let incidents = (0..<count).map { Incident.down("\($0)") }
        bench.update(incidents.map(IncidentState.init(named:)))
        bench.run(for: .seconds(60))
        try bench.restart(with: [receiver()], open: incidents)
        bench.update(incidents[0].closed())
        bench.run(for: .seconds(60))
        try #require(bench.accepted.count == 2)
        let first = try #require(header("Message-ID", of: bench.accepted[0]))
        #expect(
            header("References", of: bench.accepted[1]) == first
                && header("In-Reply-To", of: bench.accepted[1]) == first)
        #expect(
            header("Message-ID", of: bench.accepted[1]) != first && header("References", of: bench.accepted[0]) == nil)
        #expect(header("Subject", of: bench.accepted[1]) == "Re: [resolved] [here] db/0 is down")
    }

    @Test(arguments: [
        (Incident.Kind.domain, "db", "3 of 3 nodes of group db are down", "Outage of group db"),
        (.domain, "rack=2", "3 of 3 nodes with rack=2 are down", "Outage of rack=2"),
        (.blind, "access/expiring/db", "The key of group db expires: renew it", "A key expires (group db)"),
    ])
    func `says in its subject what is wrong`(kind: Incident.Kind, subject: String, summary: String, expected: String) {
        var incident = Incident.down("a")
        incident.kind = kind
        incident.subject = subject
        incident.summary = summary
        let delivery = Delivery(receiver: receiver(), origin: Bench.origin, messages: [Message(.opened, incident)])
        #expect(header("Subject", of: delivery) == "[here] \(expected)")
    }

    @Test(arguments: [
        "a\r\nBcc: x@example.org", "\n.\n", "=?utf-8?B?eA==?=", "zürich\u{2028}", String(repeating: "x", count: 3000),
    ])
    func `has the same headers whatever a node says`(text: String) {
        var incident = Incident.down("a", node: text, labels: [text: text])
        incident.pause = .init(until: Timestamp(unixNanoseconds: 0), reason: text)
        let all = lines(Delivery(receiver: receiver(), origin: Bench.origin, messages: [Message(.opened, incident)]))
        let names = all.prefix { !$0.isEmpty }.filter { !$0.hasPrefix(" ") }.map { $0.prefix { $0 != ":" } }
        #expect(
            names == [
                "Date", "From", "To", "Subject", "Message-ID", "Auto-Submitted", "MIME-Version", "Content-Type",
                "Content-Transfer-Encoding",
            ])
        #expect(all.allSatisfy { $0.utf8.count <= 998 && $0.utf8.allSatisfy { (0x20..<0x7F).contains($0) } })
    }

    @Test func `finds the reply to each recipient among the lines of the server`() {
        let lines =
            "220 hi\r\n502 no EHLO\r\n250 ok\r\n250 from\r\n550-no such\r\n550 user\r\n250 ok\r\n452 full\r\n354 go\r\n250 ok\r\n221"
        let refusals = SMTPAnswer(Array(lines.utf8)).refusals(of: ["a", "b", "c"])
        #expect(refusals.map { "\($0) \($1)" } == ["a 550 user", "c 452 full"])
    }
}
