import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `A service in generated histories` {
    /// In these, an expected node is forgotten before it is heard.
    private static let keptSeeds: [UInt64] = [31, 77]

    @Test(arguments: historySeeds(24, quickly: 4, kept: keptSeeds))
    func `pauses a node exactly while a request or a window covers it`(seed: UInt64) throws {
        let history = try PauseHistory(seed: seed)
        for step in PauseHistory.steps(seed: seed) { try history.take(step) }
    }

    @Test func `meets each pair of kinds of steps in a row`() {
        var pairs: Set<[PauseHistory.Step]> = []
        for seed in 0..<24 as Range<UInt64> {
            let steps = PauseHistory.steps(seed: seed)
            pairs.formUnion(zip(steps, steps.dropFirst()).map { [$0, $1] })
        }
        #expect(pairs.count == PauseHistory.Step.allCases.count * PauseHistory.Step.allCases.count)
    }
}

/// Random requests, reloads, labels, and restarts, for a whole service with its state store. Its pauses are judged after each step.
private final class PauseHistory {
    enum Step: CaseIterable {
        case pause, resume, forget, tune, question
        case comeback, reload, restart, wait

        /// A new request does not compile until it has a step.
        init(_ request: DetectorRequest) {
            switch request {
            case .pause: self = .pause
            case .resume: self = .resume
            case .forget, .forgetInStates: self = .forget
            case .tune: self = .tune
            case .status, .nodes, .matchingNodes, .groups, .overview, .review, .node, .explain, .policies, .whatIf,
                .suggest,
                .record:
                self = .question
            }
        }
    }

    private final class Settings { var configuration = ServiceConfiguration() }
    private struct AnyAnswer: Codable {}

    private static let expected = "db/listed"
    private static let names = [expected, "db/other", "web/one", "web/two"]
    private static let selections: [PauseJudge.Target] = [.group("db"), .group("web"), .rack("7"), .rack("8")]
    /// The periods and lengths of windows, in seconds. The second one follows itself without a gap.
    private static let schedules: [(cron: String, period: Double, length: Double)] = [
        ("* * * * *", 60, 40), ("*/3 * * * *", 180, 180),
    ]

    /// It begins again before it has ended.
    private static let scheduleOfAlerts = (cron: "*/2 * * * *", period: 120.0, length: 130.0)

    private let folder: Folder
    private let settings = Settings()
    private let world: VirtualStage
    private var connection: VirtualStage.Connection
    private var client: ControlClient
    /// A whole hour of the wall clock.
    private let start: Instant
    private var random: SplitMix64
    private var judge = PauseJudge()
    /// Pauses of alerts follow the same rules, and neither kind of pause may disturb the other.
    private var judgeOfAlerts = PauseJudge()
    private var randomOfAlerts: SplitMix64
    private var windowOfAlerts: PauseJudge.Target?
    private var window: PauseJudge.Target?
    private var windowCount = 0
    private var newest: [String: Heartbeat] = [:]
    private var log: [String] = []

    static func steps(seed: UInt64) -> [Step] {
        var random = SplitMix64(seed: ~seed)
        let weighted = Step.allCases + [.pause, .pause, .comeback]
        return (0..<50).compactMap { _ in weighted.randomElement(using: &random) }
    }

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        randomOfAlerts = SplitMix64(seed: seed + 1000)
        folder = try Folder()
        settings.configuration.expected = [try Self.identity(Self.expected)]
        world = try VirtualStage { [settings, path = folder.path] configuration in
            configuration.state = "\(path)/state"
            configuration.expected = settings.configuration.expected
            configuration.maintenance = settings.configuration.maintenance
            settings.configuration = configuration
        }
        connection = try world.connect()
        client = try ControlClient(endpoint: world.stage.control)
        let hour = Int64.hours(1)
        start = world.clock.now + .nanoseconds(hour - world.clocks.wall() % hour)
        judge.racks[Self.expected] = ""
        judgeOfAlerts.racks = judge.racks
        // Steps are at half seconds, so that none coincides with the end of a pause.
        try wait(for: start + .milliseconds(500) - world.clock.now)
    }

    deinit { world.stage.service.stop() }

    private var now: Double { (world.clock.now - start).nanoseconds.seconds }

    func take(_ step: Step) throws {
        let node = pick(Self.names)
        let target = pick([.node(node), pick(Self.selections)])
        log.append("\(now): \(step) \(step == .comeback ? .node(node) : target)")
        switch step {
        case .pause:
            let seconds = pick([3.25, 20.25, 70.25, 1000.25])
            let endsWhenHeard = pick([false, false, true])
            judge.pause(target, until: now + seconds, endsWhenHeard: endsWhenHeard)
            try ask(
                .pause(PauseRequest(Self.nodes(target), for: .seconds(seconds), endsWhenHeard: endsWhenHeard)), as: step
            )
            try pauseAlerts(of: [target, .node(node), .group("db"), .rack("7")])
        case .resume:
            judge.resume(target)
            judgeOfAlerts.resume(target)
            try ask(.resume(Self.nodes(target)), as: step)
        case .forget:
            judge.forget(target)
            judgeOfAlerts.forget(target)
            try ask(.forget(Self.nodes(target)), as: step)
        case .tune:
            let edit = try PolicyEdit(parsing: pick(["after=4s", "after=9s"]))
            try ask(.tune(TuneRequest(level: "suspect", edit: edit, scope: .everyone)), as: step)
        case .question: try ask(.explain(Self.identity(node)), as: step)
        case .comeback: try restartNode(node)
        case .reload: try reload(window: Self.selections.contains(target) ? target : nil)
        case .restart: try restartService()
        case .wait: try wait(for: .seconds(pick([1, 5, 30])))
        }
        try check()
        let resumed = try world.newEvents().notices.filter { $0.code == "resumed" }
        // Subscribers must not hear of an end while another request still covers the node.
        if step == .comeback, judge.end(of: node, at: now) != nil { #expect(resumed.isEmpty, "\(log)") }
    }

    private func check() throws {
        try world.run(for: .zero)
        for schedule in Self.schedules.prefix(windowCount) {
            let begin = (now / schedule.period).rounded(.down) * schedule.period
            if let window { judge.noteWindow(of: window, until: begin + schedule.length) }
        }
        let answer: NodesAnswer = try client.request(.nodes(from: 0, limit: 100), within: testTimeout)
        try compare(answer.nodes, with: judge) { $0.pause?.secondsLeft }

        judgeOfAlerts.racks = judge.racks
        if let windowOfAlerts {
            let begin = (now / Self.scheduleOfAlerts.period).rounded(.down) * Self.scheduleOfAlerts.period
            judgeOfAlerts.noteWindow(of: windowOfAlerts, until: begin + Self.scheduleOfAlerts.length)
        }
        try compare(answer.nodes, with: judgeOfAlerts) { $0.alertPause?.secondsLeft }
        let listed = try client.status(within: testTimeout).alertPauses ?? []
        try compare(answer.nodes, with: judgeOfAlerts) { node in
            let identity = try NodeIdentity(group: node.group ?? "", name: node.node ?? "")
            return listed.filter { $0.covers(identity, labels: node.labels) }.map(\.secondsLeft).max()
        }
    }

    private func compare(
        _ nodes: [NodesAnswer.Node], with judge: PauseJudge, secondsLeft: (NodesAnswer.Node) throws -> Double?
    ) throws {
        var found: [String: Int] = [:]
        for node in nodes {
            found["\(node.group ?? "")/\(node.node ?? "")"] = Int(((try secondsLeft(node) ?? 0) * 1000).rounded())
        }
        var expected: [String: Int] = [:]
        for node in judge.racks.keys {
            let end = judge.end(of: node, at: now) ?? now
            expected[node] = Int(((end - now) * 1000).rounded())
        }
        try #require(found == expected, "milliseconds of pause left after:\n\(log.joined(separator: "\n"))")
    }

    // MARK: Steps

    private func ask(_ request: DetectorRequest, as step: Step) throws {
        try #require(Step(request) == step)
        do {
            let _: AnyAnswer = try client.request(request, within: testTimeout)
        } catch let error as ControlError {
            try #require(error.code == .noMatch || error.code == .unknownNode, "\(error)")
        }
    }

    private func pauseAlerts(of targets: [PauseJudge.Target]) throws {
        guard randomOfAlerts.chance(0.6), let target = targets.randomElement(using: &randomOfAlerts),
            let seconds = [3.25, 70.25, 1000.25].randomElement(using: &randomOfAlerts)
        else { return }
        log.append("    and the alerts of \(target) for \(seconds) s")
        judgeOfAlerts.pause(target, until: now + seconds, endsWhenHeard: false)
        try ask(.pause(PauseRequest(Self.nodes(target), for: .seconds(seconds), isAlertsOnly: true)), as: .pause)
    }

    /// The service sleeps through most of the time, which moves no pause, and makes the test quick.
    private func wait(for time: Duration) throws {
        let awake = Duration.milliseconds(200)
        try world.clock.jump(to: world.clock.now + time - awake)
        try world.run(for: awake)
    }

    private func restartNode(_ node: String) throws {
        judge.noteReturn(of: node, inRack: pick(["7", "8"]))
        let key = NodeKey(of: try Self.identity(node))
        for sequence in 0..<3 as Range<UInt32> {
            newest[node] = Heartbeat(
                key: key, incarnation: UInt32(log.count), sequence: sequence, announcedInterval: .seconds(1))
            try sendNewest(of: node)
        }
    }

    private func sendNewest(of node: String) throws {
        guard let heartbeat = newest[node], let rack = judge.racks[node], !rack.isEmpty else { return }
        let announcement = try NodeAnnouncement(identity: Self.identity(node), labels: ["rack": rack])
        try world.send(heartbeat, of: announcement, through: connection)
    }

    private func reload(window target: PauseJudge.Target?) throws {
        let old = settings.configuration
        window = target
        settings.configuration.maintenance = []
        if case .all(let nodes)? = try target.map(Self.nodes) {
            windowCount = pick([1, 2])
            settings.configuration.maintenance = try Self.schedules.prefix(windowCount).map {
                MaintenanceWindow(
                    nodes: nodes, schedule: try CronSchedule(parsing: $0.cron), duration: .seconds($0.length))
            }
        }
        windowOfAlerts = randomOfAlerts.chance(0.5) ? target ?? .group("web") : nil
        if case .all(let nodes)? = try windowOfAlerts.map(Self.nodes) {
            let schedule = try CronSchedule(parsing: Self.scheduleOfAlerts.cron)
            let length = Duration.seconds(Self.scheduleOfAlerts.length)
            log.append("    and a window of alerts for \(nodes)")
            settings.configuration.maintenance.append(
                MaintenanceWindow(nodes: nodes, schedule: schedule, duration: length, isAlertsOnly: true))
        }
        world.stage.service.reload(settings.configuration.changes(from: old))
    }

    /// Each node repeats its newest heartbeat on the new connection.
    private func restartService() throws {
        try world.restart()
        connection = try world.connect()
        client = try ControlClient(endpoint: world.stage.control)
        judge.racks[Self.expected] = judge.racks[Self.expected] ?? ""
        for node in Self.names { try sendNewest(of: node) }
        try wait(for: .seconds(1))
    }

    private func pick<Value>(_ values: [Value]) -> Value { values[.random(in: values.indices, using: &random)] }

    private static func identity(_ name: String) throws -> NodeIdentity {
        let parts = name.split(separator: "/").map(String.init)
        return try NodeIdentity(group: parts[0], name: parts[1])
    }

    private static func nodes(_ target: PauseJudge.Target) throws -> NodeTarget {
        switch target {
        case .node(let name): .node(try identity(name))
        case .group(let name): .all(NodeSelection(groups: [name]))
        case .rack(let rack): .all(try NodeSelection(groups: [], nodes: [], labels: ["rack=\(rack)"]))
        }
    }
}
