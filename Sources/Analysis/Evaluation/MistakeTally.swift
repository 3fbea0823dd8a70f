import PhiAccrual

/// The false suspicions of a replay, as `SuspicionEndings` finds them: how long they lasted, and whose they were.
package struct MistakeTally: Sendable {
    package var counts: SuspicionCounts { earlier + endings.counts }
    /// Without the gaps and the observed time, which only heartbeats show.
    private(set) var sums = MistakeSums()

    private var endings: SuspicionEndings
    /// Of the runs of the detector before the present one.
    private var earlier = SuspicionCounts()
    private var nodes: [NodeIdentity: (mistakes: Int, lastStart: Instant?)] = [:]

    package init(_ endings: SuspicionEndings) { self.endings = endings }

    /// - Returns: What the suspicion was that the event ends.
    mutating func apply(_ event: Event) -> SuspicionEnding? {
        guard let (start, ending) = endings.apply(event) else { return nil }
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

    /// Goes on with another run of the detector, whose clock and levels may differ.
    mutating func beginRun(_ endings: SuspicionEndings) {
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
        case .hold: nil
        }
    }
}
