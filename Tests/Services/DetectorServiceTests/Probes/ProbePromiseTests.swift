import PhiAccrual
import PhiEvents
import PhiProbes
import PhiTestSupport
import Testing

struct `A probed target` {
    @Test(arguments: historySeeds(60, quickly: 3))
    func `is judged by kubelet's rule, and its alerts wait for a result and have the error`(seed: UInt64) throws {
        var life = try TargetLife(seed: seed)
        for _ in 0..<5 { try life.playEpisode() }
        #expect(life.faults + life.judge.faults == [], "\(life.target.probe), \(life.history)")
    }

    @Test(arguments: [false, true])
    func `is unstable after a goodbye only if its probes fail again`(isMended: Bool) throws {
        let world = try ProbeWorld(ProbeTarget(url: "http://10.0.0.1/health", group: "web"), wait: .seconds(10))
        let flakiness = (0..<120).map { $0 % 3 == 0 ? ProbeWorld.Reply.success(after: 1) : .error(after: 1) }
        world.script = flakiness
        world.run(for: .seconds(600))
        #expect(world.openIncidents.map(\.kind) == [.unstable])
        try world.removeTarget(for: .seconds(1000))
        world.script = isMended ? [] : flakiness
        let earlier = world.changes.count
        world.run(for: .seconds(600))
        #expect(world.changes[earlier...].count { $0.change.step == .opened } == (isMended ? 0 : 1))
    }

    @Test func `stays trusted if its first command after a restart of the prober takes many periods`() throws {
        var target = try ProbeTarget(url: "http://10.0.0.1/health", group: "web")
        target.probe.check = .exec(["check"])
        target.probe.period = .seconds(1)
        let world = try ProbeWorld(target, wait: .seconds(10))
        world.run(for: .seconds(400))
        world.script = [.success(after: .seconds(6)), .success(after: .seconds(6))]
        try world.restart(.prober)
        world.run(for: .seconds(60))
        #expect(world.changes.isEmpty)
        let suspicions = zip(world.verdicts, world.verdicts.dropFirst()).filter { $0.0.verdict == .suspected }
        let secondsSuspected = suspicions.map { start, end in (end.at - start.at).seconds }.reduce(0, +)
        #expect(world.verdicts.last?.verdict == .trusted)
        knownLoss(
            "A prober that has restarted does not vouch for a target before its first answer, so a slow command is suspected.",
            measured: secondsSuspected, known: 3.8, acceptable: 0)
    }
}

/// A random life of a server. It notes what should have been told, and was not.
private struct TargetLife {
    enum Episode: CaseIterable { case blips, slowness, deploy, errors, hang, hangThenErrors, flakiness }

    let target: ProbeTarget
    let judge: ProbeJudge
    private(set) var faults: [String] = []
    private(set) var history: [String] = []
    private let world: ProbeWorld
    private var random: SplitMix64

    init(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var target = try ProbeTarget(url: "http://10.0.0.1/health", group: "web")
        if random.chance(0.2) { target.probe.check = .exec(["check"]) }
        target.probe.period = .seconds([1, 2, 5, 10].randomElement(using: &random) ?? 1)
        target.probe.timeout = .milliseconds([800, 4500, 10_000].randomElement(using: &random) ?? 800)
        target.probe.failureThreshold = [1, 2, 3, 3, 3, 5, 30].randomElement(using: &random) ?? 3
        let wait = Duration.milliseconds([500, 3300, 10_000, 25_000].randomElement(using: &random) ?? 500)
        self.target = target
        self.random = random
        world = try ProbeWorld(target, wait: wait)
        judge = ProbeJudge(world: world, target: target, wait: wait.nanoseconds)
        rest()
    }

    private var period: Int64 { target.probe.period.nanoseconds }
    private var timeout: Int64 { target.probe.timeout.nanoseconds }
    private var threshold: Int { target.probe.failureThreshold }
    /// A program runs only once at a time, so each of its probes may take its whole time.
    private var longestProbe: Int64 { target.probe.check.port == nil ? max(period, timeout + .seconds(1)) : period }
    private var quick: Int64 { .milliseconds(2) }

    /// Until all that has happened is forgotten.
    private func rest() {
        world.usualReply = .success(after: quick)
        world.run(for: max(.seconds(400), Int64(12 * threshold) * period))
    }

    mutating func playEpisode() throws {
        let episode = Episode.allCases.randomElement(using: &random) ?? .blips
        history.append("\(episode) at \(world.now.seconds)")
        let earlier = world.changes.count
        switch episode {
        case .blips: try playBlips()
        case .slowness: try playSlowness()
        case .deploy: try playDeploy()
        case .errors: try playOutage(.error(after: quick))
        case .hang: try playOutage(.nothing)
        case .hangThenErrors:
            world.script = Array(repeating: .nothing, count: .random(in: 1...12, using: &random))
            try playOutage(.error(after: quick))
        case .flakiness: try playFlakiness()
        }
        rest()
        let kinds = world.changes[earlier...].filter { $0.change.step == .opened }.map(\.change.incident.kind)
        if episode != .flakiness, kinds.contains(.unstable) { faults.append("\(episode) is called unstable") }
        if !world.openIncidents.isEmpty { faults.append("an incident outlasts \(episode)") }
    }

    /// Half of the time, one part restarts within this time.
    private mutating func run(for time: Int64, restarting kinds: [ProbeWorld.Restart] = ProbeWorld.Restart.allCases)
        throws
    {
        let before = Int64.random(in: 0...time, using: &random)
        world.run(for: before)
        if random.chance(0.5), let kind = kinds.randomElement(using: &random) {
            history.append("\(kind) restarts at \(world.now.seconds)")
            try world.restart(kind)
        }
        world.run(for: time - before)
    }

    private mutating func someDelay() -> Int64 {
        random.chance(0.7) ? quick : .random(in: quick..<min(timeout, period / 2), using: &random)
    }

    /// Rows of errors and single timeouts that stay below the threshold.
    private mutating func playBlips() throws {
        for _ in 0..<3 {
            var wasTimeout = false
            for _ in 1..<threshold {
                wasTimeout = !wasTimeout && random.chance(0.4)
                world.script.append(wasTimeout ? .nothing : .error(after: someDelay()))
            }
            world.script.append(.success(after: someDelay()))
        }
        try run(for: Int64(world.script.count) * longestProbe)
    }

    /// Its answers become slower, up to the timeout.
    private mutating func playSlowness() throws {
        let step = min(period / 2, timeout / 10)
        world.script = stride(from: step, to: timeout, by: Int(step)).map { .success(after: $0) }
        world.usualReply = .success(after: timeout - step)
        world.run(for: 40 * longestProbe)
    }

    private mutating func playDeploy() throws {
        world.script = Array(repeating: .error(after: quick), count: threshold + .random(in: 0...3, using: &random))
        world.script.append(.success(after: .milliseconds(400)))
        try run(for: Int64(world.script.count) * period)
    }

    private mutating func playOutage(_ reply: ProbeWorld.Reply) throws {
        world.usualReply = reply
        let untilVerdict = Int64(max(threshold, 16) + world.script.count) * longestProbe + timeout
        try run(for: .random(in: period...untilVerdict, using: &random))
        world.run(for: untilVerdict + judge.wait + .seconds(20))
        if world.openIncidents.map(\.kind) != [.node] {
            faults.append("an outage has no alert at \(world.now.seconds)")
        }
    }

    /// Two of three probes fail. That is an outage for a lower threshold.
    private mutating func playFlakiness() throws {
        guard threshold >= 3 else { return }
        let earlier = world.changes.count
        for kinds in [[ProbeWorld.Restart.relay, .detector], [.prober, .detector, .proberAndDetector]] {
            let time = Int64(10 * threshold) * period + .seconds(50)
            let round: [ProbeWorld.Reply] = [.error(after: quick), .error(after: quick), .success(after: quick)]
            world.script += (0...(time + .seconds(10)) / period / 3).flatMap { _ in round }
            try run(for: time, restarting: kinds)
            let summaries = world.openIncidents.filter { $0.kind == .unstable }.map(\.summary)
            if !summaries.contains(where: { $0.contains("status 503") }) { faults.append("flakiness is not told") }
        }
        if world.changes[earlier...].contains(where: { $0.change.step == .closed }) {
            faults.append("the alert of a flaky target ends early")
        }
        world.script = []
    }
}
