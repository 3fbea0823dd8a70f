import PhiAccrual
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
    private let single: WholeDetector
    private let hold: HoldRule?
    var members: [WholeDetector?] = []
    private let hasListen: Bool
    private let judge: TwinJudge
    var nodes: [NodeAnnouncement]
    var sendsOnlyToFirst: Set<NodeIdentity> = []
    private var incarnations = [UInt32](repeating: 1, count: 12)
    /// One for each job, and the operator.
    private let clients = [TwinClient(), TwinClient(), TwinClient()]
    private var stopped: Set<NodeIdentity> = []
    private var failing: Set<NodeIdentity> = []
    private var backups: [WholeDetector.Folder] = []
    private var second = 0
    private var hanging: Set<NodeIdentity> = []
    /// These jobs leave out their next run.
    private var skipping: Set<NodeIdentity> = []
    private var startOfEpisode = 0
    /// Forwarded pings, whose senders have no answer yet.
    private var inFlight: [(ping: PendingPing, until: Instant)] = []

    var story: [String] { judge.story }
    var violations: [String] { judge.violations }

    /// - Parameter hasListen: False if the detectors cannot reach each other. The only fault is then an outage of etcd.
    init(seed: UInt64, hold: HoldRule? = nil, hasListen: Bool = true) throws {
        self.hasListen = hasListen
        self.hold = hold
        random = SplitMix64(seed: seed)
        server = EtcdServer(minLease: .seconds(1), seed: seed)
        nodes = try (0..<12).map {
            try NodeAnnouncement(
                identity: NodeIdentity(group: $0 < 10 ? "web" : "jobs", name: "n\($0)"), labels: ["rack": "r\($0 / 2)"])
        }
        let judge = TwinJudge(hasListen: hasListen)
        self.judge = judge
        single = try WholeDetector(
            "single", replicas: nil, folder: .init(), receivers: judge.single.configuration, server: server,
            hold: hold)
        members = try (0..<3).map { try start($0, in: .init()) }
    }

    private func start(_ index: Int, in folder: WholeDetector.Folder, clockError: Duration = .zero) throws
        -> WholeDetector
    {
        try WholeDetector(
            "d\(index)", replicas: 3, folder: folder, receivers: judge.cluster.configuration, server: server,
            hold: hold, clockError: clockError, hasListen: hasListen)
    }

    private var all: [WholeDetector] { [single] + members.compactMap(\.self) }
    private var reachable: [WholeDetector] { all.dropFirst().filter { $0.member?.isCutFromNodes == false } }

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

    func replace(_ index: Int) throws -> WholeDetector {
        let new = try start(index, in: .init())
        members[index] = new
        return new
    }

    func cutPower(for seconds: Int) throws {
        let folders = members.compactMap { $0?.kill() }
        members = members.map { _ in nil }
        try wait(seconds)
        members = try folders.enumerated().map { try start($0, in: $1) }
    }

    private func runEpisode() throws {
        let fault = hasListen ? draw(TwinFault.allCases) : .etcdAway
        var victim = draw(0..<3)
        if fault == .cutFromReceivers {
            victim = members.firstIndex { $0?.member?.part.standing.isSender == true } ?? victim
        }
        startOfEpisode = second
        let begin = draw(0..<35)
        let end = begin + draw(1..<fault.maxSeconds)
        judge.beginEpisode(
            at: second,
            TwinAllowances.Episode(fault: fault, victim: "d\(victim)", begin: second + begin, seconds: end - begin))
        let clockError = Duration.seconds(draw([-7200, -300, 20, 300, 7200]))
        var folder = fault == .restored && !backups.isEmpty ? backups[victim] : WholeDetector.Folder()
        backups = members.compactMap { $0?.backup }
        for tick in 0..<Self.episode {
            if tick == begin {
                judge.story.append("\(second): d\(victim) is \(fault) for \(end - begin) s (clock \(clockError))")
                if fault.endsProcess { folder = endProcess(of: victim, by: fault) ?? folder }
                if fault == .startedWithWrongClock {
                    members[victim] = try start(victim, in: folder, clockError: clockError)
                }
                give(members[victim], fault, clockError: clockError)
            } else if tick == end {
                if end - begin > 12, members[victim]?.member?.clockError == clockError {
                    judge.judgeClock(of: victim, in: all, at: second)
                }
                if fault == .emptied { judge.allowances.unknownToOne.formUnion(stopped.filter { $0.group == "web" }) }
                members[victim] = try members[victim] ?? start(victim, in: folder)
                give(members[victim], nil, clockError: .zero)
            }
            if tick == 15 { try act() }
            judge.allowances.unknownToOne.formIntersection(stopped)
            try step()
        }
        judge.judgeEpisode(of: all, nodes, at: second)
        try judge.judgeAvailability(of: all, nodes, episodeLength: Self.episode)
    }

    /// - Returns: The state folder, if that outlasts the fault.
    private func endProcess(of victim: Int, by fault: TwinFault) -> WholeDetector.Folder? {
        let detector = members[victim]
        judge.allowances.tiedNodes[startOfEpisode] = Set(judge.allowances.unknownToOne.map(\.description))
        for job in clients.compactMap({ $0.job(awaiting: detector) }) {
            judge.allowances.noteLostAnswer(of: job, at: second)
        }
        if fault == .rebooted { detector?.member?.stop() }
        if fault.losesDisk { noteLossOfDisk(of: victim) }
        members[victim] = nil
        return fault.losesDisk ? nil : detector?.kill()
    }

    private func noteLossOfDisk(of victim: Int) {
        guard let detector = members[victim], let inheritance = detector.member?.part.standing.inheritance else {
            return
        }
        let shared = String(decoding: inheritance, as: UTF8.self)
        let own = detector.kill().ledgers.receivers.values.joined().map(\.incident.id)
        judge.lostIncidents.formUnion(own.filter { !shared.contains($0) })
    }

    private func give(_ detector: WholeDetector?, _ fault: TwinFault?, clockError: Duration) {
        detector?.reachesReceivers = fault != .cutFromReceivers
        detector?.isDiskFull = fault == .fullDisk
        if fault == .etcdAway { server.stop() } else if !server.isUp { server.start() }
        guard let member = detector?.member else { return }
        if fault == .frozen { member.freeze() } else { member.wake() }
        member.etcd.isCut = fault == .cutFromEtcd || fault == .cutFromAll
        member.etcd.isSilent = fault == .silentWatch
        member.etcd.changes.minDelay = .milliseconds(fault == .slow ? draw(200...2500) : 0)
        member.isCutFromNodes = fault == .cutFromNodes || fault == .cutFromAll
        member.clockError = fault == .wrongClock || fault == .startedWithWrongClock ? clockError : .zero
    }

    // MARK: Nodes, jobs, and operators

    /// Several things happen to one node, in quick succession.
    private func act() throws {
        let troubled = nodes.indices.filter { stopped.union(failing).union(hanging).contains(nodes[$0].identity) }
        let index = draw(troubled.isEmpty || draw(0...1) == 0 ? [0, 1, 2, 10, 11] : troubled)
        for _ in 0..<draw(1...3) {
            try act(on: index)
            // A cluster shows a forgotten node until the vote is over, and so accepts a pause that a single detector refuses.
            if case .command(let text, _) = clients[2].messages.last, text.hasPrefix("forget") { break }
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
        func command(_ text: String, _ action: BulkChange.Action, _ selection: NodeSelection) {
            clients[2].messages.append(
                .command("\(text) \(selection)") { $0.change(action, selection, sink: ReplySink { _ in }, at: $1) })
        }
        switch draw(0..<14) {
        case 0, 1:
            let request = try PauseRequest(.all(selection), for: .seconds(3600), endsWhenHeard: false, reason: "work")
            command("pause", .pause(request, until: server.now + request.duration), selection)
        case 2, 3: command("resume", .resume, selection)
        case 4 where stopped.contains(identity): command("forget", .forget, NodeSelection(.node(identity)))
        case 4 where isJob:
            stopped.insert(identity)
            clients[2].messages.append(.request(Ping(.leaving, of: node)))
        case 5:
            judge.allowances.tunedEpisodes.insert(startOfEpisode)
            let policy = try draw([Policy(parsing: "timeout=\(TwinAllowances.longTimeout)s"), nil])
            let change = PolicyChange(level: "suspect", scope: .group("web"), policy: policy)
            clients[2].messages.append(
                .command("tune \(policy?.description ?? "nothing")") { run, now in
                    _ = run.fleet.tune([change], repeating: true, at: now)
                    run.fleet.sharing?.note(change.sharedChange)
                })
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
        server.now = Instant(nanoseconds: 0) + .seconds(second)
        let end = server.now + .milliseconds(950)
        server.endLeases()
        server.written = []
        for (index, node) in nodes.enumerated() where !stopped.contains(node.identity) {
            guard node.identity.group == "web" else {
                if second % 30 == 10 { try run(node, through: clients[index % 2]) }
                continue
            }
            let heartbeat = Heartbeat(key: node.key, incarnation: incarnations[index], sequence: UInt32(second))
            single.run.receive(heartbeat, of: node.identity, labels: node.labels, at: server.now)
            for detector in members.prefix(sendsOnlyToFirst.contains(node.identity) ? 1 : 3) {
                detector?.member?.receive(heartbeat, of: node.identity, labels: node.labels, at: server.now)
            }
        }
        for detector in all where !detector.isFrozen { detector.run.fleet.advance(to: server.now) }
        for job in nodes.suffix(2)
        where single.run.detector.status(of: job.key, at: server.now)?.levels[0].verdict == .learning {
            judge.allowances.learningTimes[startOfEpisode, default: [:]]["\(job.identity)", default: 0] += 1
        }
        while turn(), server.now < end { server.now = server.now + .milliseconds(50) }
        server.now = end
        for detector in all where !detector.isFrozen {
            try detector.send { try judge.deliver($0, from: detector, second: second, time: Timestamp(virtual: end)) }
        }
    }

    /// - Returns: Whether there is more to do.
    private func turn() -> Bool {
        for client in clients where !client.messages.isEmpty {
            if let text = client.proceed(single: single, members: reachable, at: server.now, using: &random) {
                judge.story.append("\(second):     \(text)")
            }
        }
        inFlight.removeAll { $0.until <= server.now }
        for case let sender? in members {
            if let member = sender.member, !sender.isFrozen { connect(sender, member) }
        }
        return members.map { $0?.member?.turn() }.contains(true) || clients.contains { !$0.messages.isEmpty }
    }

    /// Pings and questions go to the `listen` of the other detectors.
    private func connect(_ sender: WholeDetector, _ member: ClusteredDetector) {
        let peers = hasListen && !member.isCutFromNodes ? reachable.filter { $0 !== sender } : []
        for pending in exchange(&sender.forwardedPings, with: []) where !peers.isEmpty {
            for peer in peers { peer.member?.receive(pending.ping) }
            inFlight.append((pending, server.now + PingForwarder.timeToArrive))
        }
        for answer in exchange(&sender.undeliveredAnswers, with: []) {
            if inFlight.contains(where: { $0.ping.ticket == answer.ticket }) {
                sender.undeliveredAnswers.append(answer)
            } else {
                member.senders.answer(answer.ticket, with: answer.outcome)
            }
        }
        guard exchange(&sender.asksPeers, with: false) else { return }
        if peers.contains(where: { !$0.isFrozen && $0.member?.part.status.works(for: sender.name) == true }) {
            member.notePeerWorks()
        }
    }
}
