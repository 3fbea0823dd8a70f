import PhiEvents
import PhiIncidents
import Testing

@testable import PhiNotifications

@Suite struct `A message for people` {
    private let link = "https://ops.invalid/phi/#incident?id=rack&subject=rack%3D2&at=0"
    private let members: [IncidentState.Member] = (1...3).map {
        .init("db/\($0)", ["rack": "2", "env": "prod", "disk": "\($0)"])
    }

    private func texts(_ bench: Bench) -> [String] {
        bench.accepted.map { Text($0).withHeadline }
    }

    @Test func `begins with the largest failure, and counts no recovery as one`() throws {
        var bench = Bench(.slack)
        bench.update(.down("a"))
        bench.run(for: .seconds(1))
        var delivery = try #require(bench.accepted.first)
        delivery.messages = [Message(.closed, .down("b").closed()), Message(.opened, .down("a"))]
        #expect(delivery.headline == "db/a is down")
        delivery.messages.append(Message(.opened, IncidentState.rack(members).incident))
        #expect(delivery.headline == "Outage of rack=2 (3 nodes); db/a is down")
        delivery.messages = [Message(.closed, .down("b").closed(.merged))]
        #expect(delivery.headline.hasPrefix("Update: "))
    }

    @Test func `has the cause, the nodes, their labels, the times, the pause, the sender, and a link`() {
        var bench = Bench(.slack)
        var paused = IncidentState.rack(members)
        paused.incident.isSilenced = true
        paused.incident.pause = .init(
            until: Timestamp(unixNanoseconds: 3_600_000_000_000), reason: "new disks, by key ops")
        for index in members.indices { paused.members[index].isPaused = true }
        let last = IncidentState.rack(Array(members.prefix(1)))
        let end = last.incident.ended(
            .recovered, summary: "The nodes are back", at: Timestamp(unixNanoseconds: 400_000_000_000))
        for state in [.rack(members), paused, .rack(members), last, IncidentState(end)] {
            bench.update([state])
            bench.run(for: .seconds(100))
        }
        let cause = "3 nodes with rack=2 are down: db/1, db/2, db/3"
        let nodes = "Nodes: db/1, db/2, db/3\nLabels: env=prod, rack=2"
        let (since, sender) = ("Since 1970-01-01 00:00:00 UTC", "Sent by here\n\(link)")
        #expect(
            texts(bench) == [
                "\(cause)\n\(nodes)\n\(since)\n\(sender)",
                "Paused: \(cause)\nPaused until 1970-01-01 01:00:00 UTC: new disks, by key ops\n\(nodes)\n\(since)\n\(sender)",
                "No longer paused: \(cause)\n\(nodes)\n\(since)\n\(sender)",
                "Resolved: The nodes are back\n\(nodes)\n"
                    + "Lasted 7 min, from 1970-01-01 00:00:00 UTC to 1970-01-01 00:06:40 UTC\nThe alert was: \(cause)\n\(sender)",
            ])
    }

    @Test func `has its times in the zone of its receiver, and no link to this machine`() {
        var receiver = Receiver(.slack, "http://a.invalid")
        receiver.zone = "+05:30"
        var bench = Bench([receiver])
        bench.reconciler.origin = Origin(scope: "here", page: "http://127.0.0.1:7780/", isPageLocal: true)
        // The job has printed a time of its own, and the last success is as long before the run as the zone is ahead.
        bench.update(
            Incident.down("a").changed {
                $0.summary += ": at 1970-01-01 09:00:00 UTC (due 1970-01-01 20:00:00 UTC; 1970-01-01 14:30:00 UTC)"
                $0.times = NamedTimes([52_200, 72_000].map { Timestamp(unixNanoseconds: $0 * 1_000_000_000) })
            })
        bench.run(for: .zero)
        #expect(
            texts(bench) == [
                "db/a is down: at 1970-01-01 09:00:00 UTC (due 1970-01-02 01:30:00 UTC+05:30; 1970-01-01 20:00:00 UTC+05:30)"
                    + "\nSince 1970-01-01 05:30:00 UTC+05:30\nSent by here"
            ])
        #expect(bench.state.lacksLink == true)
    }

    @Test func `keeps the cause and the size of an alert over a restart`() throws {
        let receiver = Receiver(.slack, "http://a.invalid")
        var bench = Bench([receiver])
        let last = IncidentState.rack(Array(members.prefix(1)))
        for state in [.rack(members), last] {
            bench.update([state])
            bench.run(for: .seconds(100))
        }
        try bench.restart(with: [receiver], open: [last.incident])
        bench.update(last.incident.closed())
        bench.run(for: .zero)
        let end = try #require(bench.accepted.last?.messages.first?.incident)
        #expect(end.cause == "3 nodes with rack=2 are down: db/1, db/2, db/3" && end.count == 3)
    }

    @Test(arguments: Receiver.Kind.allCases.filter(\.traits.getsIncidents))
    func `of each kind has the scope and the link`(kind: Receiver.Kind) throws {
        var bench = Bench(kind)
        bench.update([.rack(members)])
        bench.run(for: .zero)
        let request = try #require(bench.accepted.first).request(at: bench.time)
        let body = String(decoding: request.body ?? [], as: UTF8.self).replacing("&amp;", with: "&")
        #expect(body.contains(link) && body.contains("here") && body.contains("prod"))
    }

    @Test(arguments: [
        ("invalid_token\n", "invalid_token"),
        ("<html>\n<TITLE>502 Bad Gateway</TITLE><body>nginx</body>", "502 Bad Gateway"),
        ("<pre>Cannot POST /hooks/T0PSECRET</pre>", "Cannot POST …"),
        ("no key t0ken at T0PSECRET\u{1B}", "no key … at …\\u{1b}"),
        (#"{"url":"\/hooks\/T0PSECRET?k=s3cr%2Bt99","k":"s3cr+t99"}"#, #"{"url":"…?k=…","k":"…"}"#),
        ("got Basic dXNlcjpodW50ZXIycGFzcw==", "got Basic …"),
    ])
    func `of an error quotes the receiver without its secrets`(answer: String, quoted: String) {
        var receiver = Receiver(.ntfy, "https://a.test/hooks/T0PSECRET?k=s3cr%2Bt99")
        receiver.secret = Array("t0ken".utf8)
        #expect(Quotation.of(answer, hidingSecretsOf: receiver) == quoted)
    }
}

extension Text {
    /// As a chat shows it, if it fits.
    var withHeadline: String { [headline, lines.text, sender, link].compactMap(\.self).joined(separator: "\n") }
}
