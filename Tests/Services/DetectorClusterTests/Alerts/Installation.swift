import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiRequests

@testable import PhiClient
@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications
@testable import WholeServiceTests

/// The parts of Phi between the nodes and the receivers, in virtual time. Each part can be stopped and started again.
final class Installation {
    enum Layout {
        case detector, shards, quorum, cluster, clusterWithSubscriber

        init(seed: UInt64) { self = [.detector, .shards, .quorum, .clusterWithSubscriber][Int(seed % 4)] }

        /// Whether a subscriber sends the alerts, instead of the detectors.
        var hasSubscriber: Bool { self == .quorum || self == .clusterWithSubscriber }
        var isCluster: Bool { self == .cluster || self == .clusterWithSubscriber }
        var detectorCount: Int { [.detector: 1, .shards: 2][self] ?? 3 }
    }

    let layout: Layout
    let server = EtcdServer(minLease: .seconds(2))
    private(set) var detectors: [SimulatedService] = []
    /// What the senders of alerts have received and concluded, for the message of a failure.
    private(set) var events: [(at: Instant, event: EventMessage)] = []
    private(set) var notices: [(at: Instant, change: IncidentChange)] = []
    private let subscriber: SimulatedSubscriber?
    private var tally: QuorumTally?
    /// The revision of etcd up to which the subscriber has read; nil while it is stopped.
    private var revision: Int64?
    private var models: [ModelReceiver] = []
    private var second = 0

    static let levels = ["suspect", "evict"]
    static let timeoutIntervals = ["suspect": AlertJudge.firstTimeoutIntervals, "evict": 6]

    init(
        _ layout: Layout, holds: Bool, settings: IncidentSettings, receivers: [Receiver],
        configure: (inout ServiceConfiguration) -> Void = { _ in }
    ) throws {
        let policies = Self.levels.map { "timeout=\(Self.timeoutIntervals[$0] ?? 0).2x" }
        var configuration = try ServiceConfiguration(
            suspect: policies[0], evict: policies[1], hold: holds ? HoldRule() : nil)
        configuration.stated.retention = .seconds(150)
        if !layout.hasSubscriber {
            configuration.incidents = settings
            configuration.notify = receivers
        }
        configure(&configuration)
        self.layout = layout
        subscriber =
            try layout.hasSubscriber
            ? SimulatedSubscriber(settings, receivers, isQuorum: layout == .quorum, clock: server.clock, seed: 1) : nil
        subscriber?.deliver = { [unowned self] in deliver($0) }
        subscriber?.onIncident = { [unowned self] in notices.append((now, $0)) }
        for index in 0..<layout.detectorCount {
            if layout == .shards { configuration.shard = try Shard(parsing: "\(index + 1)/2") }
            detectors.append(
                try SimulatedService(
                    configuration.asMember("d\(index)", replicas: 2), on: machine(index), seed: UInt64(index)))
        }
        try startSubscriber()
    }

    private func machine(_ index: Int) -> SimulatedMachine {
        let machine = layout.isCluster ? SimulatedMachine(beside: server) : SimulatedMachine(clock: server.clock)
        if layout == .quorum {
            machine.onEvent = { [unowned self] in tally?.receive(.event($0, json: []), from: index) }
            machine.onBeacon = { [unowned self] in try? tally?.receive($0, from: index) }
        } else if !layout.hasSubscriber {
            machine.onEvent = { [unowned self] in events.append((now, $0)) }
            machine.onIncident = { [unowned self] in notices.append((now, $0)) }
            machine.deliver = { [unowned self] in deliver($0) }
        }
        return machine
    }

    var now: Instant { server.now }
    var isComplete: Bool { detectors.allSatisfy { $0.run != nil } && subscriber?.isRunning != false && server.isUp }

    /// Whether enough detectors run to hear a node.
    func hears(_ key: NodeKey) -> Bool { detectors(of: key).count { $0.run != nil } > detectors(of: key).count / 2 }

    /// Whether any detector runs that would hear a node.
    func reaches(_ key: NodeKey) -> Bool { detectors(of: key).contains { $0.run != nil } }

    private func detectors(of key: NodeKey) -> [SimulatedService] {
        detectors.filter { $0.configuration.shard.contains(key) }
    }

    // MARK: Parts

    func stopDetector(_ index: Int, keepingState: Bool) {
        guard detectors[index].run != nil else { return }
        guard !keepingState else { return detectors[index].stop() }
        detectors[index].loseState()
        tally?.receive(.gap(after: 0, epoch: 0), from: index)
    }

    func startDetector(_ index: Int) throws {
        guard detectors[index].run == nil else { return }
        try detectors[index].start()
        passState(of: index)
    }

    func backUp() throws -> [[UInt8]] { try detectors.map { try $0.backUp() } }

    /// Restores all detectors into the state folders that they have.
    func restore(_ backups: [[UInt8]]) throws {
        for (index, backup) in backups.enumerated() {
            detectors[index].stop()
            try detectors[index].restore(backup)
            tally?.receive(.gap(after: 0, epoch: 0), from: index)
        }
        for index in detectors.indices { try startDetector(index) }
    }

    func reload(_ settings: IncidentSettings, _ receivers: [Receiver]) {
        if let subscriber { return subscriber.reload(settings, receivers) }
        for detector in detectors {
            detector.reload { configuration in
                configuration.incidents = settings
                configuration.notify = receivers
            }
        }
    }

    func stopSubscriber() {
        subscriber?.stop()
        tally = nil
        revision = nil
    }

    func startSubscriber() throws {
        guard let subscriber, !subscriber.isRunning else { return }
        try subscriber.start()
        subscriber.tell { $0.note(levels: Self.levels) }
        guard layout == .quorum else { return }
        if let first = detectors.first(where: { $0.run != nil }) {
            let suspects = first.ownVerdicts.filter { $0.to == .suspected }.compactMap {
                EventMessage.transition($0).node
            }
            let labels = Dictionary(suspects.map { ($0, first.ownLabels(of: $0)) }) { first, _ in first }
            subscriber.tell { $0.note(labels: labels) }
        }
        let addresses = try detectors.indices.map { try VantagePoint(events: .init("tcp://detector-\($0):7711")) }
        var quorum = try Quorum(of: addresses)
        quorum.forgetsLostNodes = true
        tally = try QuorumTally(quorum, at: now, civil: Timestamp(virtual: now))
        for index in detectors.indices { passState(of: index) }
    }

    private func passState(of index: Int) {
        guard tally != nil else { return }
        for change in detectors[index].ownVerdicts {
            tally?.receive(.event(.transition(change), json: []), from: index)
        }
    }

    // MARK: Nodes and operators

    func receive(_ heartbeat: Heartbeat, from node: TrueFleet.Node) {
        guard let announcement = node.announcement else { return }
        guard !heartbeat.isPing else { return receive(Ping(heartbeat, of: announcement, reason: nil)) }
        for detector in detectors { detector.send(heartbeat, from: announcement) }
    }

    func receive(_ ping: Ping) { for detector in detectors { detector.broadcast(ping) } }

    /// A cluster passes a command on. Other detectors must each get it.
    private func command(_ request: DetectorRequest, about key: NodeKey? = nil) {
        let addressees =
            layout.isCluster ? Array(detectors.filter(\.takesPart).prefix(1)) : key.map(detectors) ?? detectors
        for detector in addressees { detector.ask(.detector(request)) }
    }

    func tune(_ policy: Policy, level: Int, group: String) {
        command(.tune(TuneRequest(level: Self.levels[level], policy: policy, scope: .group(group))))
    }

    func pause(_ node: TrueFleet.Node, for seconds: Int) throws {
        command(.pause(try PauseRequest(node.identity, for: .seconds(seconds))), about: node.key)
    }

    func forget(_ node: TrueFleet.Node) { command(.forget(.node(node.identity)), about: node.key) }

    func isTrustedByCluster(_ node: TrueFleet.Node) -> Bool {
        let record = server.data.keys[EtcdServer.keys.node(node.identity)]?.value
        return record.flatMap { try? WireJSON.decode(NodeRecord.self, from: $0) }?.verdicts.contains(.trusted) == true
    }

    // MARK: Time

    /// Lets a long time pass in which all machines sleep.
    func skip(_ time: Duration) { server.clock.advance(to: now + time) }

    /// - Parameter second: The time by which the receivers go.
    func pass(second: Int, deliveringTo models: [ModelReceiver]) throws {
        self.second = second
        self.models = models
        server.endLeases()
        server.written = []
        let processes: [any SimulatedProcess] = detectors + (subscriber.map { [$0] } ?? [])
        for _ in 0..<2 {
            server.clock.run(processes, until: now + .milliseconds(500))
            if layout == .quorum { try countVotes() }
            if layout == .clusterWithSubscriber { readCluster() }
        }
        if layout == .quorum, second.isMultiple(of: 3) { askForPauses() }
    }

    private func deliver(_ delivery: Delivery) -> Outcome {
        let model = models.first { $0.receiver.target == delivery.receiver.target }
        return Outcome { try model?.receive(delivery, second: second, time: Timestamp(virtual: now)) ?? .gone }
    }

    // MARK: What the subscriber reads

    private func tellSubscriber(_ message: EventMessage) {
        events.append((now, message))
        subscriber?.tell { $0.receive(message) }
    }

    private func countVotes() throws {
        try tally?.advance(to: now, civil: Timestamp(virtual: now))
        for element in tally?.dequeueElements() ?? [] {
            switch element {
            case .event(let event): tellSubscriber(event.message)
            case .live: subscriber?.tell { $0.noteLive() }
            }
        }
    }

    private func askForPauses() {
        let running = detectors.compactMap(\.run)
        guard !running.isEmpty else { return }
        var all: [NodeIdentity: Incident.Pause] = [:]
        for run in running {
            for (key, node) in run.detection.fleet.detector.inspector.identities {
                guard let pause = run.detection.fleet.detector.pause(of: key) else { continue }
                let shown = Incident.Pause(until: Timestamp(virtual: pause.until), reason: pause.reason)
                all[node] = all[node].map { Incident.Pause.later($0, shown) } ?? shown
            }
        }
        subscriber?.tell { $0.note(pauses: all, at: Timestamp(virtual: now)) }
    }

    private func readCluster() {
        guard subscriber?.isRunning == true, server.isUp else { return }
        let known = revision
        let versions =
            known.map { known in Array(server.data.history.reversed().prefix { $0.revision > known }) }
            ?? Array(server.data.keys.values)
        let events = versions.filter { $0.key.hasPrefix(EtcdServer.keys.feed.start) }.compactMap(ClusterEvent.init)
        let messages = events.filter { known != nil || $0.isState(withAmendments: true) }.map(\.message)
        messages.sorted { $0.place.sequence < $1.place.sequence }.forEach(tellSubscriber)
        if known == nil { subscriber?.tell { $0.noteLive() } }
        revision = server.data.revision
    }
}
