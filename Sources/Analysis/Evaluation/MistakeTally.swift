import PhiAccrual
import PhiAlertTiming
import PhiTuning

/// The false suspicions of a replay, as `SuspicionEndings` finds them: how long they lasted, and whose they were.
package struct MistakeTally: Sendable {
    package var counts: SuspicionCounts { earlier + endings.counts }
    /// Without the gaps and the observed time, which only heartbeats show.
    private(set) var sums = MistakeSums()

    /// All suspicions, whatever they turned out to be, also those of nodes that are not judged.
    package private(set) var suspicions = SuspicionLog()
    /// From the instants of the present run to those of `suspicions`, in nanoseconds.
    var clockOffset: Int64 = 0

    /// Outages that failed checks show, and that have caused no suspicion. They are not in `counts`.
    private(set) var unnoticedOutages = 0
    private(set) var shared = SharedSilences()
    /// What the first `maxEnded` suspicions were, and how long they lasted.
    private(set) var ended: [SuspicionID: (ending: SuspicionEnding, seconds: Double)] = [:]
    private var outageList = OutageList()

    private static let maxEnded = 100_000

    private var endings: SuspicionEndings
    /// Of the runs of the detector before the present one.
    private var earlier = SuspicionCounts()
    private var nodes: [NodeIdentity: (mistakes: Int, lastStart: Instant?)] = [:]

    package init(_ endings: SuspicionEndings) { self.endings = endings }

    /// The longest outages, in order of time.
    var outages: [ReplayedOutage] {
        shared.marking(outageList.all { endings.suspicion(of: $0)?.ending ?? .outage == .outage })
    }

    /// Call it before the first event.
    mutating func countAlerts(with waits: AlertWaits) { suspicions.waits = waits }

    /// - Returns: What the suspicion was that the event ends.
    mutating func apply(_ event: Event, isJudged: Bool = true) -> SuspicionEnding? {
        suspicions.apply(event, level: endings.level, offset: clockOffset)
        if case .transition(let change) = event, change.level == endings.level, change.from == .new,
            change.to != .suspected
        {
            // A detector that has lost its state meets the node as a new one.
            suspicions.apply(.closed, of: change.node, at: change.at.nanoseconds.addingSaturated(clockOffset))
        }
        guard isJudged else { return nil }
        let result = endings.apply(event)
        guard case .transition(let change) = event, change.level == endings.level else { return nil }
        outageList.apply(change, ending: result?.ending, offset: clockOffset)
        guard let (start, ending) = result else { return nil }
        if ended.count < Self.maxEnded {
            let id = SuspicionID(node: change.node.description, start: start.nanoseconds.addingSaturated(clockOffset))
            ended[id] = (ending, change.at.nanoseconds.subtractingSaturated(start.nanoseconds).seconds)
        }
        guard ending == .mistake else { return ending }
        let before = nodes[change.node]
        nodes[change.node] = ((before?.mistakes ?? 0) + 1, start)
        sums.count += 1
        sums.duration += max(0, Int128(change.at.nanoseconds) - Int128(start.nanoseconds))
        if let last = before?.lastStart {
            sums.recurrences += 1
            sums.recurrence += Int128(start.nanoseconds) - Int128(last.nanoseconds)
        }
        return ending
    }

    /// For a silence whose cause the events do not show.
    mutating func noteOutage(of node: NodeIdentity) { endings.noteOutage(of: node) }

    /// Makes a silence with a failed check an outage, whether or not the node is suspected. Call it before the node is heard again.
    /// - Parameter end: Nil if the node is not heard again. Both instants are nanoseconds.
    mutating func noteFailedCheck(of node: NodeIdentity, lastHeard: Int64, end: Int64?) {
        guard let suspicion = endings.suspicion(of: node) else {
            unnoticedOutages += 1
            return outageList.add(ReplayedOutage(node: node.description, lastHeard: lastHeard, end: end))
        }
        endings.noteOutage(of: node)
        // The node has not come back by itself from a stall. So no alert waits longer for it, and no suggestion covers it.
        suspicions.apply(.evidence(grace: 0), of: node, at: suspicion.start.nanoseconds)
        if let end { suspicions.apply(.closed, of: node, at: end) }
    }

    /// When the node's present suspicion began, in nanoseconds.
    func startOfSuspicion(of node: NodeIdentity) -> Int64? { endings.suspicion(of: node)?.start.nanoseconds }

    /// Blames the node's present suspicion on a silence of all nodes. Call it before the suspicion ends.
    /// - Returns: Whether the suspicion no longer counts, because another one stands for that silence.
    mutating func attributeSuspicion(of node: NodeIdentity, to silence: Range<Int64>) -> Bool {
        guard let start = startOfSuspicion(of: node),
            shared.add(SuspicionID(node: node.description, start: start), to: silence)
        else { return false }
        endings.discardSuspicion(of: node)
        outageList.discardSuspicion(of: node)
        return true
    }

    mutating func noteLong(_ silence: Silence) { endings.noteLong(silence) }

    /// Goes on with another run of the detector, whose clock and levels may differ. Suspicions last across the restart.
    ///
    /// - Parameters:
    ///   - cleared: The nodes that the new run begins with, and does not suspect.
    ///   - end: Of the run before, on the clock of `suspicions`.
    mutating func beginRun(_ endings: SuspicionEndings, cleared: [NodeIdentity], after end: Int64) {
        for node in cleared {
            suspicions.apply(.closed, of: node, at: end)
            outageList.end(of: node, at: end)
        }
        self.endings.noteDowntime()
        (earlier, self.endings) = (counts, endings)
        nodes = nodes.mapValues { ($0.mistakes, nil) }
    }

    /// The nodes with the most false suspicions, in descending order, and then by name.
    package func worstNodes(limit: Int) -> [(node: String, mistakes: Int)] {
        let all = nodes.map { (node: $0.key.description, mistakes: $0.value.mistakes) }
        return Array(all.sorted { ($1.mistakes, $0.node) < ($0.mistakes, $1.node) }.prefix(limit))
    }
}

extension Event {
    /// Nil for a hold, and while the node has no name.
    var concernedNode: NodeIdentity? {
        switch self {
        case .transition(let change): change.node
        case .notice(let notice): notice.node
        case .hold, .carrier: nil
        }
    }
}
