import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

/// A reason why connections close, of running nodes or of several nodes at once.
enum ClosingReason: Hashable, Sendable {
    /// A proxy resets the connection of a running node again and again.
    case reset
    /// A job sends one heartbeat per connection.
    case oneShotJob
    /// A proxy is restarted, with this many of 20 nodes behind it, and is down for some seconds.
    case proxyRestart(nodes: Int, seconds: Double)
    /// Three processes of one host are killed at once.
    case hostCrash
    /// A node is killed behind a relay, whose own connection stays open.
    case crashBehindRelay
    /// Some versions of libzmq close connections of JeroMQ every few seconds.
    case jeroMQ

    /// The cases of this form of the soak. `ClosedConnectionTests` checks the exact times.
    static let selected: [ClosingReason] =
        Soak.isFull
        ? [
            .reset, .proxyRestart(nodes: 20, seconds: 0.2), .proxyRestart(nodes: 5, seconds: 0.2),
            .proxyRestart(nodes: 20, seconds: 2), .proxyRestart(nodes: 5, seconds: 2), .hostCrash, .crashBehindRelay,
            .oneShotJob,
        ] + (JeroMQ.isInstalled ? [.jeroMQ] : []) : [.reset, .oneShotJob, .proxyRestart(nodes: 5, seconds: 3)]
}

extension SystemTests.Soaks {
    /// Connections close under the default settings. The full form lasts a quarter of an hour.
    @Test(
        Soak.coldStart.trait, .realTime, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        arguments: ClosingReason.selected)
    func `closed connections cause no false suspicion`(reason: ClosingReason) async throws {
        var random = try Soak.coldStart.random()
        try await TestBed.run { bed in
            let detector = try await bed.detector([], model: nil)
            let watch = try await bed.watch(detector)
            let soak = ClosingSoak(bed: bed, detector: detector, watch: watch)
            switch reason {
            case .reset: try await soak.resetConnection(times: Soak.isFull ? 10 : 1, using: &random)
            case .oneShotJob: try await soak.runJobs(for: Soak.isFull ? 600 : 4)
            case .proxyRestart(let nodes, let seconds): try await soak.restartProxy(of: nodes, downFor: seconds)
            case .hostCrash: try await soak.killThreeNodes()
            case .crashBehindRelay: try await soak.killBehindRelay()
            case .jeroMQ: try await soak.runJeroMQ(for: 120)
            }
            print("\(reason): \(watch.suspicions.count) suspicions, \(soak.suspicionsAfterClosings.count) of closings")
        }
    }
}

/// A default detector, and nodes whose connections close.
private struct ClosingSoak {
    let bed: TestBed
    let detector: RunningDetector
    let watch: RunningProgram

    func resetConnection(times: Int, using random: inout SplitMix64) async throws {
        let proxy = try await proxy(downFor: 0)
        let nodes = try await startNodes(6) { $0 == 1 ? proxy.endpoint : detector.heartbeats }
        for _ in 1...times {
            try await close(1, by: SIGUSR1, to: proxy.program)
            // At least one heartbeat passes before the next reset.
            try await sleep(Double.random(in: 2...4, using: &random))
        }
        try await expectNoFalseSuspicion()

        // Closings of this connection are evidence: a crash is suspected because of it. That needs an idle machine.
        guard Soak.isFull else { return }
        nodes[0].crash()
        let suspicion = try await watch.transition(of: "node-1", to: .suspected)
        let isPaused = try await detector.wasStopped(seenBy: watch)
        #expect(isPaused || suspicion.cause == "connection-closed", "\(suspicion.explanation)")
    }

    func runJobs(for seconds: Double) async throws {
        try await startJobs(every: Soak.isFull ? 10 : 1)
        try await sleep(seconds)
        try await expectTrustInJobs()
        try await expectNoFalseSuspicion()
    }

    func restartProxy(of count: Int, downFor seconds: Double) async throws {
        let proxy = try await proxy(downFor: seconds)
        try await startNodes(20) { $0 <= count ? proxy.endpoint : detector.heartbeats }
        try await close(count, by: SIGUSR2, to: proxy.program)
        try await sleep(seconds + (Soak.isFull ? 15 : 1))
        if seconds < 1 {
            try await expectNoFalseSuspicion()
        } else {
            // A timeout may end during a long outage. The closed connections are no evidence.
            _ = try await detector.eventsUpToNow(in: watch)
            #expect(suspicionsAfterClosings == [])
        }
    }

    func killThreeNodes() async throws {
        let nodes = try await startNodes(10) { _ in detector.heartbeats }
        for node in nodes.prefix(3) { node.crash() }
        try await expectTimeouts(of: ["node-1", "node-2", "node-3"])
    }

    func killBehindRelay() async throws {
        let relay = try await bed.relay(from: "tcp://127.0.0.1:*", to: detector)
        let nodes = try await startNodes(10) { $0 <= 5 ? relay.endpoint : detector.heartbeats }
        nodes[0].crash()
        try await expectTimeouts(of: ["node-1"])
    }

    func runJeroMQ(for seconds: Double) async throws {
        _ = try JeroMQ.start("Node", detector.heartbeats, "lab", "node", "1000", in: bed)
        try await watch.transition(of: "node", to: .trusted)
        try await sleep(seconds)
        try await expectNoFalseSuspicion()
    }

    // MARK: Parts

    /// Starts a proxy for the detector's heartbeats.
    private func proxy(downFor seconds: Double) async throws -> (program: RunningProgram, endpoint: String) {
        let program = try bed.python(.own("proxy"), detector.heartbeats, "\(seconds)")
        return (program, try await program.line("an endpoint"))
    }

    /// Makes a proxy close its connections: SIGUSR1 resets them, and SIGUSR2 restarts the proxy.
    private func close(_ count: Int, by signal: Int32, to proxy: RunningProgram) async throws {
        let before = proxy.output.count
        proxy.signal(signal)
        #expect(try await proxy.lines(before + 1).last == "closed \(count)")
    }

    /// Starts nodes with one heartbeat a second. Returns when all are trusted, and the detector takes closed connections
    /// for evidence, which it does not in its first five seconds.
    @discardableResult
    private func startNodes(_ count: Int, to endpoint: (Int) -> String) async throws -> [RunningProgram] {
        let nodes = try (1...count).map { try bed.beat("node-\($0)", to: [endpoint($0)], every: "1s") }
        for number in 1...count { try await watch.transition(of: "node-\(number)", to: .trusted) }
        let uptime = Soak.isFull ? 20 : 5.5
        try await eventually("the detector has run for \(uptime) s") { try detector.status.uptimeSeconds >= uptime }
        return nodes
    }

    /// Starts two jobs that do not close their connections at the same time.
    private func startJobs(every interval: Double) async throws {
        try bed.python(.own("one_shot_job"), detector.heartbeats, "lab", "job", "\(interval)")
        try await sleep(interval / 2)
        try bed.python(.own("one_shot_job"), detector.heartbeats, "lab", "restarting-job", "\(interval)", "restarts")
    }
    private func expectTrustInJobs() async throws {
        for job in ["job", "restarting-job"] { try await watch.transition(of: job, to: .trusted) }
    }

    private func sleep(_ seconds: Double) async throws { try await Task.sleep(for: .seconds(seconds)) }

    // MARK: Suspicions

    /// Explanations of the suspicions because of a closed connection.
    var suspicionsAfterClosings: [String] {
        watch.suspicions.filter { $0.cause == "connection-closed" }.map(\.explanation)
    }

    /// Expects that no running node was suspected up to now.
    private func expectNoFalseSuspicion(except crashed: [String] = []) async throws {
        _ = try await detector.eventsUpToNow(in: watch)
        // Of one heartbeat a second, a closed connection loses one at most.
        let suspicions = watch.suspicions.filter {
            !crashed.contains($0.node) && !watch.excuses($0, afterSilenceOf: 2)
        }
        #expect(suspicions.map { "\($0.level) \($0.node): \($0.explanation)" } == [])
    }

    /// Expects that crashed nodes are suspected by their timeouts, and that no other node is suspected.
    private func expectTimeouts(of crashed: [String]) async throws {
        for node in crashed {
            let suspicion = try await watch.transition(of: node, to: .suspected)
            try await detector.expectPunctual(suspicion, in: watch)
            #expect(suspicion.cause == "timeout", "\(suspicion.explanation)")
        }
        try await expectNoFalseSuspicion(except: crashed)
    }
}
