import HeartbeatProtocol
import PhiAccrual

/// One run of the real detector in virtual time, with the labels and the last verdicts that its service would keep.
final class DetectorRun {
    /// What its state folder has.
    struct State {
        var nodes: [PersistedNode] = []
        var verdicts: [NodeIdentity: [TransitionMessage?]] = [:]
        var pauses: [NodeIdentity: Pause] = [:]
        var labels: [NodeIdentity: [String: String]] = [:]
    }
    static let joinWithin = Duration.seconds(60)

    private(set) var detector: Detector<AdaptiveModel>
    /// The last transition of each node at each level.
    private(set) var published: [NodeIdentity: [TransitionMessage?]]
    /// The groups whose suspicions are held; nil stands for all groups.
    private(set) var holds: Set<String?> = []
    private var labels: [NodeIdentity: [String: String]]
    private var events: [Event] = []
    private var notices: [NoticeMessage] = []

    init(_ configuration: Detector<AdaptiveModel>.Configuration, state: State, at now: Instant) {
        detector = Detector(configuration)
        published = state.verdicts
        labels = state.labels
        let learned = Dictionary(uniqueKeysWithValues: state.nodes.map { ($0.identity, $0) })
        for (node, transitions) in state.verdicts.sorted(by: { $0.key.description < $1.key.description }) {
            let key = NodeKey(of: node)
            detector.restore(
                node, key: key, bytes: learned[node]?.bytes, verdicts: transitions.map { $0?.to },
                incarnation: transitions.compactMap(\.self).first?.incarnation ?? 0,
                persistedArrival: learned[node]?.lastArrival,
                soonest: now + SelfObservation.reconnectionTime, latest: now + Self.joinWithin,
                timeouts: transitions.map { $0?.threshold.seconds.map { Int64($0 * 1e9) } }, at: now, into: &events)
            if let pause = state.pauses[node] { detector.restore(pause, of: key) }
        }
    }

    /// - Parameter isLearned: False if it is killed before it has stored what it learned.
    func state(isLearned: Bool, at now: Instant) -> State {
        State(
            nodes: isLearned ? detector.inspector.persistedNodes(from: 0, limit: .max, at: now).page : [],
            verdicts: published,
            pauses: pauses(at: now), labels: labels)
    }

    func pauses(at now: Instant) -> [NodeIdentity: Pause] {
        let paused = detector.inspector.identities.compactMap { key, node in
            detector.status(of: key, at: now)?.pause.map { (node, $0) }
        }
        return Dictionary(uniqueKeysWithValues: paused)
    }

    var labelsOfSuspects: [NodeIdentity: [String: String]] {
        labels.filter { published[$0.key]?[0]?.to == .suspected }
    }

    func apply(_ input: DetectorInput) { detector.apply(input, into: &events) }

    func receive(_ heartbeat: Heartbeat, of node: NodeIdentity, labels: [String: String] = [:], at now: Instant) {
        if !detector.knows(heartbeat.key) {
            guard !heartbeat.isLeaving else { return }
            apply(.announcement(node, heartbeat.key, at: now))
        }
        let former = self.labels.updateValue(labels, forKey: node)
        apply(.heartbeats([heartbeat], at: now))
        guard former != nil, former != labels,
            detector.status(of: heartbeat.key, at: now)?.levels[0].verdict == .suspected
        else { return }
        addNotice(.relabelled, about: node, at: now)
    }

    /// A ping of a job.
    /// - Parameter report: Nil for a start.
    func receive(
        _ report: Heartbeat.Report?, _ details: PingDetails, of node: NodeIdentity, labels: [String: String],
        at now: Instant
    ) {
        let key = NodeKey(of: node)
        if !detector.knows(key) { apply(.announcement(node, key, at: now)) }
        self.labels[node] = labels
        guard let report else { return apply(.runStart(details, of: key, at: now)) }
        if report == .failed, detector.status(of: key, at: now)?.levels[0].verdict == .suspected {
            addNotice(.runFailed(reason: details.reason), about: node, at: now)
        }
        var ping = Heartbeat(key: key, sequence: 0)
        ping.isPing = true
        ping.report = report
        apply(.pingDetails(details, of: key, at: now))
        apply(.heartbeats([ping], at: now))
    }

    /// As `phi forget`.
    func forget(_ node: NodeIdentity, at now: Instant) {
        guard detector.knows(NodeKey(of: node)) else { return addNotice(.forgotten, about: node, at: now) }
        apply(.forgetting(NodeKey(of: node), at: now))
    }

    private func addNotice(_ change: NodeNotice.Change, about node: NodeIdentity, at now: Instant) {
        notices.append(NoticeMessage(NodeNotice(change, node, labels: labels[node] ?? [:]), at: .init(virtual: now)))
    }

    /// What it has published since the last call.
    func dequeueMessages(at now: Instant) -> [EventMessage] {
        let messages = exchange(&events, with: []).map { event in
            var message = EventMessage(event, levels: detector.levels) { _, _ in EventPosition(virtual: now) }
            let node = message.node
            message.labels = node.flatMap { labels[$0] } ?? [:]
            if case .transition(var change) = message, change.to == .suspected, change.isJob, let node,
                let failure = detector.status(of: NodeKey(of: node), at: now)?.job?.failure
            {
                change.quote(failure: failure)
                message = .transition(change)
            }
            note(message, about: node)
            return message
        }
        return messages + exchange(&notices, with: []).map(EventMessage.notice)
    }

    private func note(_ message: EventMessage, about node: NodeIdentity?) {
        switch (message, node) {
        case (.transition(let change), let node?):
            published[node, default: [nil, nil]][change.level == "suspect" ? 0 : 1] = change
            if change.to == .forgotten { published[node] = nil }
        case (.notice(let notice), let node?) where notice.code == Notice.Code.restarted.rawValue:
            let incarnation = UInt32(notice.numbers["new_incarnation"] ?? 0)
            for level in 0..<2 { published[node]?[level]?.incarnation = incarnation }
        case (.notice(let notice), _) where notice.kind == .hold:
            if notice.code == HoldChange.Phase.begins.rawValue {
                holds.insert(notice.group)
            } else {
                holds.remove(notice.group)
            }
        default: break
        }
    }
}

extension Timestamp {
    /// The wall clock of all simulated parts.
    init(virtual now: Instant) { self.init(unixNanoseconds: 1_800_000_000_000_000_000 + now.nanoseconds) }
}

extension EventPosition {
    fileprivate init(virtual now: Instant) {
        self.init(epoch: 0, sequence: 0, previous: 0, at: Timestamp(virtual: now))
    }
}
