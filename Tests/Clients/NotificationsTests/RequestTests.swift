import PhiEvents
import Testing

@testable import PhiNotifications

@Suite struct `A request` {
    private let time = Timestamp(unixNanoseconds: 1_800_000_000_000_000_000)

    private func request(_ kind: Receiver.Kind, _ incidents: Incident..., to url: String = "http://receiver.invalid")
        -> Request
    {
        var receiver = Receiver(kind, url)
        receiver.secret = Array("key".utf8)
        let changes = incidents.map { Message($0.ended == nil ? .opened : .closed, $0) }
        return Delivery(receiver: receiver, origin: Bench.origin, messages: changes).request(at: time)
    }
    private func text(_ request: Request) -> String { String(decoding: request.body ?? [], as: UTF8.self) }

    private struct Alert: Decodable {
        let labels, annotations: [String: String]
        let startsAt, endsAt: Timestamp
    }
    private func alert(_ incident: Incident) throws -> Alert {
        try #require(WireJSON.decode([Alert].self, from: request(.alertmanager, incident).body ?? []).first)
    }

    @Test func `is signed as the package standardwebhooks signs it`() {
        let signature = Webhook.signature(
            of: Array(#"{"type":"node.suspected"}"#.utf8), id: "1797802351344-5", seconds: "1800000000",
            key: Array(0...31))
        #expect(signature == "v1,97WM+zxaT7H4zvYMX3uSUZDoEN0hjsIU2EYCXmGSB3I=")
    }

    @Test func `to a webhook names its step`() {
        let request = request(.webhook, .down("a").closed())
        #expect(
            request.fields["webhook-id"]?.hasPrefix("a-closed-") == true
                && request.fields["webhook-timestamp"] == "1800000000")
        #expect(text(request).contains(#""type":"incident.closed""#) && text(request).contains(#""nodes":["db/a"]"#))
        #expect(request.fields["Authorization"] == nil)
    }

    @Test func `to Alertmanager keeps the labels of nodes out of the identity`() throws {
        let labelled = try alert(.down("1", node: "a", labels: ["node": "worker", "app.io/näme": "x"]))
        #expect(try labelled.labels == alert(.down("2", node: "a").closed()).labels)
        #expect(labelled.labels["node"] == "a" && labelled.annotations["label_app_io_n_me"] == "x")
    }

    @Test func `to Alertmanager keeps labels with like names apart`() throws {
        let annotations = try alert(.down("a", labels: ["a.b/c": "1", "a_b_c": "2", "a-b-c": "3", "é": "4", "ü": "5"]))
            .annotations
        #expect(annotations.filter { $0.key.hasPrefix("label_") }.values.sorted() == ["1", "2", "3", "4", "5"])
        #expect(annotations["label_a_b_c"] == "2")
    }

    @Test func `to Alertmanager has an alert for each piece of news, of which at most ten fire`() throws {
        var message = Message(.changed, .down("a"))
        message.key = AlertKey(scope: "here")
        message.key?.lastNumber = 13
        let request = Delivery(
            receiver: Receiver(.alertmanager, "http://a.invalid"), origin: Bench.origin, messages: [message]
        ).request(at: time)
        let alerts = try WireJSON.decode([Alert].self, from: request.body ?? [])
        #expect(
            alerts.filter { $0.endsAt > time }.map { $0.labels["phi_update"] } == [nil] + (2...9).map { "\($0)" } + [
                "13"
            ])
        #expect(alerts.count == 13 && alerts.allSatisfy { $0.labels["phi_scope"] == "here" })
    }

    @Test func `to Alertmanager ends no alert before its start, even after the clock was set back`() throws {
        let early = Incident.down("a").changed { $0.began = Timestamp(unixNanoseconds: .max) }
        #expect(
            try alert(early).endsAt.unixNanoseconds == time.unixNanoseconds + Alertmanager.alertLifetime.nanoseconds)
        #expect(try alert(early.changed { $0.isSilenced = true }).endsAt == time)
        for incident in [early, early.closed()] { #expect(try alert(incident).startsAt <= alert(incident).endsAt) }
    }

    @Test(arguments: ["http://a.invalid/p", "http://a.invalid/p/", "http://a.invalid/p/api/v2/alerts"])
    func `to Alertmanager goes to its API`(url: String) {
        #expect(request(.alertmanager, .down("a"), to: url + "?q").target == "http://a.invalid/p/api/v2/alerts?q")
    }

    @Test func `to Slack has no markup, also before a combining mark`() {
        let body = text(request(.slack, .down("<!channel>\u{338}&")))
        #expect(
            !body.utf8.contains { "<>".utf8.contains($0) } && body.contains("&amp;")
                && body.contains(#""mrkdwn":false"#))
    }

    @Test func `to PagerDuty ends what it began, within the limits of its fields`() throws {
        struct Event: Decodable {
            // swift-format-ignore: AlwaysUseLowerCamelCase
            let dedup_key, event_action, routing_key: String
        }
        let long = Incident.down("a", node: String(repeating: "ü", count: 200))
        let events = try [long, long.closed()].map {
            try WireJSON.decode(Event.self, from: request(.pagerduty, $0).body ?? [])
        }
        #expect(events.map(\.event_action) == ["trigger", "resolve"] && events[0].routing_key == "key")
        #expect(events[0].dedup_key == events[1].dedup_key && events[0].dedup_key.utf8.count <= 255)
    }

    @Test(arguments: [1, 500]) func `to ntfy is short, and has names only in its body`(count: Int) {
        let changes = (0..<count).map {
            Message(.opened, .down("\($0)", node: String(repeating: "ü\r\n", count: 2000)))
        }
        let request = Delivery(receiver: Receiver(.ntfy, "http://a.invalid/t"), origin: Bench.origin, messages: changes)
            .request(at: time)
        #expect((1..<4096).contains(request.body?.count ?? 0))
        #expect(request.fields.values.joined().utf8.allSatisfy { (32..<127).contains($0) })
    }

    @Test func `does not call a forgotten node resolved`() {
        #expect(request(.ntfy, .down("a").closed(.forgotten)).fields["Title"] == "Closed: db/a is down")
    }
}
