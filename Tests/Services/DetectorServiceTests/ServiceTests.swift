import HeartbeatPublisher
import Logging
import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiTestSupport
import PhiZeroMQ
import Testing

@testable import PhiDetectorService

@Suite struct `The service` {
    @Test func `connects to nodes that bind`() throws {
        var configuration = HeartbeatPublisher.Configuration(
            identity: try NodeIdentity(group: "edge", name: "bound"), interval: .milliseconds(50))
        configuration.bind = ["tcp://127.0.0.1:*"]
        let publisher = try HeartbeatPublisher(configuration)
        let stage = try Stage { $0.connect = publisher.boundEndpoints }
        var audience = try stage.audience()
        #expect(try audience.next(of: "bound").to == .learning)
        publisher.leave()
        while try audience.next(of: "bound").to != .left {}
        stage.service.stop()
    }

    @Test func `sends a late subscriber the state, or all events on request`() throws {
        let stage = try Stage()
        let publisher = try stage.publisher("edge-1")
        var early = try stage.audience()
        while try early.next(of: "edge-1").to != .trusted {}
        var late = try stage.audience(from: .snapshot)
        #expect(try late.next(of: "edge-1").to == .trusted)
        var historian = try stage.audience(from: .beginning)
        #expect(try historian.next(of: "edge-1").to == .learning)
        #expect(try historian.next(of: "edge-1").to == .trusted)
        publisher.leave()
        stage.service.stop()
    }

    @Test func `watches a node without a name, and announces it once it has one`() throws {
        let stage = try Stage()
        var audience = try stage.audience()
        let socket = try Socket(.publish, in: Context())
        try socket.connect(to: stage.heartbeats)
        let identity = try NodeIdentity(group: "edge", name: "shy")
        var heartbeat = Heartbeat(key: NodeKey(of: identity), sequence: 0, announcedInterval: 3_600_000_000_000)
        // A PUB socket cannot see when a subscription takes effect, so the test sends until the service receives it.
        let notice = try audience.nextNotice {
            heartbeat.sequence += 1
            try socket.send(HeartbeatFrame.encode(heartbeat))
        }
        #expect(notice.code == "unnamed" && notice.key == NodeKey(of: identity).description)
        heartbeat.sequence += 1
        try socket.send(HeartbeatFrame.encode(heartbeat, announcing: NodeAnnouncement(identity: identity)))
        let announcement = try audience.next(of: "shy")
        #expect(announcement.from == .new)
        stage.service.stop()
    }

    @Test func `keeps the labels of a job whose next ping follows at once, without any`() throws {
        let stage = try Stage()
        var audience = try stage.audience()
        let socket = try Socket(.xpublish, in: Context())
        try socket.connect(to: stage.heartbeats)
        try #require(try repeatedly { try socket.receiveMultipart() != nil })
        let jobs = try (1...20).map { try NodeIdentity(group: "jobs", name: "job-\($0)") }
        for job in jobs {
            for (report, labels) in [(Ping.Report.alive, ["team": "storage"]), (.failed, [:])] {
                let ping = Ping(report, of: try NodeAnnouncement(identity: job, labels: labels))
                for frame in ping.frames { try socket.send(frame) }
            }
        }
        for job in jobs {
            var change = try audience.next(of: job.name)
            while change.to != .suspected { change = try audience.next(of: job.name) }
            #expect(change.labels == ["team": "storage"])
        }
        stage.service.stop()
    }

    @Test func `reports that it refuses new nodes`() throws {
        let stage = try Stage { $0.limits.nodes = 1 }
        var audience = try stage.audience()
        let known = try stage.publisher("edge-1")
        while try audience.next(of: "edge-1").to != .trusted {}
        let refused = try stage.publisher("edge-2")
        let notice = try audience.nextNotice {}
        #expect(notice.code == "limit-reached" && notice.limit == "limits.nodes")
        #expect(notice.numbers["refused", default: 0] >= 1)
        known.leave()
        // Its place is free now.
        while try audience.next(of: "edge-2").to != .trusted {}
        refused.leave()
        stage.service.stop()
    }

    @Test(.slow) func `suspects no node after it closed the socket for heartbeats and opened it again`() throws {
        let stage = try Stage { $0.suspicion.onClose = .intervals(2) }
        var audience = try stage.audience()
        let publishers = try (1...20).map { try stage.publisher("edge-\($0)") }
        try audience.waitForTrust(in: Set((1...20).map { "edge-\($0)" }))
        try stage.waitForHeartbeats(20 * 12)
        stage.service.requests.put(.reset)
        while try audience.nextNotice().code != "socket-reset" {}
        // Each node connects again, and is heard for far longer than the grace after a closed connection.
        for name in (1...20).map({ "edge-\($0)" }) {
            let before = try stage.node(name).sequence ?? 0
            try #require(try repeatedly { try stage.node(name).sequence ?? 0 > before + 2 })
        }
        try stage.waitForHeartbeats(stage.status.heartbeats["fresh", default: 0] + 20 * 20)
        for publisher in publishers { publisher.leave() }
        var (verdicts, left): (Set<Verdict>, Int) = ([], 0)
        while left < 20, let item = try audience.subscriber.next(timeout: testTimeout) {
            guard case .event(.transition(let transition), _) = item else { continue }
            verdicts.insert(transition.to)
            if transition.to == .left { left += 1 }
        }
        #expect(left == 20 && !verdicts.contains(.suspected))
        stage.service.stop()
    }

    @Test func `stores nothing for the goodbye of an unknown node`() throws {
        let stage = try Stage()
        let identity = try NodeIdentity(group: "edge", name: "stranger")
        let goodbye = HeartbeatFrame.encode(
            Heartbeat(key: NodeKey(of: identity), sequence: 0, isLeaving: true),
            announcing: try NodeAnnouncement(identity: identity))
        let socket = try Socket(.publish, in: Context())
        try socket.connect(to: stage.heartbeats)
        var client = try ControlClient(endpoint: stage.control)
        // A PUB socket cannot see when a subscription takes effect, so the test sends until the service receives it.
        var status = try client.status(within: testTimeout)
        for _ in 0..<6000 where (status.heartbeats["unknown-goodbye"] ?? 0) == 0 {
            try socket.send(goodbye)
            status = try client.status(within: testTimeout)
        }
        #expect((status.heartbeats["unknown-goodbye"] ?? 0) > 0)
        #expect(status.nodes == 0)
        stage.service.stop()
    }

    @Test func `answers every request, or reports why not`() throws {
        let stage = try Stage()
        let publisher = try stage.publisher("edge-1")
        var audience = try stage.audience()
        while try audience.next(of: "edge-1").to != .trusted {}

        var client = try ControlClient(endpoint: stage.control)
        let status = try client.status(within: testTimeout)
        #expect(status.nodes == 1 && status.levels.map(\.name) == ["suspect"])
        #expect(status.timestampUncertaintySeconds > 0)
        if TestRun.judgesRealTime { #expect(status.timestampUncertaintySeconds <= 1) }
        let node = try #require(try client.nodes(within: testTimeout).first)
        #expect(node.group == "edge" && node.node == "edge-1" && node.levels["suspect"]?.state == "trusted")
        #expect((node.levels["suspect"]?.secondsLeft ?? 0) > 0)

        func refusal(_ change: (inout ControlFrame) -> Void) throws -> ControlError.Code? {
            var request = ControlFrame(id: 0, action: "events")
            change(&request)
            do {
                let _: EventsAnswer<EventMessage> = try client.request(request, within: testTimeout)
                return nil
            } catch let error as ControlError { return error.code }
        }
        #expect(try refusal { $0.since = 0 } == nil)
        #expect(try refusal { $0.since = 1_000_000 } == .gone)
        #expect(try refusal { $0.epoch = 1 } == .otherEpoch)
        #expect(try refusal { $0.action = "dance" } == .unknownRequest)
        #expect(try refusal { ($0.action, $0.node) = ("nodes", "a/b/c") } == .unknownNode)
        publisher.leave()
        stage.service.stop()
    }

    @Test(arguments: [
        "", "{", "[]", "null", "{}", #"{"id":1}"#, #"{"do":7}"#, #"{"do":"events","since":-1}"#,
        #"{"do":"events","since":"x"}"#, #"{"id":"x","do":"status"}"#, #"{"do":"nodes","cursor":9e99}"#,
        String(repeating: "[", count: 10_000),
    ])
    func `answers a malformed request with an error`(request: String) throws {
        let stage = try Stage()
        let socket = try Socket(.dealer, in: Context())
        try socket.connect(to: stage.control)
        try socket.send([Array(request.utf8)])
        var poller = Poller()
        poller.add(socket)
        #expect(try poller.wait(timeoutMilliseconds: 30_000) == 1)
        let json = try #require(try socket.receiveMultipart()?.last)
        let reply = try WireJSON.decode(ControlReply<StatusAnswer>.self, from: json)
        #expect(reply.error?.code == .malformed)
        #expect(reply.error?.message.isEmpty == false)
        stage.service.stop()
    }

    @Test func `answers an invalid cursor with no nodes`() throws {
        let stage = try Stage()
        var client = try ControlClient(endpoint: stage.control)
        for cursor in [-1, 5, Int.max, Int.min] {
            var request = ControlFrame(id: 0, action: "nodes")
            request.cursor = cursor
            let answer: NodesAnswer = try client.request(request, within: testTimeout)
            #expect(answer.nodes.isEmpty && answer.cursor == nil)
        }
        stage.service.stop()
    }

    @Test func `reports which endpoint it cannot use`() throws {
        let stage = try Stage()
        var configuration = ServiceConfiguration()
        configuration.heartbeats = [stage.heartbeats]
        configuration.events = ["tcp://127.0.0.1:*"]
        configuration.control = ["tcp://127.0.0.1:*"]
        let error = #expect(throws: ZeroMQError.self) {
            try DetectorService(configuration, logger: Logger(label: "test"))
        }
        #expect(error.map { "\($0)".contains(stage.heartbeats.address) } == true)
        stage.service.stop()
    }

    @Test func `publishes what it knows before it stops`() async throws {
        let nodeCount = EventPublisher.eventsPerTurn + 100
        let stage = try Stage { $0.limits.newNodes = nil }
        defer { stage.service.stop() }  // a second stop does nothing
        let context = try Context()
        let subscriber = try Socket(.subscribe, in: context)
        try subscriber.set(.receiveHighWaterMark, to: 0)
        try subscriber.subscribe(to: [UInt8]())
        try subscriber.connect(to: stage.service.endpoints.events[0])
        try #require(try repeatedly { try subscriber.receiveMultipart() != nil })

        // The event publisher is held up until the service stops. By then, more events wait than fit into one turn.
        await withCheckedContinuation { isHeldUp in
            stage.service.monitor.links.publisher.put(
                .reading { [stop = stage.service.stopPublisher] _ in
                    isHeldUp.resume()
                    var poller = Poller()
                    poller.add(stop)
                    _ = try? poller.wait(until: nil)
                })
        }
        let nodes = try Socket.bestEffortPublisher(queue: Int32(nodeCount), in: context)
        try nodes.connect(to: stage.heartbeats)
        try #require(try repeatedly { try nodes.receiveMultipart() != nil })
        for number in 1...nodeCount {
            let node = try NodeAnnouncement(identity: NodeIdentity(group: "edge", name: "edge-\(number)"))
            let heartbeat = Heartbeat(key: node.key, sequence: 0, announcedInterval: 3_600_000_000_000)
            try nodes.send(HeartbeatFrame.encode(heartbeat, announcing: node))
        }
        let end = MonotonicClock.now + testTimeout
        while await stage.service.monitor.measure().detector?.status.nodes != nodeCount {
            try #require(MonotonicClock.now < end, "the detector has not heard all nodes")
        }
        stage.service.stop()

        var events: [EventMessage] = []
        let hasEnded = try repeatedly {
            while let frames = try subscriber.receiveMultipart() {
                guard frames[0] != Array(Beacon.topic.utf8) else { continue }
                let event = try WireJSON.decode(EventMessage.self, from: frames[2])
                if case .notice(let notice) = event, notice.code == "detector-stopped" { return true }
                events.append(event)
            }
            return false
        }
        #expect(hasEnded)
        #expect(Set(events.transitions.map(\.node)).count == nodeCount)
    }
}
