import PhiAccrual
import PhiEvents
import PhiIncidents

@testable import PhiClient
@testable import PhiDetectorCluster
@testable import PhiNotifications
@testable import WholeServiceTests

/// The parts of Phi between the nodes and the receivers, in virtual time. Each part can be stopped and started again.
final class Installation {
    enum Layout: CaseIterable {
        case detector, shards, quorum, cluster

        /// Whether a subscriber sends the alerts, instead of each detector.
        var hasSubscriber: Bool { self == .quorum || self == .cluster }
        var detectorCount: Int { [.detector: 1, .shards: 2][self] ?? 3 }
    }
    let layout: Layout
    let server = EtcdServer(minLease: .seconds(2))
    /// One for each detector, or the subscriber.
    let senders: [AlertSender]
    private let configuration: Detector.Configuration
    /// Nil while a detector is stopped.
    private(set) var runs: [DetectorRun?]
    private var members: [ClusteredDetector?]
    private var folders: [ClusteredDetector.State]
    private var tally: QuorumTally?
    /// The revision of etcd up to which the subscriber has read; nil while it is stopped.
    private var revision: Int64?

    static let retention = 150
    static let levels = ["suspect", "evict"]
    static let timeoutIntervals = ["suspect": AlertJudge.firstTimeoutIntervals, "evict": 6]

    init(
        _ layout: Layout, holds: Bool, settings: IncidentSettings, receivers: [Receiver],
        configure: (inout Detector.Configuration) -> Void = { _ in }
    ) throws {
        let levels = try Self.levels.map {
            try Level(name: $0, policy: Policy(parsing: "timeout=\(Self.timeoutIntervals[$0] ?? 0).2x"))
        }
        var configuration = Detector.Configuration(
            levels: levels, model: .adaptive(), retention: Int64(Self.retention) * 1_000_000_000, seed: 1)
        configuration.rules.all.hold = holds ? HoldRule() : nil
        configuration.wallOffset = Timestamp(virtual: Instant(nanoseconds: 0)).unixNanoseconds
        configure(&configuration)
        self.configuration = configuration
        self.layout = layout
        runs = Array(repeating: nil, count: layout.detectorCount)
        members = Array(repeating: nil, count: layout.detectorCount)
        folders = Array(repeating: .init(), count: layout.detectorCount)
        senders = (0..<(layout == .shards ? 2 : 1)).map {
            AlertSender(scope: "sender-\($0)", settings, receivers)
        }
        for index in runs.indices { try startDetector(index) }
        if layout.hasSubscriber { try startSubscriber() }
    }

    var now: Instant { server.now }
    var isComplete: Bool { !runs.contains { $0 == nil } && senders.allSatisfy(\.isRunning) && server.isUp }
    /// Whether enough detectors run to hear a node.
    func hears(_ key: NodeKey) -> Bool { detectors(of: key).count { runs[$0] != nil } > detectors(of: key).count / 2 }

    /// Whether any detector runs that would hear a node.
    func reaches(_ key: NodeKey) -> Bool { detectors(of: key).contains { runs[$0] != nil } }

    func detectors(of key: NodeKey) -> [Int] {
        layout == .shards ? [Int(key.firstByte) % 2] : Array(runs.indices)
    }

    // MARK: Parts

    func stopDetector(_ index: Int, keepingState: Bool) {
        guard let run = runs[index] else { return }
        let state = members[index]?.state(isLearned: true, at: now) ?? .init(run: run.state(isLearned: true, at: now))
        folders[index] = keepingState ? state : .init()
        runs[index] = nil
        members[index] = nil
        if !layout.hasSubscriber { senders[index].stop(at: now) }
        if !keepingState { tally?.receive(.gap(after: 0, epoch: 0), from: index) }
    }

    func startDetector(_ index: Int) throws {
        guard runs[index] == nil else { return }
        if layout == .cluster {
            members[index] = try ClusteredDetector(
                "d\(index)", replicas: 2, state: folders[index], server: server, configuration: configuration)
        }
        let run = members[index]?.run ?? DetectorRun(configuration, state: folders[index].run, at: now)
        runs[index] = run
        guard !layout.hasSubscriber else { return passState(of: index) }
        try senders[index].start(beside: run, at: now)
    }

    /// A backup has no event log.
    func backUp() -> [DetectorRun.State] {
        runs.compactMap { run in
            guard var state = run?.state(isLearned: true, at: now) else { return nil }
            state.verdicts = state.verdicts.mapValues { _ in [nil, nil] }
            return state
        }
    }

    /// Restores all detectors. The incidents and the alerts stay, as they do in a state directory.
    func restore(_ backup: [DetectorRun.State]) throws {
        for index in runs.indices { stopDetector(index, keepingState: false) }
        folders = backup.map { .init(run: $0) }
        for index in runs.indices { try startDetector(index) }
    }

    func stopSubscriber() {
        senders[0].stop(at: now)
        tally = nil
        revision = nil
    }

    func startSubscriber() throws {
        guard !senders[0].isRunning else { return }
        try senders[0].start(beside: nil, isQuorum: layout == .quorum, at: now)
        guard layout == .quorum else { return }
        senders[0].note(labels: runs.compactMap(\.self).first?.labelsOfSuspects ?? [:], at: now)
        let addresses = try runs.indices.map { try VantagePoint(events: .init("tcp://detector-\($0):7711")) }
        var quorum = try Quorum(of: addresses)
        quorum.forgetsLostNodes = true
        tally = try QuorumTally(quorum, at: now, civil: Timestamp(virtual: now))
        for index in runs.indices { passState(of: index) }
    }

    private func passState(of index: Int) {
        for transition in runs[index]?.lastTransitions ?? [] {
            tally?.receive(.event(.transition(transition), json: []), from: index)
        }
    }

    // MARK: Nodes and operators

    func receive(_ heartbeat: Heartbeat, from node: TrueFleet.Node) {
        for index in detectors(of: node.key) {
            if let member = members[index] {
                member.receive(heartbeat, of: node.identity, labels: node.labels, at: now)
            } else {
                runs[index]?.receive(heartbeat, of: node.identity, labels: node.labels, at: now)
            }
        }
    }

    func receive(_ ping: Ping) {
        for index in detectors(of: ping.node.key) {
            if let member = members[index] { member.receive(ping) } else { runs[index]?.receive(ping, at: now) }
        }
    }

    func tune(_ policy: Policy, level: Int, group: String) {
        for case let run? in runs {
            var policies = run.detector.policies
            policies.set(policy, level: level, from: PhiAccrual.Origin(.tune, for: .group(group)))
            run.apply(.policies(policies, at: now))
        }
    }

    func pause(_ node: TrueFleet.Node, for seconds: Int) {
        for run in runs { run?.apply(.pause(node.key, until: now + .seconds(seconds), reason: "", at: now)) }
    }

    func forget(_ node: TrueFleet.Node) {
        for index in detectors(of: node.key) { runs[index]?.forget(node.identity, at: now) }
    }

    func isTrustedByCluster(_ node: TrueFleet.Node) -> Bool {
        let record = server.data.keys[ClusterLife.keys.node(node.identity)]?.value
        return record.flatMap { try? WireJSON.decode(NodeRecord.self, from: $0) }?.verdicts.contains(.trusted) == true
    }

    // MARK: Time

    /// Lets a long time pass in which nothing changes. The detectors need no heartbeats for it.
    func skip(_ time: Duration) {
        for run in runs { run?.apply(.ignoredSilence(from: now, to: now + time)) }
        server.now = now + time
    }

    func deliver(to models: [ModelReceiver], second: Int) throws {
        for sender in senders {
            try sender.send(at: now) { delivery, time in
                let model = models.first { $0.receiver.target == delivery.receiver.target }
                return try model?.receive(delivery, second: second, time: time) ?? .gone
            }
        }
    }

    /// Lets a second pass, and gives each sender the verdicts of that second.
    func passSecond() throws {
        let end = now + .seconds(1)
        for run in runs { run?.apply(.advance(to: now)) }
        switch layout {
        case .detector, .shards:
            for (run, sender) in zip(runs, senders) { sender.receive(run?.dequeueMessages(at: now) ?? [], at: now) }
        case .quorum: try countVotes()
        case .cluster:
            server.endLeases()
            repeat {
                server.now = now + .milliseconds(25)
            } while members.count(where: { $0?.turn() == true }) > 0 && now < end
            server.written = []
            readCluster()
        }
        server.now = end
    }

    private func countVotes() throws {
        try tally?.advance(to: now, civil: Timestamp(virtual: now))
        for (index, run) in runs.enumerated() {
            guard let run else { continue }
            for message in run.dequeueMessages(at: now) { tally?.receive(.event(message, json: []), from: index) }
            var beacon = Beacon(
                epoch: 1, sequence: 1,
                levels: Dictionary(uniqueKeysWithValues: Self.levels.map { ($0, .init(sequence: 0, counts: [:])) }))
            beacon.listening = .yes
            beacon.holds = run.holds.map { $0 ?? "all" }
            try tally?.receive(beacon, from: index)
        }
        for element in tally?.dequeueElements() ?? [] {
            switch element {
            case .event(let event): senders[0].receive([event.message], at: now)
            case .live: senders[0].noteLive(at: now)
            }
        }
        guard now.nanoseconds / 1_000_000_000 % 3 == 0 else { return }
        let running = runs.compactMap(\.self)
        if !running.isEmpty { senders[0].noteAnswers(of: running, at: now) }
    }

    private func readCluster() {
        guard senders[0].isRunning, server.isUp else { return }
        let known = revision
        let versions =
            known.map { known in Array(server.data.history.reversed().prefix { $0.revision > known }) }
            ?? Array(server.data.keys.values)
        let events = versions.filter { $0.key.hasPrefix(ClusterLife.keys.feed.start) }.compactMap(ClusterEvent.init)
        let messages = events.filter { known != nil || $0.isState(withAmendments: true) }.map(\.message)
        senders[0].receive(messages.sorted { $0.place.sequence < $1.place.sequence }, at: now)
        if known == nil { senders[0].noteLive(at: now) }
        revision = server.data.revision
    }
}
