import HeartbeatProtocol
import Incidents
import Notifications
import PhiAccrual

/// What the feed of a cluster delivers to a detector.
package enum CommonFeedItem: Sendable {
    /// An event from a time in which this detector did not run. It is for the history and the list of ended incidents.
    case past(EventMessage)
    /// etcd no longer has all events of that time.
    case incompletePast
    /// The open incidents of the other detectors. They come between the past and the state.
    case incidents([UInt8])
    case event(EventMessage)
    /// The whole state follows.
    case gap
    /// The state is complete.
    case live
}

/// A detector's place in its cluster, as far as alerts depend on it.
package struct ClusterStanding: Sendable {
    /// When the detector last took part, or else when it started.
    package var confirmedAt: Instant
    /// Why it takes no part; nil if it does, or has not tried yet.
    package var problem: String?
    package var isSender = false
    /// What the last sender has left for its successor.
    package var inheritance: [UInt8] = []
    package var missingMembers: [String] = []
    /// The nodes on which the votes have been even for long.
    package var ties: [NodeIdentity] = []

    package init(at now: Instant) { confirmedAt = now }

    /// Nil while another detector may be taking over.
    func role(of detector: String, at now: Instant) -> SendingRole? {
        // The lease lasts for 5 s. A new run may have to wait for twice as long, until its name is free.
        let silence = now - confirmedAt
        if silence > .seconds(problem == nil ? 30 : 5) { return .alone(detector: detector) }
        guard isSender else { return .standby }
        return silence < .seconds(3) ? .sender : nil
    }
}

/// Turns what a detector of a cluster learns into the inputs of its `IncidentTracker`. Pure.
struct ClusterIncidents: Sendable {
    struct Output {
        var inputs: [IncidentTracker.Input] = []
        /// For the history of the cluster.
        var events: [EventMessage] = []
    }
    /// A copy of the detector loop's plan. The loop itself announces only the pauses of the nodes that it watches.
    var pauses: PausePlan?
    private let cluster: String
    private let detector: String
    private let firstLevel: String
    private let nodes: CommonNodes
    private var verdicts: FleetVerdicts
    private var mirror: FeedMirror
    private var suspected: Set<NodeIdentity> = []
    /// The ends of the pauses that it has told the tracker of.
    private var toldPauses: [NodeIdentity: Instant] = [:]
    /// Whether the tracker has got a snapshot.
    private(set) var isTracking = false
    private var output = Output()

    init(
        cluster: String, detector: String, levels: [String], _ settings: IncidentSettings, _ nodes: CommonNodes,
        at now: Instant
    ) {
        self.cluster = cluster
        self.detector = detector
        self.nodes = nodes
        firstLevel = levels[0]
        verdicts = FleetVerdicts(levels: levels)
        mirror = FeedMirror(source: "the cluster \(cluster)", level: settings.level, at: now)
        _ = mirror.note(levels: levels)
    }

    mutating func dequeueOutput() -> Output { exchange(&output, with: Output()) }

    mutating func change(_ settings: IncidentSettings) { output.inputs += mirror.change(settings) }

    mutating func receive(_ item: CommonFeedItem, at now: Instant, time: Timestamp) {
        switch item {
        case .past(let event): if event.closedIncident != nil { output.inputs.append(.missedEvents([event])) }
        case .incompletePast: break
        case .incidents(let saved): output.inputs.append(.incidentsOfOthers(saved, time))
        // Incidents follow this detector's plan of pauses, which it also has without etcd.
        case .event(let event) where event.isAboutPause: output.events.append(event)
        // While it runs, it has such notices of its own.
        case .event(let event) where event.isForOtherHistories: break
        case .event(let event):
            if let confirmation = verdicts.receive(common: event) {
                nodes.apply(confirmation)
                output.events.append(confirmation)
            }
        case .gap: verdicts.noteGap(at: now)
        case .live: verdicts.noteLive(time: time)
        }
        passEvents(at: now, time: time)
        if case .live = item { beginTracking() }
    }

    mutating func receive(own events: [EventMessage], at now: Instant, time: Timestamp) {
        for event in events { verdicts.receive(own: event, at: now) }
        passEvents(at: now, time: time)
        let notices = events.filter { !$0.isPassedOnByCluster }
        if !notices.isEmpty { output.inputs.append(.events(notices)) }
    }

    /// Call it about once a second.
    mutating func advance(_ standing: ClusterStanding, to now: Instant, time: Timestamp) {
        let isAlone = standing.role(of: detector, at: now) == .alone(detector: detector)
        verdicts.advance(isAlone: isAlone, to: now, time: time)
        passEvents(at: now, time: time)
        if isAlone { beginTracking() }
        for node in (pauses?.isEmpty == false ? suspected : []).union(toldPauses.keys) {
            tellPause(of: node, at: now, time: time)
        }

        let consequence =
            verdicts.isCutOff
            ? "and misses most nodes, so it may be cut off itself, and reports none of them"
            : "and reports dead nodes by its own verdicts"
        let alone =
            "\(detector) takes no part in the cluster \(cluster), \(consequence): \(standing.problem ?? "it cannot catch up with etcd")"
        output.inputs.append(.blindness(.alone, isAlone ? alone : nil))
        let missing = standing.missingMembers.first.map {
            "The cluster \(cluster) lacks \(standing.missingMembers.joined(separator: ", ")): start or replace it, "
                + "or remove it with 'etcdctl del /phi/\(cluster)/members/\($0)'"
        }
        output.inputs.append(.blindness(.missingMember, missing))
        let tie = Blindness.sentence(
            undecidedOn: standing.ties, advice: "the votes are even, and 'phi explain' shows them")
        output.inputs.append(.blindness(.undecided, tie))
    }

    private mutating func beginTracking() {
        isTracking = true
        output.inputs += mirror.noteLive()
    }

    private mutating func passEvents(at now: Instant, time: Timestamp) {
        for event in verdicts.dequeueEvents() {
            nodes.apply(event)
            output.events.append(event)
            // The tracker follows the holds of this detector, which its beacons confirm.
            if event.kind != .hold { output.inputs += mirror.receive(event) }
            guard case .transition(let change) = event, change.level == firstLevel, let node = event.node else {
                continue
            }
            if change.to == .suspected { suspected.insert(node) } else { suspected.remove(node) }
            if change.to == .forgotten { toldPauses[node] = nil }
            if change.to == .suspected { tellPause(of: node, at: now, time: time) }
        }
    }

    private mutating func tellPause(of node: NodeIdentity, at now: Instant, time: Timestamp) {
        let pause = pauses?.pause(of: node, labels: nodes[NodeKey(of: node)]?.labels ?? [:], at: now)
        guard pause?.until != toldPauses[node] else { return }
        toldPauses[node] = pause?.until
        let notice = NodeNotice(pause.map { .paused($0.until - now, reason: $0.reason) } ?? .resumed, node)
        output.inputs.append(
            .events([.notice(NoticeMessage(notice, at: EventPosition(epoch: 0, sequence: 0, previous: 0, at: time)))]))
    }
}
