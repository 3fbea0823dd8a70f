import PhiAccrual

/// Dates the events that the history lacks: the first heartbeats of nodes, and what is older than the history.
///
/// The next transition of a node has the sequence of the missing one, which lies between two events that are kept. Within that
/// time, a node is taken to be first heard when it started. Times are Unix nanoseconds.
struct MissingEvents: Sendable {
    private struct Gap {
        /// The sequence after the missing ones.
        var end: UInt64
        var time: ClosedRange<Int64>
    }
    /// Of the present epoch.
    private var gaps: [Gap] = []
    /// The earliest known incarnation of nodes that restarted before their first known transition.
    private var firstIncarnations: [NodeIdentity: UInt32] = [:]
    private(set) var last: (epoch: UInt64, sequence: UInt64, at: Int64)?

    mutating func note(epoch: UInt64, sequence: UInt64, at time: Int64) {
        defer { last = (epoch, sequence, time) }
        guard let last, last.epoch == epoch else { return gaps = [Gap(end: sequence, time: time...time)] }
        guard sequence > last.sequence &+ 1 else { return }
        gaps.append(Gap(end: sequence, time: min(last.at, time)...time))
    }

    mutating func noteRestart(of node: NodeIdentity, from incarnation: UInt32) {
        if !gaps.isEmpty, firstIncarnations[node] == nil { firstIncarnations[node] = incarnation }
    }

    /// When the transition before this one happened, about; nil if that is not missing.
    func time(before transition: AvailabilityEvent.Transition) -> Int64? {
        let index = gaps.partitioningIndex(where: { $0.end > transition.previous })
        guard index < gaps.count else { return nil }
        let start = Int64(firstIncarnations[transition.node] ?? transition.incarnation) * 1_000_000_000
        return min(max(start, gaps[index].time.lowerBound), gaps[index].time.upperBound)
    }

    /// No further event refers to a missing one.
    mutating func removeAll() { (gaps, firstIncarnations) = ([], [:]) }
}
