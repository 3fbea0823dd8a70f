import PhiAccrual
import PhiIncidents
import PhiRequests

/// A subscriber's copy of the verdicts in a feed: that of a detector, a quorum, or a cluster. It turns the feed into the inputs of an
/// `IncidentTracker`. Pure.
///
/// The tracker needs complete snapshots. A feed delivers its state as single events, and its levels are learned separately.
package struct FeedMirror: Sendable {
    package typealias Input = IncidentTracker.Input

    /// For so long after the start, a source that is not read yet is no trouble. A quorum waits 5 s for a missing detector.
    package static let timeToConnect = Duration.seconds(8)

    /// What is read, such as an address. It is the subject of the blind incident.
    private let source: String
    /// The state of a quorum has the time of its vote, and so does not show which nodes are new.
    private let isQuorum: Bool
    private let connectsBy: Instant
    /// The setting `incidents.level`.
    private var wantedLevel: String?
    /// Nil until the source has named them.
    private var levels: [String]?
    /// By level.
    private var verdicts: [String: [NodeIdentity: NodeVerdict]] = [:]
    /// The notices of forgotten nodes and of runs that came with the state.
    private var amendments: [EventMessage] = []
    /// What detectors have answered before the state was complete. Only the state says which nodes they still watch.
    private var presentLabels: [NodeIdentity: [String: String]] = [:]
    private var pauses: Input?
    private var droppedNodes: Input?
    /// Nil until the source has said anything about them.
    private var silentCarriers: Set<Carrier>?
    /// Whether a notice about a carrier has come since the detectors' last answer. Their next answer may be older than that notice.
    private var hasNewsOfCarriers = false
    /// False while the feed delivers its state.
    private var isLive = false
    /// Whether the tracker has a snapshot, and gets each event.
    private var isTracking = false
    private var trouble: String?
    /// For each node, the number of levels at which a quorum has been undecided for long.
    private var undecided: [NodeIdentity: Int] = [:]

    package init(source: String, isQuorum: Bool = false, level: String?, at now: Instant) {
        self.source = source
        self.isQuorum = isQuorum
        wantedLevel = level
        connectsBy = now + Self.timeToConnect
    }

    /// Why a node that fails now would open no incident; nil if it would.
    package var blindness: String? {
        if let trouble { return trouble }
        if let levels, let wantedLevel, !levels.contains(wantedLevel) {
            return "\(source) has no level \(wantedLevel), only \(levels.joined(separator: ", ")): set incidents.level"
        }
        if isTracking { return nil }
        return isLive ? "\(source) does not name its levels: set incidents.level" : "no verdicts from \(source)"
    }

    /// Call it about once a second.
    package func checkSource(at now: Instant) -> [Input] {
        let blindness = blindness
        guard blindness == nil || now >= connectsBy else { return [] }
        let advice = "each detector must hear all nodes, so shards cannot vote"
        let tie = blindness == nil ? HealthIssue.sentence(undecidedOn: Array(undecided.keys), advice: advice) : nil
        return [.health(.source, about: source, blindness), .health(.undecided, tie)]
    }

    package mutating func receive(_ message: EventMessage) -> [Input] {
        switch message {
        case .transition(let transition):
            guard var verdict = NodeVerdict(transition) else { break }
            if isQuorum, !isTracking { verdict.isFirstTrust = false }
            verdicts[transition.level, default: [:]][verdict.node] = transition.to == .forgotten ? nil : verdict
        case .notice(let notice) where notice.meaning == .relabelled:
            guard let node = message.node else { break }
            setLabels(notice.labels, of: node)
            if !isTracking { presentLabels[node] = notice.labels }
        case .notice(let notice) where notice.meaning == .forgotten:
            // A cluster may keep its suspicion for a while after an operator has forgotten the node.
            guard let node = message.node else { break }
            for index in verdicts.values.indices where verdicts.values[index][node]?.verdict == .suspected {
                verdicts.values[index][node] = nil
            }
        case .notice(let notice) where notice.meaning == .undecided || notice.meaning == .decided:
            guard let node = message.node else { break }
            let count = undecided[node, default: 0] + (notice.meaning == .undecided ? 1 : -1)
            undecided[node] = count > 0 ? count : nil
        case .notice(let notice):
            guard let carrier = notice.carrierID else { break }
            hasNewsOfCarriers = true
            let others = (silentCarriers ?? []).subtracting([carrier])
            silentCarriers = notice.meaning == .carrierSilent ? others.union([carrier]) : others
        }
        if !isTracking, message.isNeededBesideState, amendments.count < IncidentTracker.maxDroppedNodes {
            amendments.append(message)
        }
        return isTracking ? [.events([message])] : []
    }

    private mutating func setLabels(_ labels: [String: String], of node: NodeIdentity) {
        for index in verdicts.values.indices { verdicts.values[index][node]?.labels = labels }
    }

    /// The state of a feed has the labels that a node had at its last transition. A failing node may have announced others since.
    ///
    /// - Parameter labels: The present labels of the suspected nodes.
    package mutating func note(labels: [NodeIdentity: [String: String]]) -> [Input] {
        presentLabels = labels
        return isTracking ? [dequeuePresentLabels()] : []
    }

    private mutating func dequeuePresentLabels() -> Input {
        for (node, labels) in presentLabels { setLabels(labels, of: node) }
        return .labels(exchange(&presentLabels, with: [:]))
    }

    /// - Parameter time: The present time.
    package mutating func note(pauses all: [NodeIdentity: Incident.Pause], at time: Timestamp) -> [Input] {
        pauses = .pauses(all, time)
        return isTracking ? dequeueAnswers() : []
    }

    /// - Parameter time: The present time.
    package mutating func note(dropped nodes: [DroppedNode], at time: Timestamp) -> [Input] {
        droppedNodes = .droppedNodes(nodes, time)
        return isTracking ? dequeueAnswers() : []
    }

    /// What the detectors have answered. It corrects the notices, which a late subscriber has missed, and a quorum does not pass on.
    package mutating func note(silentCarriers all: [Carrier]) -> [Input] {
        if exchange(&hasNewsOfCarriers, with: false) { return [] }
        silentCarriers = Set(all)
        return isTracking ? [.silentCarriers(all)] : []
    }

    private mutating func dequeueAnswers() -> [Input] { [pauses.take(), droppedNodes.take()].compactMap(\.self) }

    /// Events were lost. The whole state follows.
    package mutating func noteGap() {
        verdicts = [:]
        silentCarriers = nil
        isLive = false
        isTracking = false
    }

    /// The feed has delivered its state, or has caught up.
    package mutating func noteLive() -> [Input] {
        isLive = true
        return track()
    }

    /// - Parameter levels: In the order of the detectors.
    package mutating func note(levels: [String]) -> [Input] {
        guard levels != self.levels, !levels.isEmpty else { return [] }
        self.levels = levels
        isTracking = false
        return track()
    }

    /// - Parameter trouble: Why the source cannot judge, or cannot be read; nil if all is well.
    package mutating func note(trouble: String?) { self.trouble = trouble }

    package mutating func change(_ settings: IncidentSettings) -> [Input] {
        if settings.level != wantedLevel { isTracking = false }
        wantedLevel = settings.level
        return [.settings(settings)] + track()
    }

    /// Gives the tracker its snapshot, once the state and the level are known.
    private mutating func track() -> [Input] {
        guard !isTracking, isLive, let firstLevel = levels?.first ?? wantedLevel,
            levels?.contains(wantedLevel ?? firstLevel) ?? true
        else { return [] }
        isTracking = true
        let labels = dequeuePresentLabels()
        let snapshot = VerdictSnapshot(firstLevel: firstLevel) { [verdicts] in AnySequence((verdicts[$0] ?? [:]).values)
        }
        let carriers = silentCarriers.map { [Input.silentCarriers($0.sorted())] } ?? []
        let missed = Input.missedEvents(exchange(&amendments, with: []))
        return [.snapshot(snapshot), labels] + carriers + dequeueAnswers() + [missed]
    }
}

extension EventMessage {
    /// Whether an incident tracker needs it in addition to its first snapshot.
    package var isNeededBesideState: Bool {
        switch self {
        case .transition(let transition): transition.to == .forgotten
        case .notice: amendsVerdicts && meaning != .relabelled
        }
    }
}
