import PhiAccrual

@testable import PhiDetectorService

/// A detector whose nodes are persisted as the service does it, in virtual time.
struct PersistedFleet {
    struct Node {
        let identity: NodeIdentity
        var interval: Duration
        var isJob = false
        var isAlive = true
        /// Every so many heartbeats, one is lost.
        var lossPeriod = UInt32.max
        var next = Instant(nanoseconds: 0)
        var sequence: UInt32 = 0
        var key: NodeKey { NodeKey(of: identity) }
    }

    static let step = Duration.milliseconds(250)

    var nodes: [Node]
    var detector: Detector
    private(set) var now = Instant(nanoseconds: 0)
    private(set) var writes = 0
    /// The nodes that were ever suspected.
    private(set) var suspected: Set<NodeIdentity> = []
    private var schedule: LearnedStateSchedule
    private var stored: [NodeKey: PersistedNode] = [:]
    private var observedUntil: Instant?

    init(intervals: [Int]) throws {
        nodes = try intervals.enumerated().map {
            Node(identity: try NodeIdentity(group: "g\($0)", name: "n"), interval: .seconds($1))
        }
        detector = Detector(.init(levels: Level.standard, model: .adaptive(), seed: 1))
        schedule = LearnedStateSchedule(unpersisted: [], firstSlot: 0, at: now)
    }

    func timeout(of node: Int) -> Duration {
        .nanoseconds(detector.status(of: nodes[node].key, at: now)?.levels[0].timeout ?? 0)
    }

    mutating func run(for time: Duration) {
        let end = now + time
        while now < end {
            var events: [Event] = []
            for (node, heartbeat) in tick() {
                detector.announce(node, key: heartbeat.key, at: now, into: &events)
                for input in DetectorInput.separatingPings(in: [heartbeat], at: now) {
                    detector.apply(input, into: &events)
                }
            }
            detector.advance(to: now, into: &events)
            for case .transition(let change) in events {
                schedule.note(change)
                if change.to == .suspected { suspected.insert(change.node) }
            }
            guard schedule.takesTurn(at: now, nextDeadline: nil) else { continue }
            let page = schedule.nextPage(of: detector.inspector, count: nodes.count, at: now)
            for node in page.nodes { stored[node.key] = node }
            writes += page.nodes.count
            observedUntil = page.observedUntil ?? observedUntil
        }
    }

    /// The next run has the published verdicts, and what was persisted.
    mutating func kill(for downtime: Duration) {
        let before = detector
        let end = now + downtime
        while now < end { _ = tick() }
        detector = Detector(before.configuration)
        schedule = LearnedStateSchedule(unpersisted: [], firstSlot: writes % nodes.count, at: now)
        var events: [Event] = []
        for node in nodes {
            detector.restore(
                node.identity, key: node.key, bytes: stored[node.key]?.bytes,
                verdicts: before.status(of: node.key, at: now)?.levels.map(\.verdict) ?? [], incarnation: 0,
                persistedArrival: stored[node.key]?.lastArrival, observedUntil: observedUntil,
                soonest: now + SelfObservation.reconnectionTime, latest: now + .seconds(60), at: now, into: &events)
        }
    }

    private mutating func tick() -> [(NodeIdentity, Heartbeat)] {
        now = now + Self.step
        var sent: [(NodeIdentity, Heartbeat)] = []
        for (index, node) in nodes.enumerated() where node.isAlive && node.next <= now {
            var heartbeat = Heartbeat(
                key: node.key, sequence: node.sequence, announcedInterval: node.interval.nanoseconds)
            heartbeat.isPing = node.isJob
            if !(node.sequence + 1).isMultiple(of: node.lossPeriod) { sent.append((node.identity, heartbeat)) }
            nodes[index].sequence += 1
            nodes[index].next = now + node.interval
        }
        return sent
    }
}
