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

    /// Samples established nodes of a scope in random order, until enough of them are overdue or heard. Only the detector's generator
    /// of random numbers changes.
    func sample<Model>(_ scope: ActiveHolds.Scope, of detector: inout Detector<Model>) -> SilenceSample {
        var found = SilenceSample()
        let size = scope.map { detector.nodes.groups.memberCount(of: $0) } ?? detector.nodes.slots.count
        var indices = ShuffledIndices(past: size, using: &detector.random)
        var slots = InlineArray<16, Int>(repeating: 0)
        // Bounded: of nodes that send every ten seconds, few are evidence for the last second.
        var left = HoldRule.maxSampled
        while left > 0, !found.isComplete {
            // Nodes lie far apart in memory: prefetching several overlaps their cache misses.
            var count = 0
            while count < slots.count, let index = indices.next() {
                let slot = scope.map { detector.nodes.groups.member(index, of: $0) } ?? index
                detector.nodes.prefetch(slot)
                slots[count] = slot
                count += 1
            }
            for index in 0..<count where !found.isComplete {
                let (overdue, heard) = (found.overdue.count, found.heard)
                sample(slots[index], of: &detector, into: &found)
                guard detector.nodes[slots[index]].group != group else { continue }
                found.overdueElsewhere += found.overdue.count - overdue
                found.heardElsewhere += found.heard - heard
            }
            left = count < slots.count ? 0 : left - count
        }
        return found
    }

    @inline(__always) private func sample<Model>(
        _ slot: Int, of detector: inout Detector<Model>, into found: inout SilenceSample
    ) {
        let node = detector.nodes[slot]
        guard detector.isEstablished(slot) else {
            guard found.youngOverdue + found.youngHeard < HoldRule.sampleSize, node.state.isWatched,
                !node.state.isSuspectedAnywhere, !node.flags.contains(.paused),
                detector.nodes.coldStates[slot].identity != nil
            else { return }
            if detector.isOverdue(slot, at: now) {
                found.youngOverdue += 1
                if detector.isUnheld(slot, at: now) { found.restarted += 1 }
            } else if detector.isHeard(slot, since: expectedAt, lateness: lateness) {
                found.youngHeard += 1
            }
            return
        }
        if detector.isOverdue(slot, at: now) {
            guard node.flags.contains(.exempt) || !detector.isOverdue(slot, at: lastHeard),
                !detector.isExplainedByClosing(slot, at: now)
            else { return }
            guard !detector.isUnheld(slot, at: now) else {
                found.youngOverdue += 1
                found.restarted += 1
                return
            }
            found.overdue.append(.init(slot: Int32(slot), key: node.key))
            found.silentSince = max(found.silentSince, node.lastArrival)
        } else if detector.isHeard(slot, since: expectedAt, lateness: lateness) {
            found.heard += 1
        } else {
            found.waiting += 1
        }
    }
}

extension Detector {
    /// Samples nodes of a scope at the deadline of a candidate.
    mutating func sample(_ scope: ActiveHolds.Scope, for slot: Int, at due: Int64) -> SilenceSample {
        // After a period in which the detector received nothing, every node is overdue.
        let lastHeard = nodes[slot].lastArrival < suspendedUntil ? .min : nodes[slot].lastArrival
        return SilenceSampler(
            lastHeard: lastHeard, expectedAt: expectedArrival(of: slot), lateness: nodes.models[slot].latenessOfLast,
            now: due, group: nodes[slot].group
        )
        .sample(scope, of: &self)
    }

    /// Whether the node was heard long enough that its silence says something about the network.
    @inline(__always) fileprivate func isEstablished(_ slot: Int) -> Bool {
        let node = nodes[slot]
        guard node.confirmations >= WatchedNode.establishedHeartbeats, node.state.isTrusted,
            !node.flags.contains(.paused)
        else { return false }
        // Nodes whose own suspicions are never held are evidence as well.
        return isComparable(slot, under: rules(slot).hold ?? HoldRule())
            && (node.group > 0 || nodes.coldStates[slot].identity != nil)
    }

    /// Whether the node's last heartbeat came at an instant or later, also without the delay that it had beyond `lateness`.
    @inline(__always) fileprivate func isHeard(_ slot: Int, since instant: Int64, lateness: Int64) -> Bool {
        nodes[slot].lastArrival.subtractingSaturated(max(0, nodes.models[slot].latenessOfLast - lateness)) >= instant
    }

    /// Whether a silence of the node can begin and end within a hold.
    @inline(__always) func isComparable(_ slot: Int, under rule: HoldRule) -> Bool {
        nodes.models[slot].expectedGap ?? 0 <= rule.maxDuration
    }

    /// Whether its silence is longer than the expected gap and than two in three of its gaps. Without φ, the expected
    /// gap decides.
    @inline(__always) func isOverdue(_ slot: Int, at now: Int64) -> Bool {
        let silence = nodes[slot].silence(at: now)
        guard let expected = nodes.models[slot].expectedGap, silence > expected else { return false }
        return nodes.models[slot].phi(after: silence).map { $0 >= 0.5 } ?? true
    }
}

/// Visits each index once, in an order that senders cannot predict.
private struct ShuffledIndices: Sequence, IteratorProtocol {
    private var place: Int
    private var left: Int
    private let step: Int
    private let count: Int

    init(past count: Int, using random: inout SplitMix64) {
        (self.count, left) = (count, count)
        place = count > 0 ? Int.random(in: 0..<count, using: &random) : 0
        // A step that has no common divisor with the count reaches every index.
        var step = 1
        if count > 2 {
            repeat { step = Int.random(in: 1..<count, using: &random) } while !Self.isPrime(step, to: count)
        }
        self.step = step
    }

    mutating func next() -> Int? {
        guard left > 0 else { return nil }
        left -= 1
        defer { place = (place + step) % count }
        return place
    }

    private static func isPrime(_ step: Int, to count: Int) -> Bool {
        var (greater, less) = (count, step)
        while less > 0 { (greater, less) = (less, greater % less) }
        return greater == 1
    }
}
