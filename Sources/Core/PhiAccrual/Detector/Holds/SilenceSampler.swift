/// Takes a sample of nodes, which shows whether a silence is one of many.
struct SilenceSampler {
    /// When the candidate was last heard. A node that was overdue by then fell silent for a reason of its own and is no evidence of
    /// what happened since, unless its silence is exempt. `.min`: every node counts.
    var lastHeard = Int64.min
    /// When the candidate's heartbeat was expected. A node counts as heard if one of its heartbeats has arrived since, and was due no
    /// sooner than the candidate's. One that was due before may be ahead of it in a queue, and does not show that the path is free.
    var expectedAt: Int64
    /// By how much `expectedAt` is after the instant at which the candidate's heartbeat was due.
    var lateness: Int64 = 0
    var now: Int64
    /// Of the candidate.
    var group: UInt16 = 0
    /// Whether the candidate was held before. Others that have not returned from a hold then show no new failure of the network.
    var wasHeld = false

    /// Samples established nodes of a scope in random order, until enough of them are overdue or heard.
    func sample(_ scope: ActiveHolds.Scope, of fleet: SilentFleet, using random: inout SplitMix64)
        -> SilenceSample
    {
        var found = SilenceSample()
        var indices = ShuffledIndices(past: fleet.nodes.slotCount(in: scope), using: &random)
        var slots = InlineArray<16, Int>(repeating: 0)
        // Bounded: of nodes that send every ten seconds, few are evidence for the last second.
        var left = HoldRule.maxSampled
        while left > 0, !found.isComplete {
            // Nodes lie far apart in memory: prefetching several overlaps their cache misses.
            var count = 0
            while count < slots.count, let index = indices.next() {
                let slot = fleet.nodes.slot(index, in: scope)
                fleet.nodes.prefetch(slot)
                slots[count] = slot
                count += 1
            }
            for index in 0..<count where !found.isComplete {
                let (overdue, heard) = (found.overdue.count, found.heard)
                sample(slots[index], of: fleet, into: &found)
                guard fleet.nodes[slots[index]].group != group else { continue }
                found.overdueElsewhere += found.overdue.count - overdue
                found.heardElsewhere += found.heard - heard
            }
            left = count < slots.count ? 0 : left - count
        }
        return found
    }

    @inline(__always) private func sample(_ slot: Int, of fleet: SilentFleet, into found: inout SilenceSample) {
        let node = fleet.nodes[slot]
        if wasHeld, node.flags.contains(.exempt), fleet.clocks[slot].wasHeld { return }
        guard fleet.isEstablished(slot) else {
            guard found.youngOverdue + found.youngHeard < HoldRule.sampleSize, node.state.isWatched,
                !node.state.isSuspectedAnywhere, !node.isPaused,
                fleet.nodes.coldStates[slot].identity != nil
            else { return }
            if fleet.isOverdue(slot, at: now) {
                found.youngOverdue += 1
                if fleet.isUnheld(slot, at: now) { found.restarted += 1 }
            } else if fleet.isHeard(slot, since: expectedAt, lateness: lateness) {
                found.youngHeard += 1
            }
            return
        }
        if fleet.isOverdue(slot, at: now) {
            guard node.flags.contains(.exempt) || !fleet.isOverdue(slot, at: lastHeard),
                !fleet.isExplainedByClosing(slot, at: now)
            else { return }
            guard !fleet.isUnheld(slot, at: now) else {
                found.youngOverdue += 1
                found.restarted += 1
                return
            }
            found.overdue.append(.init(slot: Int32(slot), key: node.key))
            found.silentSince = max(found.silentSince, node.lastArrival)
        } else if fleet.isHeard(slot, since: expectedAt, lateness: lateness) {
            found.heard += 1
        } else {
            found.waiting += 1
        }
    }
}

/// Visits each index once, in an order that senders cannot predict. However soon a sample ends, it is spread evenly over the indices.
///
/// That matters because neighbours are often alike: they may be due at the same time, or be in the same rack. The lowest bit of a
/// counter chooses a half of the indices, the next bit a half of that half, and so on. Which half a bit stands for is random.
private struct ShuffledIndices: Sequence, IteratorProtocol {
    private var counter: UInt64 = 0
    private let key: UInt64
    private let bits: Int
    private let count: Int

    init(past count: Int, using random: inout SplitMix64) {
        self.count = count
        bits = Int.bitWidth - Swift.max(0, count - 1).leadingZeroBitCount
        key = random.next()
    }

    mutating func next() -> Int? {
        while counter >> bits == 0 {
            // The parts are numbered as in a heap: all indices are part 1, and the halves of part n are the parts 2n and 2n + 1.
            // Each part has its own coin, which is the same at each visit. So two counters never end at the same index.
            var part: UInt64 = 1
            for bit in 0..<bits {
                var coin = SplitMix64(seed: key &+ part)
                part = 2 * part + (((counter >> bit) ^ coin.next()) & 1)
            }
            counter += 1
            let index = Int(part) - (1 << bits)
            if index < count { return index }
        }
        return nil
    }
}
