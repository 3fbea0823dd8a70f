import PhiAccrual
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

    private(set) var outages = OutageList()

    private var endings: SuspicionEndings
    /// Of the runs of the detector before the present one.
    private var earlier = SuspicionCounts()
    private var nodes: [NodeIdentity: (mistakes: Int, lastStart: Instant?)] = [:]

    package init(_ endings: SuspicionEndings) { self.endings = endings }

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
        let ended = endings.apply(event)
        if case .transition(let change) = event, change.level == endings.level {
            outages.apply(change, ending: ended?.ending, offset: clockOffset)
        }
        guard let (start, ending) = ended else { return nil }
        guard ending == .mistake, case .transition(let change) = event else { return ending }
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

    mutating func noteLong(_ silence: Silence) { endings.noteLong(silence) }

    /// Goes on with another run of the detector, whose clock and levels may differ. Suspicions last across the restart.
    ///
    /// - Parameters:
    ///   - cleared: The nodes that the new run begins with, and does not suspect.
    ///   - end: Of the run before, on the clock of `suspicions`.
    mutating func beginRun(_ endings: SuspicionEndings, cleared: [NodeIdentity], after end: Int64) {
        for node in cleared {
            suspicions.apply(.closed, of: node, at: end)
            outages.end(of: node, at: end)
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
