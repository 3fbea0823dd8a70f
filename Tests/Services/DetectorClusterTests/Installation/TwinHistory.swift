import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications
@testable import WholeServiceTests

/// One random history goes to a single detector without faults, and to three of which one has a fault at a time. The single detector
/// is the judge.
final class TwinHistory {
    private static let warmUp = 45
    private static let episode = 150

    private var random: SplitMix64
    let server: EtcdServer
    private let single: SimulatedService
    private(set) var members: [SimulatedService] = []
    /// The names of the detectors that reach no receiver.
    var mute: Set<String> = []
    private let hasListen: Bool
    private let judge: TwinJudge
    var nodes: [NodeAnnouncement]
    var sendsOnlyToFirst: Set<NodeIdentity> = []
    private var incarnations = [UInt32](repeating: 1, count: 12)
    /// One for each job, and the operator.
    private let clients = [TwinClient(), TwinClient(), TwinClient()]
    private var stopped: Set<NodeIdentity> = []
    private var failing: Set<NodeIdentity> = []
    private var backups: [[UInt8]] = []
    private var second = 0
    private var hanging: Set<NodeIdentity> = []
    /// These jobs leave out their next run.
    private var skipping: Set<NodeIdentity> = []
    private var startOfEpisode = 0

    var story: [String] { judge.story }
    var violations: [String] { judge.violations }

    /// - Parameter hasListen: False if the detectors cannot reach each other. The only fault is then an outage of etcd.
    init(seed: UInt64, hold: HoldRule? = nil, hasListen: Bool = true) throws {
        self.hasListen = hasListen
        random = SplitMix64(seed: seed)
        server = EtcdServer(minLease: .seconds(1), seed: seed)
        server.clock.advance(to: Instant(nanoseconds: 0) + .seconds(1))
        nodes = try (0..<12).map {
            try NodeAnnouncement(
                identity: NodeIdentity(group: $0 < 10 ? "web" : "jobs", name: "n\($0)"), labels: ["rack": "r\($0 / 2)"])
        }
        let judge = TwinJudge(hasListen: hasListen)
        self.judge = judge
        var configuration = try ServiceConfiguration(suspect: "timeout=4s", evict: "timeout=1h", hold: hold)
        configuration.notify = judge.single.configuration
        single = try SimulatedService(configuration.asMember("single", replicas: 1), clock: server.clock, seed: seed)
        configuration.notify = judge.cluster.configuration
        members = try (0..<3).map { index in
            let machine = SimulatedMachine(beside: server)
            if hasListen { machine.peers = { [unowned self] in members } }
            return try SimulatedService(
                configuration.asMember("d\(index)", replicas: 3), on: machine, seed: server.random.next())
        }
        for detector in all { observe(detector) }
    }

    private func observe(_ detector: SimulatedService) {
        let name = detector.name
        let side = detector === single ? judge.single : judge.cluster
        detector.machine.deliver = { [unowned self] delivery in
            guard !mute.contains(name) else { return .unavailable("no route") }
            return Outcome {
                try judge.deliver(delivery, from: name, to: side, second: second, time: Timestamp(virtual: server.now))
            }
        }
        let count = { [judge] (event: EventMessage) in
            if case .runFailed? = event.meaning { judge.failureNotices[name, default: 0] += 1 }
        }
        if detector === single { detector.machine.onEvent = count } else { detector.machine.onEventOfCluster = count }
    }

    private var all: [SimulatedService] { [single] + members.filter { $0.run != nil } }
    private var reachable: [SimulatedService] { members.filter { $0.run != nil && !$0.machine.isCutFromNodes } }
    private func draw<Choices: Collection>(_ choices: Choices) -> Choices.Element {
        choices[choices.index(choices.startIndex, offsetBy: .random(in: 0..<choices.count, using: &random))]
    }

    func run() throws {
        for _ in 0..<Self.warmUp { try step() }
        // The fifth outage of etcd in a row would count as flapping, so its alert would stay open.
        for _ in 0..<(hasListen ? 6 : 4) where violations.isEmpty { try runEpisode() }
        if let first = violations.first { judge.story += eventsInEtcd(ofNodesIn: first) }
    }

    func eventsInEtcd(ofNodesIn text: String) -> [String] {
        var lines: [String] = []
        let keys = ClusterKeys(cluster: "c")
        for version in server.data.history where version.key.hasPrefix(keys.feed.start) {
            for event in (ClusterEvent(version).map { [$0] } ?? SharedHistory.events(in: version, of: keys)).map(
                \.message)
            {
                guard let node = event.node, text.contains("\(node)") else { continue }
                lines.append("in etcd: " + String(decoding: event.json, as: UTF8.self))
            }
        }
        return lines
    }

    func wait(_ seconds: Int) throws { for _ in 0..<seconds { try step() } }
    func stop(_ index: Int) { stopped.insert(nodes[index].identity) }

    /// By a detector without state.
    func replace(_ index: Int) throws -> SimulatedService {
        members[index].loseState()
        try members[index].start()
        return members[index]
    }

    func cutPower(for seconds: Int) throws {
        for member in members { member.kill() }
        try wait(seconds)
        for member in members { try member.start() }
    }

    private func runEpisode() throws {
        let fault = hasListen ? draw(TwinFault.allCases) : .etcdAway
        var victim = draw(0..<3)
        if fault == .cutFromReceivers {
            victim = members.firstIndex { $0.isSender } ?? victim
        }
        startOfEpisode = second
        let begin = draw(0..<35)
        let end = begin + draw(1..<fault.maxSeconds)
        judge.beginEpisode(
            at: second,
            TwinAllowances.Episode(fault: fault, victim: "d\(victim)", begin: second + begin, seconds: end - begin))
        let clockError = Duration.seconds(draw([-7200, -300, 20, 300, 7200]))
        let backup = fault == .restored && !backups.isEmpty ? backups[victim] : nil
        backups = try members.map { try $0.backUp() }
        for tick in 0..<Self.episode {
            if tick == begin {
                judge.story.append("\(second): d\(victim) is \(fault) for \(end - begin) s (clock \(clockError))")
                if fault.endsProcess { endProcess(of: members[victim], by: fault) }
                if let backup { try members[victim].restore(backup) }
                give(members[victim], fault, clockError: clockError)
                if fault == .startedWithWrongClock { try members[victim].start() }
            } else if tick == end {
                if end - begin > 12, members[victim].machine.clockError == clockError {
                    judge.judgeClock(of: victim, in: all, at: second)
                }
                if fault == .emptied { judge.allowances.unknownToOne.formUnion(stopped.filter { $0.group == "web" }) }
                try members[victim].start()
                give(members[victim], nil, clockError: .zero)
            }
            if tick == 15 { try act() }
            judge.allowances.unknownToOne.formIntersection(stopped)
            try step()
        }
        judge.judgeEpisode(of: all, nodes, at: second)
        try judge.judgeAvailability(of: all, nodes, episodeLength: Self.episode)
    }

    private func endProcess(of detector: SimulatedService, by fault: TwinFault) {
        judge.allowances.tiedNodes[startOfEpisode] = Set(judge.allowances.unknownToOne.map(\.description))
        for job in clients.compactMap({ $0.job(awaiting: detector) }) {
            judge.allowances.noteLostAnswer(of: job, at: second)
        }
        guard fault.losesDisk else { return fault == .rebooted ? detector.stop() : detector.kill() }
        let shared = String(decoding: detector.cluster?.part.standing.inheritance ?? [], as: UTF8.self)
        let own = detector.run?.alerts.reconciler.saved.receivers.values.joined().map(\.incident.id) ?? []
        judge.lostIncidents.formUnion(own.filter { !shared.contains($0) })
        detector.loseState()
    }

    private func give(_ detector: SimulatedService, _ fault: TwinFault?, clockError: Duration) {
        mute = fault == .cutFromReceivers ? [detector.name] : []
        if fault == .etcdAway { server.stop() } else if !server.isUp { server.start() }
        detector.isFrozen = fault == .frozen
        detector.machine.isDiskFull = fault == .fullDisk
        detector.machine.isCutFromNodes = fault == .cutFromNodes || fault == .cutFromAll
        detector.machine.clockError = fault == .wrongClock || fault == .startedWithWrongClock ? clockError : .zero
        guard let etcd = detector.cluster?.etcd else { return }
        etcd.isCut = fault == .cutFromEtcd || fault == .cutFromAll
        etcd.isSilent = fault == .silentWatch
        etcd.changes.minDelay = .milliseconds(fault == .slow ? draw(200...2500) : 0)
    }

    // MARK: Nodes, jobs, and operators

    /// Several things happen to one node, in quick succession.
    private func act() throws {
        let troubled = nodes.indices.filter { stopped.union(failing).union(hanging).contains(nodes[$0].identity) }
        let index = draw(troubled.isEmpty || draw(0...1) == 0 ? [0, 1, 2, 10, 11] : troubled)
        for _ in 0..<draw(1...3) {
            try act(on: index)
            // A cluster shows a forgotten node until the vote is over, and so accepts a pause that a single detector refuses.
            if case .command(.forget) = clients[2].messages.last { break }
        }
        judge.story.append("\(second): stopped are \(stopped), failing \(failing), hanging \(hanging)")
    }

    private func act(on index: Int) throws {
        let node = nodes[index]
        let identity = node.identity
        let isJob = identity.group == "jobs"
        let selection = try draw([
            NodeSelection(.node(identity)), NodeSelection(groups: [], nodes: [], labels: ["rack=r\(index / 2)"]),
        ])
        func command(_ request: DetectorRequest) { clients[2].messages.append(.command(request)) }
        switch draw(0..<14) {
        case 0, 1:
            command(.pause(try PauseRequest(.all(selection), for: .seconds(3600), reason: "work")))
        case 2, 3: command(.resume(.all(selection)))
        case 4 where stopped.contains(identity): command(.forget(.node(identity)))
        case 4 where isJob:
            stopped.insert(identity)
            clients[2].messages.append(.request(Ping(.leaving, of: node)))
        case 5:
            judge.allowances.tunedEpisodes.insert(startOfEpisode)
            let policy = try draw([Policy(parsing: "timeout=\(TwinAllowances.longTimeout)s"), nil])
            command(.tune(TuneRequest(level: "suspect", policy: policy, scope: .group("web"))))
        case 6 where isJob, 7 where isJob: failing.formSymmetricDifference([identity])
        case 8 where isJob: hanging.formSymmetricDifference([identity])
        case 12 where isJob, 13 where isJob: skipping.insert(identity)
        case 6, 9:
            nodes[index] = try NodeAnnouncement(
                identity: identity, labels: draw([[:], ["rack": "r9"], ["rack": "r\(index / 2)"]]))
            incarnations[index] += draw(0...1)
            judge.story.append("\(second): \(identity) has \(nodes[index].labels) in its start \(incarnations[index])")
        default: stopped.formSymmetricDifference([identity])
        }
    }

    /// A run is so short that its end follows the answer to its start at once.
    private func run(_ job: NodeAnnouncement, through client: TwinClient) throws {
        guard skipping.remove(job.identity) == nil else {
            return judge.story.append("\(second): \(job.identity) does not run")
        }
        let id = draw([nil, "run-\(second)"])
        let end: Ping.Report = failing.contains(job.identity) ? .failed : .alive
        let reports = hanging.contains(job.identity) ? [.started] : draw([[end], [.started, end]])
        let wrap = draw([TwinClient.Message.request, TwinClient.Message.request, TwinClient.Message.broadcast])
        for report in reports {
            var ping = Ping(report, of: job, interval: 30_000_000_000, reason: "at \(second)")
            ping.options = try JobOptions(texts: ["grace": "8s"])
            ping.options.runID = id
            client.messages.append(wrap(ping))
        }
    }

    // MARK: Time

    private func step() throws {
        second += 1
        let end = server.now + .seconds(1)
        server.endLeases()
        server.written = []
        for (index, node) in nodes.enumerated() where !stopped.contains(node.identity) {
            guard node.identity.group == "web" else {
                if second % 30 == 10 { try run(node, through: clients[index % 2]) }
                continue
            }
            let heartbeat = Heartbeat(key: node.key, incarnation: incarnations[index], sequence: UInt32(second))
            for detector in [single] + members.prefix(sendsOnlyToFirst.contains(node.identity) ? 1 : 3) {
                detector.send(heartbeat, from: node)
            }
        }
        for job in nodes.suffix(2) where single.status(of: job.identity)?.levels[0].verdict == .learning {
            judge.allowances.learningTimes[startOfEpisode, default: [:]]["\(job.identity)", default: 0] += 1
        }
        while server.now < end {
            for client in clients {
                let deed = client.proceed(single: single, members: reachable, at: server.now, using: &random)
                if let deed { judge.story.append("\(second):     \(deed)") }
            }
            let isIdle = clients.allSatisfy(\.messages.isEmpty)
            server.clock.run(all, until: isIdle ? end : server.now + .milliseconds(50))
        }
    }
}
