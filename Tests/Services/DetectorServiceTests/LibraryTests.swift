import HeartbeatPublisher
import HeartbeatPublisherLifecycle
import Logging
import PhiAccrual
import PhiClient
import PhiClientLifecycle
import PhiEventLoop
import PhiTestSupport
import PhiZeroMQ
import ServiceLifecycle
import Testing

@testable import PhiDetectorService

/// What other programs use, beside a real detector.
@Suite struct `The asynchronous libraries` {
    @Test(.timeLimit(.minutes(1))) func `deliver the events of one group at one level, and end when cancelled`()
        async throws
    {
        let stage = try Stage()
        let nodes = try ["wanted", "other"].map { group in
            var configuration = HeartbeatPublisher.Configuration(
                identity: try NodeIdentity(group: group, name: "n"), interval: .milliseconds(50))
            configuration.connect = [stage.heartbeats]
            return try HeartbeatPublisher(configuration)
        }
        let events = PhiEvents(
            from: stage.service.endpoints.events[0], control: stage.control, level: "suspect", group: "wanted",
            start: .beginning)
        let (seen, continuation) = AsyncStream<TransitionMessage>.makeStream()
        let reader = Task {
            for try await event in events { if case .transition(let change) = event { continuation.yield(change) } }
            continuation.finish()
        }
        var changes = seen.makeAsyncIterator()
        #expect(await changes.next()?.to == .learning)
        #expect(await changes.next()?.to == .trusted)
        for node in nodes { await node.leave() }
        let last = try #require(await changes.next())
        #expect(last.to == .left && last.group == "wanted")
        // It waits for more, and ends at once.
        reader.cancel()
        _ = try await reader.value
        #expect(await changes.next() == nil)
        stage.service.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `merge the events of two detectors`() async throws {
        let (first, second) = (try Stage(), try Stage())
        let services = [first.service, second.service]
        defer { for service in services { service.stop() } }
        var configuration = HeartbeatPublisher.Configuration(
            identity: try NodeIdentity(group: "g", name: "n"), interval: .milliseconds(200))
        configuration.connect = [first.heartbeats, second.heartbeats]
        let node = try HeartbeatPublisher(configuration)
        let detectors = try services.map {
            try VantagePoint(events: $0.endpoints.events[0], control: $0.endpoints.control[0])
        }
        var votes: Votes?
        for try await case .event(let event) in QuorumEvents(try Quorum(of: detectors)) {
            votes = event.votes
            if votes != nil { break }
        }
        await node.leave()
        #expect(votes?.agreeing.map(\.detector) == detectors.map(\.events.address))
    }

    @Test(.timeLimit(.minutes(1))) func `go on after a restart of the detector, and report what it no longer has`()
        async throws
    {
        let first = try Stage { $0.limits.events = 10 }
        let (endpoint, control, heartbeats) = (first.service.endpoints.events[0], first.control, first.heartbeats)
        for number in 0..<20 {
            let node = try first.publisher("n\(number)")
            while try await !(first.knows("n\(number)")) {}
            await node.leave()
        }
        var events = PhiEvents(from: endpoint, control: control, start: .beginning).makeAsyncIterator()
        var element = try await events.next()
        // Beacons of a detector that has just started may come before its answer, and a slow detector is reported as silent.
        while element?.isAboutContact == true { element = try await events.next() }
        guard case .gap(let number)? = element else {
            Issue.record("expected a gap, and got \(String(describing: element))")
            return
        }
        #expect(number == 0)
        first.service.stop()
        let second = try Stage {
            ($0.events, $0.control, $0.heartbeats) = ([endpoint], [control], [heartbeats])
        }
        let node = try second.publisher("later")
        var hasNewLog = false
        while let event = try await events.next() {
            if case .gap = event { hasNewLog = true }
            if case .transition(let change) = event, change.node == "later" { break }
        }
        #expect(hasNewLog, "nodes of the earlier log would stay suspected for ever")
        await node.leave()
        second.service.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `refuse a level that the detector does not have`() async throws {
        let stage = try Stage()
        var events = PhiEvents(from: stage.service.endpoints.events[0], control: stage.control, level: "supsect")
            .makeAsyncIterator()
        let error = await #expect(throws: UnknownLevel.self) { while try await events.next() != nil {} }
        #expect(error?.known == ["suspect"])
        stage.service.stop()
    }

    @Test(.timeLimit(.minutes(1)))
    func `report that the endpoints are swapped as silence, and refuse impossible groups`()
        async throws
    {
        let stage = try Stage()
        var events = PhiEvents(from: stage.control, control: stage.service.endpoints.events[0]).makeAsyncIterator()
        guard case .silent? = try await events.next() else {
            Issue.record("something came from endpoints that are swapped")
            return
        }
        var impossible = PhiEvents(level: "suspect", group: "a/b").makeAsyncIterator()
        await #expect(throws: InvalidName.self) { try await impossible.next() }
        stage.service.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `end when they are cancelled while missed events are fetched`() async throws {
        let stage = try Stage()
        // It receives the request for events, and never answers.
        let silent = try Socket(.router, in: Context())
        try silent.bind(to: "tcp://127.0.0.1:*")
        // A snapshot is always asked for. From the beginning, a subscriber that receives the first event has nothing to ask.
        let events = try PhiEvents(
            from: stage.service.endpoints.events[0], control: silent.lastEndpoint(), start: .snapshot)
        let reader = Task { for try await _ in events {} }
        while try silent.receiveMultipart(maximumFrames: 2) == nil { try await Task.sleep(for: .milliseconds(1)) }
        reader.cancel()
        try await reader.value
        stage.service.stop()
    }

    @Test func `refuse a node that could not be heard`() throws {
        let endpoint: Endpoint = "tcp://127.0.0.1:7710"
        #expect(throws: InvalidInterval.self) {
            try HeartbeatPublisher(group: "g", node: "n", to: [endpoint], every: .zero)
        }
        #expect(throws: NoEndpoint.self) { try HeartbeatPublisher(group: "g", node: "n", to: [], every: .seconds(1)) }
        #expect(throws: InvalidName.self) {
            try HeartbeatPublisher(group: "g", node: "a/b", to: [endpoint], every: .seconds(1))
        }
        #expect(throws: ZeroMQError.self) {
            try HeartbeatPublisher(group: "g", node: "n", to: ["nonsense"], every: .seconds(1))
        }
    }

    @Test(.timeLimit(.minutes(1))) func `keep a node trusted only while its application works`() async throws {
        let stage = try Stage()
        var configuration = HeartbeatPublisher.Configuration(
            identity: try NodeIdentity(group: "edge", name: "n"), interval: .milliseconds(50))
        (configuration.connect, configuration.pulseTimeout) = ([stage.heartbeats], .milliseconds(500))
        let node = try HeartbeatPublisher(configuration)
        var audience = try stage.audience()
        let isHeard = try repeatedly {
            node.pulse()
            return try stage.status.heartbeats["fresh", default: 0] >= 10
        }
        try #require(isHeard)
        while try audience.next(of: "n").to != .trusted {}
        try stage.shortenTimeouts()
        let suspicion = try audience.next(of: "n")  // nothing calls `pulse` any more
        #expect(suspicion.to == .suspected)
        // A single pulse could expire before the node's thread runs.
        let heard = try stage.status.heartbeats["fresh", default: 0]
        let isHeardAgain = try repeatedly {
            node.pulse()
            return try stage.status.heartbeats["fresh", default: 0] > heard
        }
        try #require(isHeardAgain)
        let recovery = try audience.next(of: "n")
        #expect(recovery.to == .trusted && recovery.incarnation == suspicion.incarnation)
        if TestRun.judgesRealTime { #expect(recovery.missing > 5) }
        node.stop()
        stage.service.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `end with the group of services that they belong to`() async throws {
        let stage = try Stage()
        let node = try stage.publisher("n")
        let (seen, continuation) = AsyncStream<Verdict>.makeStream()
        let events = PhiEvents(
            from: stage.service.endpoints.events[0], control: stage.control, level: "suspect", start: .beginning)
        let handler = EventHandler(events) { event in
            if case .transition(let change) = event { continuation.yield(change.to) }
        }
        let group = ServiceGroup(services: [handler, node], logger: Logger(label: "test"))
        async let run: Void = group.run()
        var verdicts = seen.makeAsyncIterator()
        while try #require(await verdicts.next()) != .trusted {}
        await group.triggerGracefulShutdown()
        try await run
        let detector = try DetectorClient(at: stage.control)
        let identity = try NodeIdentity(group: "edge", name: "n")
        try stage.waitForGoodbye(of: "n")
        let suspicion = try await answer { try await detector.suspicion(of: identity) }
        #expect(!suspicion.isSuspected)
        await #expect(throws: ControlError.self) {
            try await answer { try await detector.suspicion(of: identity, level: "evcit") }
        }
        stage.service.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `abandon a request whose task is cancelled`() async throws {
        // Nothing answers here.
        let socket = try Socket(.router, in: Context())
        try socket.bind(to: "tcp://127.0.0.1:*")
        let detector = try DetectorClient(at: socket.lastEndpoint())
        let start = ContinuousClock.now
        let request = Task { try await detector.status() }
        while try socket.receiveMultipart(maximumFrames: 2) == nil { try await Task.sleep(for: .milliseconds(1)) }
        request.cancel()
        let error = await #expect(throws: (any Error).self) { try await request.value }
        // On a busy machine, the request's own time limit may come first.
        #expect(error is CancellationError || error is NoAnswer && ContinuousClock.now - start >= .seconds(3))
        await #expect(throws: NoAnswer.self) { try await detector.status() }
    }

    @Test(.timeLimit(.minutes(1))) func `say goodbye after their work, and not after an error`() async throws {
        struct Failure: Error {}
        let stage = try Stage()
        let detector = try DetectorClient(at: stage.control)
        func work(_ name: String, _ end: () throws -> Void) async throws {
            try await withHeartbeat(group: "edge", node: name, to: [stage.heartbeats], every: .milliseconds(50)) { _ in
                while try await !stage.knows(name) {}
                try end()
            }
        }
        try await work("done") {}
        await #expect(throws: Failure.self) { try await work("failed") { throw Failure() } }
        #expect(try await answer { try await detector.status() }.nodes == 2)
        try stage.waitForGoodbye(of: "done")
        let failed = try await answer { try await detector.explain(NodeIdentity(group: "edge", name: "failed")) }
        #expect(failed.node.levels["suspect"]?.verdict != "left")
        stage.service.stop()
    }
}

extension Stage {
    /// Whether the detector has heard a node of the group `edge`.
    fileprivate func knows(_ name: String) async throws -> Bool {
        let nodes: NodesAnswer = try await DetectorClient(at: control).request(
            .nodes(from: 0, limit: 250), within: testTimeout)
        return nodes.nodes.contains { $0.node == name && $0.levels["suspect"]?.verdict != "new" }
    }

    fileprivate func waitForGoodbye(of name: String) throws {
        var audience = try audience()
        while try audience.next(of: name).to != .left {}
    }
}

extension PhiEvents.Element {
    fileprivate var isAboutContact: Bool {
        switch self {
        case .listening, .silent: true
        default: false
        }
    }
}

/// Waits for the answer to a question of the public API, whose own time limit a busy machine can exceed.
private func answer<Answer>(to question: () async throws -> Answer) async throws -> Answer {
    while true {
        do { return try await question() } catch is NoAnswer {}
    }
}
