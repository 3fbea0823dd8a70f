import PhiAccrual
import PhiHeartbeatProtocol
import PhiIncidents
import PhiTuning

/// One thing that happens to a node, or to three nodes of a group. Times are seconds since its last heartbeat.
struct Episode {
    enum Kind: CaseIterable {
        /// The same process is heard again.
        case stall
        /// The connection closes just before that, and the node connects again.
        case stallWithNewConnection
        /// The connection of its relay closes during the silence.
        case stallBehindRelay
        /// An operator has paused the node for the first seconds of its silence.
        case stallAfterPause
        /// Three nodes of the group stall together.
        case failedDomain
        /// A new process is heard.
        case silentCrash
        /// The connection closes during the silence, and a new process is heard.
        case kill
        /// A prober reports an error during the silence, and later hears the node again.
        case reportedFailure
    }
    let kind: Kind
    let group: String
    let nodes: [String]
    let length: Double
    /// When the connection closes, or the failure is reported.
    let evidenceAt: Double
    /// When the observer of the verdicts restarts; nil if it does not.
    let observerRestartsAt: Double?
}

/// Two groups that send heartbeats to the default detector, whose events go to incidents and to the log of a replay.
struct StallWorld {
    static let groups = ["api", "db"]
    static let nodesPerGroup = 6
    static let pauseLength = 3.0

    private(set) var watch = Watch([:])
    private(set) var log = SuspicionLog()
    /// When the first level last suspected each node, in seconds.
    private(set) var suspicions: [String: Double] = [:]
    private(set) var now = 0.0
    let interval: Double
    private var detector = Detector(.init(levels: Level.standard, model: .adaptive()))
    private var senders: [(name: String, next: Heartbeat)] = []

    init(interval: Double, waits: AlertWaits) {
        self.interval = interval
        watch.change { $0.waits = waits }
        log.waits = waits
        var rules = RuleTable()
        rules.all.onClose = .intervals(2)
        apply(.rules(rules, at: instant))
        for name in Self.groups.flatMap(Self.nodes) {
            let key = NodeKey(of: identity(name))
            apply(.announcement(identity(name), key, at: instant))
            senders.append(
                (name, Heartbeat(key: key, incarnation: 1, sequence: 0, announcedInterval: Int64(interval * 1e9))))
        }
        live(for: 100 * interval)
    }

    static func nodes(of group: String) -> [String] { (1...nodesPerGroup).map { "\(group)/\(group)-\($0)" } }

    private var instant: Instant { Instant(nanoseconds: Int64((now * 1e9).rounded())) }

    mutating func live(for seconds: Double) { live(for: seconds, silent: []) { _, _ in } }

    /// Ends with a heartbeat of each node that is not silent.
    /// - Parameter happening: Gets each interval before its heartbeats, in seconds since the beginning.
    private mutating func live(
        for seconds: Double, silent: [String], happening: (inout StallWorld, Range<Double>) throws -> Void
    ) rethrows {
        let start = now
        for step in 0..<Int((seconds / interval).rounded()) {
            try happening(&self, Double(step) * interval..<Double(step + 1) * interval)
            now = start + Double(step + 1) * interval
            for index in senders.indices where !silent.contains(senders[index].name) {
                senders[index].next.sequence += 1
                apply(.heartbeats([senders[index].next], at: instant))
            }
        }
        watch.run(to: instant)
    }

    /// Ends just before the heartbeat that ends the silence.
    mutating func play(_ episode: Episode) throws {
        let start = now
        let key = NodeKey(of: identity(episode.nodes[0]))
        if episode.kind == .stallAfterPause {
            apply(.pause(key, until: instant + .seconds(Self.pauseLength), reason: "", at: instant))
        }
        try live(for: episode.length - interval, silent: episode.nodes) { world, step in
            if let restart = episode.observerRestartsAt, step.contains(restart) {
                try world.watch.restart(at: world.now)
            }
            guard step.contains(episode.evidenceAt) else { return }
            world.now = start + episode.evidenceAt
            world.addEvidence(of: episode.kind, key)
        }
        if episode.kind == .stallWithNewConnection { apply(.closing(ClosedConnection(nodes: [key]), at: instant)) }
        guard episode.kind == .silentCrash || episode.kind == .kill else { return }
        for index in senders.indices where senders[index].next.key == key {
            senders[index].next.incarnation += 1
            senders[index].next.sequence = 0
        }
    }

    private mutating func addEvidence(of kind: Episode.Kind, _ key: NodeKey) {
        switch kind {
        case .kill: apply(.closing(ClosedConnection(nodes: [key]), at: instant))
        case .stallBehindRelay: apply(.closing(ClosedConnection(nodes: [key], isShared: true), at: instant))
        case .reportedFailure:
            for index in senders.indices where senders[index].next.key == key {
                senders[index].next.sequence += 1
                var report = senders[index].next
                report.report = .failed
                apply(.heartbeats([report], at: instant))
            }
        default: break
        }
    }

    private mutating func apply(_ input: DetectorInput) {
        var events: [Event] = []
        detector.advanceIdeally(before: instant, into: &events)
        detector.apply(input, into: &events)
        for event in events {
            log.apply(event, level: 0)
            switch event {
            case .transition(let change):
                watch.receive(event, of: detector.levels, at: change.at)
                if change.level == 0, change.to == .suspected {
                    suspicions[change.node.description] = change.at.nanoseconds.seconds
                }
            case .notice(let notice): watch.receive(event, of: detector.levels, at: notice.at)
            case .hold, .carrier: break
            }
        }
    }
}
