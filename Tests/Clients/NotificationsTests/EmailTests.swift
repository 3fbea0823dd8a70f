import Curl
import HeartbeatProtocol
import Incidents
import Testing

@testable import Notifications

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

    @Test(arguments: ["smtp://mail.invalid", "smtp://10.0.0.1:587", "smtp://localhost.invalid"], [nil, "auto", "off"])
    func `never sends a password to another machine without TLS`(url: String, starttls: String?) {
        let delivery = Delivery(
            receiver: receiver(url, password: "p", starttls: starttls), origin: Bench.origin,
            messages: [Message(.opened, .down("a"))])
        var expected = MailEnvelope(sender: "phi@example.org", recipients: ["a@example.org", "b@example.org"])
        expected.startTLS = .required
        expected.login = .init(user: "phi@example.org", password: "p")
        #expect(delivery.request(at: Timestamp(unixNanoseconds: 0)).transport == .smtp(expected))
    }

    @Test(
        arguments: [
            ("250 ok\r\n250 ok\r\n221 bye\r\n", true, nil),
            ("502 no EHLO\r\n250 ok\r\n", true, nil),
            (
                "250 ok\r\n550 no such user\r\n250 ok\r\n", true,
                .acceptedInPart("it refused a recipient: 550 no such user")
            ),
            ("450 greylisted\r\n550 no\r\n250 ok\r\n", true, .rejected("it put off a recipient: 450 greylisted")),
            ("250 ok\r\n554 spam\r\n221 bye\r\n", false, .rejected("it answered 554 spam")),
        ] as [(String, Bool, Outcome?)])
    func `is judged by the lines of the server`(lines: String, wasSent: Bool, outcome: Outcome?) {
        #expect(SMTPAnswer(Array(lines.utf8)).outcome(wasSent: wasSent, of: receiver()) == outcome)
    }
}
