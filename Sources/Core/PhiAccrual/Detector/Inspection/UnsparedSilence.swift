/// The present silence of a node, as it would count if the node had never been paused.
package struct UnsparedSilence: Sendable {
    package struct Level: Sendable {
        package var timeout: Duration
        package var deadline: Instant
    }

    package var isPaused: Bool
    /// Whether the node has left, or the last level suspects it.
    package var isGone: Bool
    /// Nil if this run of the detector has not heard the node.
    package var lastHeard: Instant?
    /// Whether the node's own connection has closed, and its time to connect again is over.
    package var isDisconnected: Bool
    /// Empty if the node was never heard, or has left. It ends before the first level that would wait for ever.
    package var levels: [Level]
}

extension Inspector {
    package var pausedNodes: [NodeIdentity] {
        nodes.page(from: 0, limit: .max).slots.filter { nodes[$0].isPaused }.compactMap {
            nodes.coldStates[$0].identity
        }
    }

    /// Nil if the node is unknown.
    package func unsparedSilence(of key: NodeKey, at now: Instant) -> UnsparedSilence? {
        guard let slot = nodes.slot(of: key) else { return nil }
        let node = nodes[slot]
        let isHeard = node.state.phase != .new && clocks[slot].restart == nil
        var silence = UnsparedSilence(
            isPaused: node.isPaused,
            isGone: nodes.isGone(slot),
            lastHeard: isHeard ? node.arrivedAt : nil,
            isDisconnected: ClosingEvidence.graceLeft(slot, in: nodes, clocks: clocks, at: now) == .zero, levels: [])
        for level in 0..<nodes.levelCount where node.state.isWatched {
            guard let found = unsparedLevel(slot, level) else { break }
            silence.levels.append(found)
        }
        return silence
    }

    private func unsparedLevel(_ slot: Int, _ level: Int) -> UnsparedSilence.Level? {
        guard let timeout = Allowance.of(slot, level, in: nodes, after: clocks[slot])?.time else { return nil }
        if nodes[slot].isJob {
            return clocks.deadline(slot, level, in: nodes).map { .init(timeout: timeout, deadline: $0.expiry) }
        }
        let start = clocks[slot].restart?.countsFrom ?? nodes[slot].arrivedAt
        let ignored = Duration.nanoseconds(clocks.ignored.time(since: start.nanoseconds))
        // A restart carries over what was left of the timeout. The end of a pause renews it, but is no sign of life.
        let left = timeout + min(.zero, clocks[slot].allowanceStart)
        let limit = max(left, clocks[slot][level].notBefore ?? .zero)
        return .init(timeout: timeout, deadline: start + ignored + limit)
    }

    /// The longest hold of a node whose path to the detector seems to have failed; nil if its silence is its own.
    ///
    /// A paused node begins no hold and is no evidence for one, because planned work must not delay the verdicts on other nodes. So
    /// this looks for a mass silence again, and counts paused nodes too.
    package func unsparedHold(of key: NodeKey, at now: Instant) -> Duration? {
        guard let slot = nodes.slot(of: key), let rule = nodes.rules(slot).hold, nodes[slot].sendsHeartbeats,
            nodes.closing(of: slot) != .own, nodes.silences(clocks).isComparable(slot, under: rule),
            hasLostPath(slot, under: rule, at: now)
        else { return nil }
        return .nanoseconds(rule.maxDuration)
    }

    private func hasLostPath(_ slot: Int, under rule: HoldRule, at now: Instant) -> Bool {
        if holds.publishedSince(for: nodes.scopes(of: slot)) != nil { return true }
        if let carrier = nodes.carriers.entry(of: slot), carrier.members.count >= Carrier.minWitnesses {
            guard !carrier.isBypassed(by: nodes[slot]) else { return false }
            guard let proof = nodes.silences(clocks).timeOfProof(slot, carrier, at: now) else { return false }
            let sample = carrier.members.prefix(HoldRule.sampleSize).lazy.map { nodes[Int($0)] }
            return carrier.isDown
                || carrier.lastHeard < proof && !sample.contains { !$0.isJob && $0.arrivedAt >= proof }
        }
        // Nodes whose name is unknown, and nodes of groups beyond the limit, belong to no group.
        return [nodes[slot].group, nil].contains { $0 != 0 && isMassSilence(with: slot, in: $0, under: rule, at: now) }
    }

    private func isMassSilence(with slot: Int, in scope: ActiveHolds.Scope, under rule: HoldRule, at now: Instant)
        -> Bool
    {
        let fleet = nodes.silences(clocks)
        let count = nodes.slotCount(in: scope)
        var overdue = 0
        var heard = 0
        for index in stride(from: 0, to: count, by: max(1, count / HoldRule.sampleSize)) {
            let other = nodes.slot(index, in: scope)
            guard nodes.isInUse(other), nodes[other].state.isWatched, nodes[other].sendsHeartbeats else { continue }
            if !fleet.isOverdue(other, at: now.nanoseconds) {
                if nodes[other].arrivedAt > nodes[slot].arrivedAt + nodes.interval(slot) { heard += 1 }
            } else if nodes.closing(of: other) != .own, !fleet.isOverdue(other, at: nodes[slot].lastArrival) {
                overdue += 1
            }
        }
        return overdue - heard >= rule.minExcess && rule.isShareReached(overdue: overdue, heard: heard)
    }
}
