import PhiAccrual
import PhiDetectorService
import PhiEvents

/// What this detector's own events have said about a node.
struct LocalNode: Sendable {
    /// The last one of each level.
    private(set) var transitions: [OwnTransition?]
    /// As this detector has heard them. They are shown only when the cluster has them, or the detector is alone.
    private(set) var labels: [String: String] = [:]
    private var incarnation: UInt32 = 0
    private var life: UInt32?
    private(set) var isHeard = false
    /// From when on its verdict rests on more than silence. Nil if this run of the detector has had no such news.
    private(set) var newsAt: Instant?
    /// The last revision that the detector knew when it heard the node, as far as it has reported that.
    var heardAtRevision: Int64 = 0
    /// Since when a heartbeat is awaited that is newer than this revision.
    var awaited: (since: Instant, revision: Int64)?
    /// The last arrival that the detector has reported, if this start of the node can come back after a goodbye.
    private(set) var heardAt: Instant?
    /// That of the last heartbeat before its suspicion.
    private var lastSequence: UInt32?
    /// In Unix nanoseconds; nil unless the node has left.
    private var leftAt: Int64?
    /// For how many seconds the node had been overdue at its last restart.
    private(set) var overdueAtRestart: Double?
    /// While the detector suspects a node whose goodbye only others received.
    var missedGoodbye: MissedGoodbye?

    enum MissedGoodbye: Hashable, Sendable {
        /// The detector has not said yet whether it expects the node.
        case asked
        /// When the node must be back; nil if it need not.
        case due(Instant?)
    }

    init(levels: Int) { transitions = Array(repeating: nil, count: levels) }

    /// Nil while the node is being learned, and if it was forgotten before that ended.
    var opinion: Opinion? {
        let verdict = transitions[0]?.to ?? .new
        guard ![.new, .learning].contains(verdict), verdict != .forgotten || isHeard else { return nil }
        var opinion = Opinion(
            incarnation: incarnation, life: life, isHeard: isHeard,
            levels: transitions.map { .init(verdict: $0?.to ?? .new, cause: $0?.cause, policy: $0?.policy) })
        guard transitions[0]?.isJob == false else { return opinion }
        opinion.leftAt = leftAt
        if verdict == .suspected {
            opinion.timeouts = transitions.map { $0?.to == .suspected ? $0?.timeout : nil }
            opinion.sequence = lastSequence
        }
        return opinion
    }
    var isForgotten: Bool { transitions[0]?.to == .forgotten }

    /// - Parameter now: Nil if an earlier run published it.
    mutating func apply(
        _ transition: TransitionMessage, level: Int, packer: inout OwnTransition.Packer, at now: Instant?
    ) {
        if level == 0, let now {
            switch (transition.to, transition.cause.flatMap(Evidence.Cause.init)) {
            case (_, .restored): break
            case (.left, _), (.forgotten, _), (.suspected, .failureReported): newsAt = now
            // The end of the run may have gone to another detector at any time since its start.
            case (.suspected, .runTimeout):
                let start = transition.run?.started ?? transition.place.at
                newsAt =
                    now
                    - .nanoseconds(
                        max(0, transition.place.at.unixNanoseconds.subtractingSaturated(start.unixNanoseconds)))
            // The end of a split closes connections, too.
            case (.suspected, .connectionClosed): newsAt = now - SelfObservation.reconnectionTime
            case (.suspected, .timeout): newsAt = transition.timeToSeeMissedRun.map { now - $0 } ?? newsAt
            default: break
            }
        }
        if level == 0, transition.from == .new { isHeard = false }
        // Three heartbeats have two gaps.
        if transition.to == .trusted || transition.from == .trusted || transition.samples >= 2 || transition.showsRun {
            isHeard = true
        }
        transitions[level] = OwnTransition(transition, packer: &packer)
        if level == 0 { leftAt = transition.to == .left ? transition.place.at.unixNanoseconds : nil }
        follow(incarnation: transition.incarnation)
        life = transition.life
        labels = transition.labels
    }

    mutating func note(_ silence: ClusterLink.Silence) {
        guard silence.incarnation == incarnation else { return }
        if silence.isGone { lastSequence = silence.sequence }
        if !silence.isNumberedBySender { heardAt = silence.lastArrival ?? heardAt }
    }

    private mutating func follow(incarnation new: UInt32) {
        guard exchange(&incarnation, with: new) != new else { return }
        heardAt = nil
        lastSequence = nil
    }

    mutating func apply(relabelling notice: NodeNotice) { labels = notice.labels }

    /// A node that is back before its timeout stays trusted, without a transition.
    mutating func apply(restart notice: NoticeMessage) {
        guard case .restarted(let restart) = notice.meaning, let new = restart.newIncarnation else { return }
        follow(incarnation: new)
        life = restart.life
        overdueAtRestart = restart.overdueSeconds
        labels = notice.labels
    }
}
