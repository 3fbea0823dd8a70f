/// The histogram of one family, all states pooled: the node's own heartbeats and those borrowed from its group.
struct PooledHistogram: ~Copyable {
    let family: Family
    /// Number of heartbeats in each bucket, including borrowed ones. Heartbeats beyond the last edge are excluded: a
    /// single outage would shape the tail.
    private(set) var counts = BucketRow(repeating: 0)
    /// Number of heartbeats beyond the last edge, and in total; both include borrowed ones.
    private(set) var beyond: Float = 0
    private(set) var known: Float = 0
    /// The node's own heartbeats beyond the last edge.
    private(set) var ownBeyond: Float = 0
    /// Number of heartbeats in each of the family's states: the node's own, and those of the rest of its group.
    private(set) var totals = InlineArray<6, (own: Float, others: Float)>(repeating: (0, 0))
    /// Weight of each of the other nodes' heartbeats: 0 ... 1.
    private(set) var lent: Float = 0
    /// Share of heartbeats later than each edge, over all that the node and its group saw. All data together shows best
    /// how the tail falls.
    private(set) var shares = BucketRow(repeating: 0)

    /// Number of all heartbeats that the node and its group saw, and the last bucket with one; 0 without one.
    private(set) var seen: Float = 0
    private(set) var longest = 0

    /// A group lends nothing unless it has more heartbeats than this.
    static let minGroup: Float = 30

    /// Weight of each of `others` heartbeats, of which at most `lendable` are borrowed.
    static func lent(of others: Float, upTo lendable: Float) -> Float {
        others > minGroup ? min(1, lendable / others) : 0
    }

    /// - Parameters:
    ///   - own: The node's heartbeats in each bucket of all families.
    ///   - others: Those of the other nodes in its group.
    ///   - lendable: Maximum number of these that the node borrows.
    init(_ family: Family, _ own: Span<Float>, _ others: Span<Float>, upTo lendable: Float) {
        self.family = family
        let last = family.edgeCount
        var (pooled, pooledOthers) = (BucketRow(repeating: 0), BucketRow(repeating: 0))
        var sum: (own: Float, others: Float) = (0, 0)
        for state in family.states {
            let ownRow = BucketRow(own, of: family, inState: state)
            let othersRow = BucketRow(others, of: family, inState: state)
            let (own, others) = (ownRow.span, othersRow.span)
            for bucket in own.indices {
                pooled[bucket] += own[bucket]
                pooledOthers[bucket] += others[bucket]
            }
            let total = (own: own.sum, others: others.sum)
            totals[state - family.firstState] = total
            sum.own += total.own
            sum.others += total.others
        }
        lent = Self.lent(of: sum.others, upTo: lendable)
        known = sum.own + lent * sum.others
        ownBeyond = pooled[last]
        beyond = ownBeyond + lent * pooledOthers[last]
        seen = sum.own + sum.others
        (pooled[last], pooledOthers[last]) = (0, 0)
        var all = BucketRow(repeating: 0)
        for bucket in all.indices {
            counts[bucket] = pooled[bucket] + lent * pooledOthers[bucket]
            all[bucket] = pooled[bucket] + pooledOthers[bucket]
        }
        longest = last - 1
        while longest > 0, all[longest] < 0.5 { longest -= 1 }
        fit(LatenessSurvival(all.span, of: family, total: seen))
    }

    private mutating func fit(_ survival: borrowing LatenessSurvival) {
        let tail = survival.tail
        shares = survival.countedShares
        var share = survival.shareAtTail()
        for edge in survival.tailEdge..<family.edgeCount {
            shares[edge] = share
            share *= tail.fall(after: edge - family.early)
        }
    }
}
