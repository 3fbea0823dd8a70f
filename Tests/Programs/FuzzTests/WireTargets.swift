import Foundation
import PhiAccrual
import PhiAvailability
import PhiClient
import PhiEvents
import PhiIncidents
import PhiProbes
import PhiRequests
import PhiRoles
import PhiTestSupport

@testable import PhiDetectorCluster
@testable import PhiDetectorHTTP
@testable import PhiDetectorService
@testable import PhiGossip

extension FuzzTarget {
    /// What arrives from a network.
    static let wire: [FuzzTarget] = [
        heartbeat, announcement, failureReason, gossip, request, query, ping, event, history, etcd, etcdValues, dns,
        grpc,
    ]

    private static let sampleKey = NodeKey(rawValue: 7)
    private static func sampleAnnouncement(_ name: String = "edge-1") throws -> NodeAnnouncement {
        try NodeAnnouncement(identity: NodeIdentity(group: "lab", name: name), labels: ["zone": "eu-1", "räck": "7"])
    }

    private static let sampleNode = Result { try sampleAnnouncement() }

    private static func sampleAgent() throws -> GossipAgent {
        GossipAgent(
            .init(), as: GossipPeer(announcement: try sampleNode.get(), address: "tcp://127.0.0.1:2"),
            civilTime: 1_000_000_000_000, at: Instant(nanoseconds: 0), seed: 1)
    }

    private static let heartbeat = FuzzTarget("heartbeat", maxSize: 1100) {
        let node = try sampleAnnouncement()
        let heartbeat = Heartbeat(key: node.key, incarnation: 3, sequence: 9, sent: 5, announcedInterval: 1_000_000_000)
        return [HeartbeatFrame.encode(heartbeat), HeartbeatFrame.encode(heartbeat, announcing: node)]
    } parse: { bytes in
        let (heartbeat, _) = try bytes.withUnsafeBytes { try HeartbeatFrame.decode($0) }
        try require(heartbeat.announcedInterval >= 0, "an interval is not negative")
        let again = HeartbeatFrame.encode(heartbeat).withUnsafeBytes { try? HeartbeatFrame.decode($0).heartbeat }
        try require(
            again?.key == heartbeat.key && again?.sequence == heartbeat.sequence, "a frame can be written again")
    }

    private static let announcement = FuzzTarget("announcement", maxSize: 1100) {
        [try sampleAnnouncement().bytes]
    } parse: { bytes in
        let key = try sampleNode.get().key
        let node = try bytes.withUnsafeBytes { try NodeAnnouncement(decoding: $0, key: key) }
        try require(NodeKey(of: node.identity) == key, "the name belongs to the key")
    }

    private static let failureReason = FuzzTarget("failure-reason", maxSize: 1100) {
        let node = try sampleAnnouncement()
        var ofProbe = FailureReason("status 503", of: node.identity, probing: "http://h:80/")
        ofProbe.tally = ProbeTally(count: 30, failed: 20, stability: .unstable, lastError: "status 503")
        ofProbe.provisional = ProvisionalHeartbeat(Heartbeat(key: node.key, sequence: 7, sent: 1), limit: 4)
        return [FailureReason("status 503: \"wärm\"", of: node.identity).frame, ofProbe.frame]
    } parse: { bytes in
        let reason = try accepted(bytes.withUnsafeBytes { SideFrame(decoding: $0).flatMap(FailureReason.init) })
        try require(reason.text.utf8.count <= FailureReason.maxBytes, "a reason is short")
        try require(!reason.text.utf8.contains { $0 < 0x20 }, "a reason has no control characters")
    }

    private static let history = FuzzTarget("history") {
        let event = EventMessage.transition(TransitionMessage(about: try sampleNode.get().identity, level: "suspect"))
        let first = HistoryReply.FirstHeartbeats(at: Timestamp(unixNanoseconds: 5), group: "lab", count: 3)
        let answer = HistoryAnswer(entries: [.init(event: event), .init(first)], next: nil, isMemoryOnly: false)
        return [Array(#"{"id":1,"ok":"#.utf8) + (try WireJSON.encode(answer)) + "}".utf8]
    } parse: { bytes in
        let reply = HistoryReply(bytes)
        let length = reply.entries.reduce(reply.frameJSON.count) { $0 + $1.count }
        try require(length <= bytes.count, "no byte is in two parts")
        for entry in reply.entries { _ = try accepted(HistoryReply.content(of: entry)) }
        _ = try WireJSON.decode(ControlReply<HistoryAnswer<EventMessage>>.self, from: reply.frameJSON)
    }

    private static let gossip = FuzzTarget("gossip") {
        let peer = GossipPeer(announcement: try sampleAnnouncement("peer"), address: "tcp://127.0.0.1:1")
        let entry = GossipMessage.Entry(
            key: peer.announcement.key, counter: HeartbeatCounter(generation: 1000, version: 5))
        var message = GossipMessage(sender: entry.key)
        (message.wantsAnswer, message.entries, message.requests) = (true, [entry], [try sampleAnnouncement().key])
        (message.newPeers, message.questions) = ([.init(peer: peer, counter: entry.counter)], [entry.key])
        message.silences = [.init(entry: entry, milliseconds: 40)]
        return [message.encoded(cluster: "c"), GossipMessage(sender: sampleKey).encoded(cluster: "c")]
    } parse: { bytes in
        let message = try GossipMessage(decoding: bytes[...], cluster: "c")
        let again = try? GossipMessage(decoding: message.encoded(cluster: "c")[...], cluster: "c")
        try require(again == message, "a message can be written again")
        var (agent, effects) = (try sampleAgent(), GossipEffects())
        for second in 1...2 as ClosedRange<Int64> {
            agent.receive(message, at: Instant(nanoseconds: second * 1_000_000_000), into: &effects)
            agent.advance(to: Instant(nanoseconds: second * 1_000_000_000), into: &effects)
        }
    }

    static let members = FuzzTarget("gossip-members", maxSize: 1024) {
        let counter = HeartbeatCounter(generation: 1000, version: 5)
        var saved = SavedMembers()
        saved.members = try [("peer", Int64(999)), ("former", -9_000_000)].map { name, changed in
            let peer = GossipPeer(announcement: try sampleAnnouncement(name), address: "tcp://\(name).test:1")
            return SavedMembers.Member(known: .init(peer: peer, counter: counter), changed: changed)
        }
        saved.ended = [.init(key: sampleKey, counter: counter)]
        return [saved.encoded(cluster: "c")]
    } parse: { bytes in
        let saved = try SavedMembers(decoding: bytes, cluster: "c")
        var (agent, effects) = (try sampleAgent(), GossipEffects())
        _ = agent.restore(saved, at: Instant(nanoseconds: 0))
        let later = Instant(nanoseconds: 2_000_000_000)
        agent.advance(to: later, into: &effects)
        let again = try? SavedMembers(decoding: agent.saved(at: later).encoded(cluster: "c"), cluster: "c")
        try require(again != nil, "the members can be saved and restored again")
    }

    private static let request = FuzzTarget(
        "request", maxSize: 1024,
        texts: [
            #"{"id":1,"do":"status"}"#, #"{"do":"events","since":5,"epoch":7,"prefix":"e1/","limit":10}"#,
            #"{"do":"nodes","nodes":"edge/e-[0-9]*","labels":["zone=eu"],"fields":["phi"],"cursor":3}"#,
            #"{"do":"tune","group":"edge","level":"suspect","policy":"mistakes=1/1d,within=5s"}"#,
            #"{"do":"pause","node":"edge/e-1","seconds":60.5,"reason":"update","until_heard":true}"#,
            #"{"do":"history","node":"edge/e-1","from":"2026-01-31T23:59:59Z","to":"2026-02-01T00:00:00.5Z"}"#,
            #"{"do":"what-if","node":"edge/e-1","policy":"phi=8"}"#, #"{"do":"record","on":true}"#,
        ]
    ) { text in
        let bytes = Array(text.utf8)
        _ = try RequestOutline(of: bytes).reply(.success(Array("{}".utf8)))
        _ = try? ControlFrame(.pause, reading: bytes).request()
        _ = try ControlFrame.reading(bytes).request()
    }

    private static let query = FuzzTarget(
        "http-query", texts: ["/v1/history?node=edge%2Fe-1&limit=10&from=2026-01-31T23:59:59Z&label=a%3Db&label=c+d"]
    ) { text in
        var parameters = try Parameters(of: text)
        _ = (parameters.all("label"), try parameters.text("node"), try parameters.time("from"))
        _ = try parameters.number("limit") as Int?
        try parameters.finish()
    }

    private static let ping = FuzzTarget(
        "ping-url",
        texts: [
            "/beat/jobs/b%C3%BC?label=a=b&every=1d/fail?create=1\ndisk full", "/api/push/S?status=down&msg=a+b&ping=",
            #"/ping/S/0?rid=728b3763-ea80-4113-9fc0-f49b3adf226a\#n{"status":"resolved"}"#,
        ]
    ) { text in
        let path = text.prefix { $0 != "\n" }
        let url = try accepted(PingURL(String(path)))
        let target = url.secret.flatMap { PingTarget($0 == "S" ? "jobs/a" : "jobs") }
        guard
            let ping = try url.request(for: target, body: Array(text[path.endIndex...].utf8), agent: "Alertmanager/")
                .ping
        else { return }
        let json = OrderedPing.json(of: [OrderedPing(id: "a", ping: ping, at: 0)])
        let shared = OrderedPing.all(in: json).map(\.ping)
        try require(
            shared.map(\.heartbeat) == [ping.heartbeat] && shared[0].options == ping.options,
            "a ping passes through etcd")
    }

    private static let event = FuzzTarget("event") {
        try Fixture.lines("0.2.0/killed.events").prefix(40).map { Array($0.utf8) }
            + goldenEntries("Tests/Core/IncidentsTests/Golden/incidents.txt").filter { $0.key == "notice" }.map(\.value)
    } parse: { bytes in
        _ = (FeedHeader(decoding: bytes), try? WireJSON.decode(Beacon.self, from: bytes))
        let message = try EventMessage(json: bytes)
        let stored = StoredEvent(message)
        try require((try? EventMessage(stored)) != nil, "an event can be stored and read again")
        if case .transition(let change) = message {
            try require(
                stored.formerVerdict == change.from,
                "a search finds the fields that parsing gives")
        }
        var book = AvailabilityBook(levels: ["suspect"], maxAge: .seconds(86_400))
        AvailabilityEvent(json: bytes, topic: message.topic, at: message.place.at.unixNanoseconds).map {
            book.apply($0)
        }
        book.apply(AvailabilityEvent(message, json: bytes))
        _ = try? book.answer(AvailabilityRequest(), defaultLevel: "suspect", at: message.place.at)
        var tracker = IncidentTracker(
            IncidentSettings(), at: Instant(nanoseconds: 0), time: Timestamp(unixNanoseconds: 0))
        let snapshot = VerdictSnapshot(firstLevel: "suspect") { _ in AnySequence([]) }
        tracker.apply(.snapshot(snapshot), at: Instant(nanoseconds: 0))
        tracker.apply(.events([message]), at: Instant(nanoseconds: 1))
        _ = tracker.advance(to: Instant(nanoseconds: 600_000_000_000), time: Timestamp(unixNanoseconds: 1 << 60))
    }

    private static let etcd = FuzzTarget(
        "etcd-answer", maxSize: 1024,
        texts: [
            #"{"header":{"revision":"7"},"kvs":[{"key":"L2E=","value":"MQ==","mod_revision":"6","create_revision":"5"}]}"#,
            #"{"result":{"header":{"revision":"7"},"events":[{"type":"DELETE","kv":{"key":"L2E=","mod_revision":"7"}}]}}"#,
        ]
    ) { text in _ = try EtcdAnswer(text.utf8, isStreamed: text.hasPrefix(#"{"r"#)) }

    /// On each line, a key of the cluster, a space, and its value.
    private static let etcdValues = FuzzTarget("etcd-values", maxSize: 2048) {
        let opinion =
            #"{"incarnation":7,"life":1,"heard":true,"away":true,"lease":1,"levels":[{"verdict":"suspected"}],"#
            + #""timeout_seconds":[3,null],"sequence":9,"answers":[null,"heard"],"left_at":5}"#
        let texts = [
            #"cluster {"id":"a","epoch":5,"levels":["suspect"],"replicas":3,"presence_lease":9,"token_offset":4}"#,
            #"detectors/a {"listening":true,"holds":["-","g"],"version":2,"deaf":false}"# + "\nlife 3\nhold/g {}",
            #"leader/g {"node":"n","since":4,"labels":{},"token_offset":2}"# + "\n" + #"present/g/n {"zone":"a"}"#,
            #"nodes/g/n {"incarnation":6,"former":[5],"life":1,"verdicts":["trusted"],"timeout_seconds":[1.5]}"#
                + "\nopinions/g/n/a \(opinion)\nopinions/g/n/b \(opinion)",
        ]
        let events = try Fixture.lines("0.2.0/killed.events").prefix(2).map { "verdicts/suspect/g/n \($0)" }
        return (texts + events).map { Array($0.utf8) }
    } parse: { bytes in
        var view = ClusterView(ClusterKeys(cluster: "c"))
        for line in bytes.split(separator: 10) {
            let parts = line.split(separator: 32, maxSplits: 1)
            let key = view.keys.prefix + String(decoding: parts.first ?? [], as: UTF8.self)
            let version = KeyVersion(
                key: key, value: parts.dropFirst().first.map(Array.init), revision: view.revision + 1, lease: 1)
            if view.apply(version) == nil { _ = try accepted(ClusterEvent(version)).json }
        }
        var definition = view.definition.value
        _ = definition.map(view.leaseForPresence)
        let token = view.groups.values.compactMap(\.leader.token).max()
        definition?.beginEpoch(after: 1, highestToken: token ?? 0, at: Timestamp(unixNanoseconds: 1 << 60))
        for (identity, node) in view.nodes {
            let ballot = ClusterBallot(
                on: identity, node.opinions.compactMapValues(\.value), owners: [], in: view,
                levels: ["suspect", "evict"],
                heardAt: node.record.value?.heardAt)
            _ = (
                node.record.value.map { ballot.heardAt(in: $0, by: "a") },
                Inquiry(among: ballot.voters, on: 7, level: 1).question
            )
            _ = (ballot.newStart, ballot.motion(on: node.record.value?.incarnation ?? 0, level: 1))
            _ = (ballot.isAway(level: 0), ballot.forgetting(level: 0).votes.sentence)
        }
    }

    /// Lines of headers, a byte 255, and the body.
    private static let grpc = FuzzTarget("grpc-answer", maxSize: 256) {
        [
            Array("grpc-status: 0\r\n".utf8) + [255, 0, 0, 0, 0, 6, 0x12, 2, 1, 1, 8, 1],
            Array("grpc-status: 5\r\ngrpc-message: no%20such service\r\n".utf8),
        ]
    } parse: { bytes in
        let headers = bytes.prefix { $0 != 255 }
        var answer = GRPCAnswer()
        for line in headers.split(separator: 10) { answer.read(header: String(decoding: line, as: UTF8.self)) }
        answer.body = Array(bytes.dropFirst(headers.count + 1))
        _ = answer.outcome(status: 200)
    }

    private static let dns = FuzzTarget("dns-answer", maxSize: 600) {
        let question: [UInt8] = [1, 97, 4, 116, 101, 115, 116, 0, 0, 1, 0, 1]
        let record: [UInt8] = [0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 1]
        return [[0, 1, 0x81, 0x80, 0, 1, 0, 2, 0, 0, 0, 0] + question + record + record]
    } parse: { bytes in
        let seconds = try accepted(bytes.withUnsafeBytes { DNSAnswer.shortestTTL(in: $0) })
        try require(seconds >= 0, "a time to live is not negative")
    }
}
