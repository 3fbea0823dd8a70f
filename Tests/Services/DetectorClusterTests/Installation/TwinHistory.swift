import PhiAccrual
import PhiHeartbeatProtocol

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications

/// One random history goes to a single detector without faults, and to three of which one has a fault at a time. The single detector
/// is the judge.
final class TwinHistory {
    private enum Fault: CaseIterable {
        case killed, emptied, restored, cutFromEtcd, cutFromNodes, cutFromAll, slow, silentWatch, cutFromReceivers,
            wrongClock, startedWithWrongClock

        /// Seconds by which a page of the cluster may be later. A sender gets 10 s to deliver, and a watch two attempts of 4 s.
        var maxDelay: Int { [.cutFromReceivers, .silentWatch].contains(self) ? 17 : 10 }
    }
    private struct Side {
        let receivers = [ModelReceiver(.pagerduty), ModelReceiver(.webhook)]
        /// In this episode, when each node was paged.
        var pages: [String: [Int]] = [:]
        var briefPages: Set<String> = []
    }
    private static let warmUp = 45
    private static let episode = 150

    private var random: SplitMix64
    let server: EtcdServer
    private let single: WholeDetector
    private let hold: HoldRule?
    var members: [WholeDetector?] = []
    private var sides: [Side]
    var nodes: [NodeAnnouncement]
    var sendsOnlyToFirst: Set<NodeIdentity> = []
    private var incarnations = [UInt32](repeating: 1, count: 12)
    /// One for each job, and the operator.
    private let clients = [TwinClient(), TwinClient(), TwinClient()]
    private var stopped: Set<NodeIdentity> = []
    private var failing: Set<NodeIdentity> = []
    private var backups: [WholeDetector.Folder] = []
    private var second = 0
    /// Each answer that a client has lost makes it send a ping twice.
    private var hasLostAnswers = false
    private var hanging: Set<NodeIdentity> = []
    private var allowances = TwinAllowances()
    private var startOfEpisode = 0
    /// The ids of the incidents that a detector has reported alone, and has then lost with its disk. A chat gets no end for them.
    private var lostIncidents: Set<String> = []
    /// Forwarded pings, whose senders have no answer yet.
    private var inFlight: [(ping: PendingPing, until: Instant)] = []
    private(set) var story: [String] = []
    private(set) var violations: [String] = []

    init(seed: UInt64, hold: HoldRule? = nil) throws {
        self.hold = hold
        random = SplitMix64(seed: seed)
        server = EtcdServer(minLease: .seconds(1), seed: seed)
        nodes = try (0..<12).map {
            try NodeAnnouncement(
                identity: NodeIdentity(group: $0 < 10 ? "web" : "jobs", name: "n\($0)"), labels: ["rack": "r\($0 / 2)"])
        }
        let sides = [Side(), Side()]
        self.sides = sides
        single = try WholeDetector(
            "single", replicas: nil, folder: .init(), receivers: sides[0].receivers.map(\.receiver), server: server,
            hold: hold)
        members = try (0..<3).map { try start($0, in: .init()) }
    }

    private func start(_ index: Int, in folder: WholeDetector.Folder, clockError: Duration = .zero) throws
        -> WholeDetector
    {
        try WholeDetector(
            "d\(index)", replicas: 3, folder: folder, receivers: sides[1].receivers.map(\.receiver), server: server,
            hold: hold, clockError: clockError)
    }

    private var all: [WholeDetector] { [single] + members.compactMap(\.self) }
    private var reachable: [WholeDetector] { all.dropFirst().filter { $0.member?.isCutFromNodes == false } }

    private func draw<Choices: Collection>(_ choices: Choices) -> Choices.Element {
        choices[choices.index(choices.startIndex, offsetBy: .random(in: 0..<choices.count, using: &random))]
    }

    func run() throws {
        for _ in 0..<Self.warmUp { try step() }
        for _ in 0..<6 where violations.isEmpty { try runEpisode() }
        if let first = violations.first { story += eventsInEtcd(ofNodesIn: first) }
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
        let fault = draw(Fault.allCases)
        var victim = draw(0..<3)
        if fault == .cutFromReceivers {
            victim = members.firstIndex { $0?.member?.part.standing.isSender == true } ?? victim
        }
        startOfEpisode = second
        let begin = draw(0..<35)
        let end = begin + draw(1..<(fault.maxDelay > 10 ? 90 : 35))
        if fault == .cutFromEtcd || fault == .silentWatch {
            allowances.withoutEtcd[second] = ("d\(victim)", end - begin)
        }
        let clockError = Duration.seconds(draw([-7200, -300, 20, 300, 7200]))
        var folder = fault == .restored && !backups.isEmpty ? backups[victim] : WholeDetector.Folder()
        backups = members.compactMap { $0?.backup }
        for tick in 0..<Self.episode {
            if tick == begin {
                story.append("\(second): d\(victim) is \(fault) for \(end - begin) s (clock \(clockError))")
                if fault == .killed || fault == .startedWithWrongClock { folder = members[victim]?.kill() ?? folder }
                if fault == .emptied || fault == .restored { noteLossOfDisk(of: victim) }
                if [.killed, .emptied, .restored, .startedWithWrongClock].contains(fault) {
                    allowances.tiedNodes[startOfEpisode] = Set(allowances.unknownToOne.map(\.description))
                    members[victim] = nil
                    if clients.contains(where: { !$0.messages.isEmpty }) { hasLostAnswers = true }
                }
                if fault == .startedWithWrongClock {
                    members[victim] = try start(victim, in: folder, clockError: clockError)
                }
                give(members[victim], fault, clockError: clockError)
            } else if tick == end {
                if end - begin > 12, members[victim]?.member?.clockError == clockError { judgeClock(of: victim) }
                if fault == .emptied { allowances.unknownToOne.formUnion(stopped.filter { $0.group == "web" }) }
                members[victim] = try members[victim] ?? start(victim, in: folder)
                give(members[victim], nil, clockError: .zero)
            }
            if tick == 15 { try act() }
            allowances.unknownToOne.formIntersection(stopped)
            try step()
        }
        judge(maxDelay: fault.maxDelay)
        try judgeAvailability()
    }

    private func noteLossOfDisk(of victim: Int) {
        guard let detector = members[victim], let inheritance = detector.member?.part.standing.inheritance else {
            return
        }
        let shared = String(decoding: inheritance, as: UTF8.self)
        let own = detector.kill().ledgers.receivers.values.joined().map(\.incident.id)
        lostIncidents.formUnion(own.filter { !shared.contains($0) })
    }

    private func give(_ detector: WholeDetector?, _ fault: Fault?, clockError: Duration) {
        detector?.reachesReceivers = fault != .cutFromReceivers
        guard let member = detector?.member else { return }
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
        story.append("\(second): stopped are \(stopped), failing \(failing), hanging \(hanging)")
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
        switch draw(0..<12) {
        case 0, 1:
            let request = try PauseRequest(.all(selection), for: .seconds(3600), endsWhenHeard: false, reason: "work")
            command("pause", .pause(request, until: server.now + request.duration), selection)
        case 2, 3: command("resume", .resume, selection)
        case 4 where stopped.contains(identity): command("forget", .forget, NodeSelection(.node(identity)))
        case 4 where isJob:
            stopped.insert(identity)
            clients[2].messages.append(.request(Ping(.leaving, of: node)))
        case 5:
            allowances.tunedEpisodes.insert(startOfEpisode)
            let policy = try draw([Policy(parsing: "timeout=\(TwinAllowances.longTimeout)s"), nil])
            let change: SharedChange =
                policy.map { .put(.tuning(level: "suspect", .group("web"), $0)) }
                ?? .remove(.tuning(level: "suspect", .group("web")))
            clients[2].messages.append(
                .command("tune \(policy?.description ?? "nothing")") { run, now in
                    var adoption = Adoption(at: now)
                    adoption.apply(.adopt([change]), to: &run.fleet) { _, _ in .accepted }
                    run.fleet.sharing?.note(change)
                })
        case 6 where isJob, 7 where isJob: failing.formSymmetricDifference([identity])
        case 8 where isJob: hanging.formSymmetricDifference([identity])
        case 6, 9:
            nodes[index] = try NodeAnnouncement(
                identity: identity, labels: draw([[:], ["rack": "r9"], ["rack": "r\(index / 2)"]]))
            incarnations[index] += draw(0...1)
            story.append("\(second): \(identity) has \(nodes[index].labels) in its start \(incarnations[index])")
        default: stopped.formSymmetricDifference([identity])
        }
    }

    /// A run is so short that its end follows the answer to its start at once.
    private func run(_ job: NodeAnnouncement, through client: TwinClient) throws {
        let end: Ping.Report = failing.contains(job.identity) ? .failed : .alive
        let reports = hanging.contains(job.identity) ? [.started] : draw([[end], [.started, end]])
        let wrap = draw([TwinClient.Message.request, TwinClient.Message.request, TwinClient.Message.broadcast])
        for report in reports {
            var ping = Ping(report, of: job, interval: 30_000_000_000, reason: "at \(second)")
            ping.options = try JobOptions(texts: ["grace": "8s"])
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
        for detector in all { detector.run.fleet.advance(to: server.now) }
        for job in nodes.suffix(2)
        where single.run.detector.status(of: job.key, at: server.now)?.levels[0].verdict == .learning {
            allowances.learningTimes[startOfEpisode, default: [:]]["\(job.identity)", default: 0] += 1
        }
        while turn(), server.now < end { server.now = server.now + .milliseconds(50) }
        server.now = end
        for detector in all { try detector.send { try deliver($0, from: detector) } }
    }

    /// - Returns: Whether there is more to do.
    private func turn() -> Bool {
        for client in clients where !client.messages.isEmpty {
            if let text = client.proceed(single: single, members: reachable, at: server.now, using: &random) {
                story.append("\(second):     \(text)")
            }
        }
        inFlight.removeAll { $0.until <= server.now }
        for case let sender? in members {
            for pending in exchange(&sender.forwardedPings, with: []) where sender.member?.isCutFromNodes == false {
                for other in members where other !== sender { other?.member?.receive(pending.ping) }
                inFlight.append((pending, server.now + PingForwarder.timeToArrive))
            }
        }
        return members.map { $0?.member?.turn() }.contains(true) || clients.contains { !$0.messages.isEmpty }
    }

    private func deliver(_ delivery: Delivery, from detector: WholeDetector) throws -> Outcome {
        let side = detector === single ? 0 : 1
        let isLog = delivery.receiver.kind == .webhook
        for message in delivery.messages where isLog {
            story.append(
                "\(second):   \(detector.name) sends \(message.phase) \(message.incident.id.suffix(4)): \(message.incident.summary.prefix(70))"
            )
            // An alert that is silenced after a second may be over before the cluster has had to send it.
            for node in message.incident.nodes where side == 0 && message.phase == .silenced {
                if sides[0].pages[node] == [second - 1] { sides[0].briefPages.insert(node) }
            }
            for node in message.incident.nodes where message.phase == .firing {
                guard message.step == .opened || !sides[side].receivers[1].covers(node) else { continue }
                // A pause may end before the cluster's sender has heard of it. Its alert has then stayed open.
                if side == 0, message.isReopened, sides[1].receivers[1].covers(node) { continue }
                sides[side].pages[node, default: []].append(second)
            }
        }
        return try sides[side].receivers[isLog ? 1 : 0].receive(
            delivery, second: second, time: Timestamp(virtual: server.now))
    }

    /// Compares all episodes so far, because a new detector must know the past too.
    private func judgeAvailability() throws {
        for start in stride(from: Self.warmUp, to: second, by: Self.episode) {
            let from = Instant(nanoseconds: 0) + .seconds(start)
            let figures = try all.map { try $0.availability(from: from, for: .seconds(Self.episode)) }
            for (member, found) in zip(all, figures).dropFirst() {
                for node in nodes.map(\.identity.description) {
                    let tolerance = allowances.secondsOfHistory(of: node, at: member.name, inEpisode: start)
                    let times = [found[node], figures[0][node]].map { each in
                        [each?.trusted, each?.suspected, each?.paused, each?.unknown].map { Int($0 ?? 0) }
                    }
                    guard zip(times[0], times[1]).contains(where: { abs($0 - $1) > tolerance }) else { continue }
                    violations.append(
                        "at \(second) s, \(member.name) has for \(node) from \(start) s: \(times[0]) instead of \(times[1])"
                    )
                }
            }
        }
    }

    private func judgeClock(of victim: Int) {
        for member in all.dropFirst()
        where !member.problems.contains(where: { $0.text.hasPrefix("the clock of d\(victim)") }) {
            violations.append("at \(second) s, \(member.name) does not name the clock")
        }
    }

    private func judge(maxDelay: Int) {
        func expect<Value: Equatable>(_ found: Value, _ wanted: Value, _ what: String) {
            if found != wanted { violations.append("at \(second) s, \(what): \(found) instead of \(wanted)") }
        }
        for (wanted, found) in zip(sides[0].receivers, sides[1].receivers) {
            expect(
                Set(found.alerts.filter { !lostIncidents.contains($0.key) }.values.flatMap(\.nodes)),
                Set(wanted.alerts.values.flatMap(\.nodes)),
                "alerts at \(found.receiver.kind)")
            expect(found.alerts.values.count { $0.kind == .blind }, 0, "alerts about the cluster")
        }
        for member in all.dropFirst() {
            expect(
                member.states.filter { $1 != .trusted }, single.states.filter { $1 != .trusted },
                "states at \(member.name)")
            expect(member.states.count, single.states.count, "nodes at \(member.name)")
            expect(member.nodesInIncidents, single.nodesInIncidents, "incidents at \(member.name)")
            expect(member.headline, single.headline, "headline at \(member.name)")
            expect(member.exitStatus, single.exitStatus, "exit status at \(member.name)")
            for node in nodes where !hasLostAnswers {
                expect(member.details(of: node), single.details(of: node), "\(node.identity) at \(member.name)")
            }
        }
        let notices = all.map { exchange(&$0.failureNotices, with: 0) }
        expect(notices.dropFirst().sorted()[1], notices[0], "notices of failed runs")
        let (wanted, found) = (exchange(&sides[0].pages, with: [:]), exchange(&sides[1].pages, with: [:]))
        let brief = exchange(&sides[0].briefPages, with: [])
        for (node, times) in wanted {
            guard let due = times.dropFirst(brief.contains(node) ? 1 : 0).first else { continue }
            let latest = due + maxDelay + allowances.timeToBreakTie(on: node, inEpisode: startOfEpisode)
            expect(found[node]?.first ?? .max <= latest, true, "\(node) is paged in time")
        }
        for (node, times) in found {
            expect(times.count <= (wanted[node]?.count ?? 0) + 1, true, "at most one repeated page for \(node)")
            expect(wanted[node] != nil || single.states[node] != .trusted, true, "no page for the healthy \(node)")
        }
    }
}
