import BinaryCoding

/// The histograms of lateness over all nodes of a group.
///
/// A node borrows from them. n heartbeats of its own give no information about anything rarer than 1/n, but its group
/// may.
struct GroupHistograms: Sendable {
    private(set) var counts = LatenessCounts(repeating: 0)
    private(set) var totals = InlineArray<10, Float>(repeating: 0)
    private(set) var total: Float = 0
    /// The late heartbeats that were left out of `counts`, in the buckets of `last`. They are evidence for those of other nodes.
    private var unconfirmed = InlineArray<46, Float>(repeating: 0)
    /// Moving mean, over all nodes, of the difference between a gap and the mean gap, in intervals.
    private(set) var deviation: Float = 0.1
    /// Number of nodes in the group. It is not stored: nodes join again.
    var nodeCount: Int32 = 0

    static let bucketCount = 415
    private static let halvedAt: Float = 65_536
    /// Number of the group's own heartbeats that a profile counts as. With more, a profile of another network costs a
    /// new node many mistakes. With fewer, it lends nothing to states that occur only sometimes.
    private static let profileWeight: Float = 140

    /// - Parameter profile: Statistics assumed before any node is heard.
    init(_ profile: LatenessProfile? = nil) {
        guard let profile else { return }
        let weight = Self.profileWeight / Float(LatenessProfile.heartbeats)
        for family in Family.allCases {
            for state in family.states {
                let first = family.firstBucket(ofState: state)
                for bucket in first..<first + family.bucketCount {
                    counts[bucket] = weight * Float(profile.counts[bucket])
                    totals[state] += counts[bucket]
                }
            }
        }
        total = Self.profileWeight
        deviation = Float(profile.deviation)
    }

    /// - Parameter deviation: The node's current deviation, in intervals.
    mutating func tally(_ buckets: InlineArray<3, Int>, states: InlineArray<3, Int>, deviation: Float) {
        self.deviation += max(0.001, 1 / (total + 1)) * (deviation - self.deviation)
        for family in buckets.indices {
            counts[buckets[family]] += 1
            totals[states[family]] += 1
        }
        total += 1
        if total >= Self.halvedAt { fade(to: 0.5) }
    }

    /// Returns whether a long gap counts for the group, and not only for one odd member. The other nodes together must have been
    /// similarly late, and at least a quarter as often as this node. Otherwise the gap is only noted as unconfirmed.
    ///
    /// - Parameters:
    ///   - gap: In intervals.
    ///   - own: The node's histograms before this gap. Not changed: `inout` saves a copy.
    @inline(never) mutating func admit(longGap gap: Float, ofNodeWith own: inout LatenessHistograms) -> Bool {
        guard nodeCount > 1, gap >= Self.shortestOdd else { return true }
        let first = Family.firstBucket(similarTo: gap)
        let precedents = own.count(from: first)
        // The node's first such gap may have been an outage, which only the group has noted.
        let ownPart = (precedents + 1) * rememberedShare(of: own.total)
        var all: Float = 0
        for bucket in first..<Family.last.bucketCount { all += counts[bucket] + unconfirmed[bucket] }
        if all - ownPart + Self.rounding >= max(1, ownPart / 4) { return true }
        noteUnconfirmed(gap: gap)
        return false
    }
    /// The shortest gap that other nodes must confirm, in intervals. Shorter gaps hardly lengthen a default timeout, and young nodes
    /// make more mistakes without them.
    private static let shortestOdd: Float = 4
    /// Counts have fractions, so a whole heartbeat may come out as a little less than 1.
    private static let rounding: Float = 0.1

    /// Notes a gap of so many intervals that is not counted.
    mutating func noteUnconfirmed(gap: Float) {
        unconfirmed[Family.last.bucket(of: (gap - 1) / Family.lastScale, inState: 0)] += 1
    }

    /// Removes a node's heartbeats, which were counted in a unit that no longer fits it.
    mutating func remove(_ own: borrowing LatenessHistograms) {
        let values = own.counts.values()
        let share = rememberedShare(of: own.total)
        total = max(0, total - share * Float(own.total))
        for family in Family.allCases {
            for state in family.states {
                let first = family.firstBucket(ofState: state)
                var sum: Float = 0
                for bucket in first..<first + family.bucketCount {
                    let removed = max(share * values[bucket], min(values[bucket], Self.unfaded))
                    // A node's counts are approximate, so what is left of a bucket could exceed the total.
                    counts[bucket] = min(total, max(0, counts[bucket] - removed))
                    sum += counts[bucket]
                }
                totals[state] = min(total, sum)
            }
        }
    }
    /// Number of a node's heartbeats in each bucket that are removed in full. The gaps that showed its change have not faded yet.
    private static let unfaded: Float = 8

    /// The share of a node's heartbeats that the group still has. The counts of a group fade sooner than those of its nodes.
    private func rememberedShare(of heartbeats: UInt32) -> Float {
        min(1, Self.halvedAt / Float(max(1, nodeCount)) / Float(max(1, heartbeats)))
    }

    // MARK: Lending

    /// Number of the group's heartbeats that a node borrows at least, for each state, if there are as many. With 100 or
    /// fewer, the mean timeout hardly changes, but it is longer on the worst recording.
    private static let borrowed: Float = 300
    /// Number of heartbeats that each other node of a large group lends to a new node. Trust grows with the number of
    /// nodes and not with their heartbeats: two siblings may be quite unlike the third.
    private static let lentPerNode: Float = 100
    /// Number of own heartbeats after which a large group lends no more than a small one.
    private static let grownAfter: Float = 3000

    /// Maximum number of the group's heartbeats that a node with `own` heartbeats borrows for each state.
    ///
    /// Own and borrowed heartbeats together never fall as the node's own accumulate.
    func lendable(toNodeWith own: UInt32) -> Float {
        let extra = max(0, Self.lentPerNode * Float(nodeCount - 1) - Self.borrowed)
        return Self.borrowed + extra * max(0, 1 - Float(own) / max(Self.grownAfter, extra))
    }

    /// Number of heartbeats of other nodes that a node with `own` heartbeats can rely on. A profile of other networks is
    /// no evidence about this one.
    func evidence(forNodeWith own: UInt32) -> Float {
        guard nodeCount > 1 else { return 0 }
        return min(max(0, total - Self.profileWeight - Float(own)), lendable(toNodeWith: own))
    }

    /// Counts of the group's nodes other than the one with the counts `own`.
    func others(than own: Span<Float>) -> LatenessCounts {
        let counts = counts.span
        var others = LatenessCounts(repeating: 0)
        for bucket in others.indices { others[bucket] = max(0, counts[bucket] - own[bucket]) }
        return others
    }

    mutating func fade(to share: Float) {
        for bucket in counts.indices { counts[bucket] *= share }
        for state in totals.indices { totals[state] *= share }
        for bucket in unconfirmed.indices { unconfirmed[bucket] *= share }
        total *= share
    }
}

extension GroupHistograms: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(total)
        for bucket in counts.indices { writer.write(counts[bucket]) }
        for state in totals.indices { writer.write(totals[state]) }
        writer.write(deviation)
        for bucket in unconfirmed.indices { writer.write(unconfirmed[bucket]) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        total = try reader.float(in: 0...Self.halvedAt)
        // No bucket has more than all heartbeats, except for rounding and the tolerance of a profile.
        let most = total + total / 8
        for bucket in counts.indices { counts[bucket] = try reader.float(in: 0...most) }
        for state in totals.indices { totals[state] = try reader.float(in: 0...most) }
        deviation = try reader.float(in: 0...8)
        if (StateLayout.initialBudgets..<StateLayout.contract).contains(reader.layout) {
            // The interval that most nodes had, and its lead in their vote.
            _ = try reader.magnitude()
            _ = try reader.integer(UInt8.self)
        }
        guard reader.layout >= StateLayout.outages else { return }
        for bucket in unconfirmed.indices { unconfirmed[bucket] = try reader.magnitude() }
    }
}
