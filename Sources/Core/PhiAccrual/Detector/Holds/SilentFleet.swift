/// What the silences of all nodes say about the network. `HoldCoordinator` reads the nodes through it.
///
/// It shares the detector's tables. Do not keep it while the detector changes, or the tables are copied.
struct SilentFleet {
    let clocks: SilenceClocks
    /// The end of the last period in which the detector did not receive normally.
    let disturbedUntil: Instant
    let nodes: NodeTable

    // MARK: One node

    /// Whether the node was heard long enough that its silence says something about the network.
    func isEstablished(_ slot: Int) -> Bool {
        let node = nodes[slot]
        guard node.confirmations >= WatchedNode.establishedHeartbeats, node.state.isTrusted, !node.isPaused else {
            return false
        }
        // Nodes whose own suspicions are never held are evidence as well.
        guard isComparable(slot, under: nodes.rules(slot).hold ?? HoldRule()) else { return false }
        return node.group > 0 ? true : nodes.coldStates[slot].identity != nil
    }

    /// Whether the node's last heartbeat came at an instant or later, also without the delay that it had beyond `lateness`.
    func isHeard(_ slot: Int, since instant: Int64, lateness: Int64) -> Bool {
        nodes[slot].lastArrival.subtractingSaturated(max(0, nodes.models.history(slot).latenessOfLast - lateness))
            >= instant
    }

    /// Whether a silence of the node can begin and end within a hold.
    func isComparable(_ slot: Int, under rule: HoldRule) -> Bool {
        nodes[slot].expectedGap ?? 0 <= rule.maxDuration
    }

    /// Whether its silence is longer than the expected gap and than two in three of its gaps. Without φ, the expected
    /// gap decides.
    func isOverdue(_ slot: Int, at now: Int64) -> Bool {
        let silence = nodes[slot].silence(at: now)
        guard let expected = nodes[slot].expectedGap, silence > expected else { return false }
        return nodes.models.phi(slot, after: silence).map { $0 >= 0.5 } ?? true
    }

    /// Whether the node's last held silence was its own, so that the present one is neither held nor evidence for a hold.
    func isUnheld(_ slot: Int, at now: Int64) -> Bool {
        guard let disproved = nodes.coldStates[slot].disprovedHold, now < disproved.until else { return false }
        return disproved.hadSharedClosing || nodes.closing(of: slot) != .shared
    }

    /// Whether the first level suspects the node because its connection closed, and not because of its timeout.
    func isClosingDecisive(_ slot: Int) -> Bool { clocks.deadline(slot, 0, in: nodes)?.cause == .connectionClosed }

    /// Whether the node delivers only a small part of its heartbeats. Its silences are its own, even if its neighbours share them.
    func fallsShort(_ slot: Int) -> Bool { nodes.basis(slot, 0) == .shortfall }

    /// Whether the node's own closed connection explains its silence. Within the first second, other connections may
    /// still close for the same reason.
    func isExplainedByClosing(_ slot: Int, at now: Int64) -> Bool {
        guard nodes[slot].flags.contains(.closed), let grace = clocks[slot].grace else { return false }
        let present = clocks.reading(slot, nodes[slot], at: Instant(nanoseconds: now))
        return (present - grace.start).nanoseconds >= ClosingWindow.length
    }

    /// The network may fail again before a released node has reconnected. That silence is held again, but only for as long as its
    /// first hold could have lasted. Otherwise a flapping network would hide a dead node for ever.
    func hasHoldTimeLeft(_ slot: Int, at now: Int64) -> Bool {
        guard let limit = clocks[slot].holdLimit else { return !clocks[slot].wasHeld }
        return clocks.reading(slot, nodes[slot], at: Instant(nanoseconds: now)) < limit
    }

    /// Whether the node fell silent before a hold, which would have covered it at its deadline.
    func wouldBeHeld(_ slot: Int, by hold: ActiveHolds.Hold, at now: Int64) -> Bool {
        let node = nodes[slot]
        guard node.lastArrival < hold.began, node.state.isTrusted, nodes.rules(slot).hold != nil else { return false }
        return hasHoldTimeLeft(slot, at: now) && isOverdue(slot, at: now) && !isUnheld(slot, at: now)
    }

    /// When the candidate's next heartbeat would arrive, every node with the same interval is either overdue or heard.
    func undecidedTime(_ slot: Int, under rule: HoldRule) -> Int64 {
        min(nodes[slot].expectedGap ?? 0, rule.maxDuration)
    }

    /// Whether the node is still watched: a forgotten node is no evidence.
    func isPresent(_ sampled: ActiveHolds.SampledNode) -> Bool {
        nodes.slot(of: NodeKey(rawValue: sampled.key)) == Int(sampled.slot)
    }

    // MARK: Many nodes

    /// The sampler for a candidate whose time is up.
    func sampler(for slot: Int, at due: Int64) -> SilenceSampler {
        let node = nodes[slot]
        // After a period in which the detector received nothing, every node is overdue.
        return SilenceSampler(
            lastHeard: node.arrivedAt < disturbedUntil ? .min : node.lastArrival,
            expectedAt: nodes.expectedArrival(slot, timingOutAt: due),
            lateness: nodes.models.history(slot).latenessOfLast, now: due, group: node.group,
            wasHeld: clocks[slot].wasHeld)
    }

    /// Samples other nodes to classify the silence of one node.
    /// - Parameter mayWait: Whether the decision can be left to a later sample.
    func classify(_ slot: Int, at due: Int64, mayWait: Bool, under rule: HoldRule, using random: inout SplitMix64)
        -> SilenceVerdict
    {
        let sampler = sampler(for: slot, at: due)
        let isAnyHeard = nodes.groups.isAnyHeard(since: sampler.expectedAt)
        // Nodes whose name is unknown, and nodes of groups beyond the limit, belong to no group.
        let group = nodes[slot].group
        guard group != 0, nodes.groups.memberCount(of: group) < nodes.count else {
            let all = sampler.sample(nil, of: self, using: &random)
            return SilenceVerdict(all: all, isAnyHeard: isAnyHeard, mayWait: mayWait, under: rule)
        }
        let own = sampler.sample(group, of: self, using: &random)
        let all = own.isHeard ? SilenceSample() : sampler.sample(nil, of: self, using: &random)
        return SilenceVerdict(
            own: own, of: group, all: all, isGroupHeard: nodes.groups.isHeard(group, since: sampler.expectedAt),
            isAnyHeard: isAnyHeard, mayWait: mayWait, under: rule)
    }

    /// Number of the nodes of a scope that closed their own connections, if that explains a mass silence: the path works, and the
    /// nodes only need time to reconnect. 0 if the other silent nodes are enough for a hold.
    func countClosings(in scope: ActiveHolds.Scope, explaining found: SilenceSample, under rule: HoldRule) -> Int {
        let open = found.overdue.count { nodes.closing(of: Int($0.slot)) != .own }
        guard rule.reconnectionTime < rule.maxDuration, open < rule.minExcess, 2 * open < found.overdue.count else {
            return 0
        }
        var count = 0
        forEachNode(in: scope) { slot in
            let state = nodes[slot].state
            if state.isWatched, !state.isSuspectedAnywhere, nodes.closing(of: slot) == .own { count += 1 }
        }
        return count
    }

    /// Number of the overdue nodes of a hold's sample that were heard again.
    func countReturned(from hold: ActiveHolds.Hold) -> Int {
        hold.sampledNodes.count { isPresent($0) && nodes[Int($0.slot)].lastArrival >= hold.began }
    }

    /// Whether enough of the overdue nodes were heard again to show that the path works.
    func isRecovering(from hold: ActiveHolds.Hold) -> Bool {
        let needed = max(1, min(3, (hold.sampledNodes.count + 1) / 2))
        return hold.recoveredAt != nil || countReturned(from: hold) >= needed
    }

    func forEachNode(in scope: ActiveHolds.Scope, _ body: (_ slot: Int) -> Void) {
        if let scope, CarrierTable.numbers.contains(scope) {
            for slot in nodes.carriers[scope]?.members ?? [] { body(Int(slot)) }
            return
        }
        for index in 0..<nodes.slotCount(in: scope) {
            let slot = nodes.slot(index, in: scope)
            if nodes.isInUse(slot) { body(slot) }
        }
    }

    // MARK: Events

    func events(_ phase: HoldChange.Phase, of hold: ActiveHolds.Hold, at now: Int64) -> [Event] {
        var change = HoldChange(
            phase: phase, at: Instant(nanoseconds: now),
            began: Instant(nanoseconds: hold.began), silentSince: Instant(nanoseconds: hold.silentSince),
            overdue: hold.sampledNodes.count, heard: phase == .begins ? hold.heard : countReturned(from: hold),
            nodes: nodeCount(in: hold.scope), closed: hold.closed, carrier: hold.carrier?.carrier)
        return hold.groups(in: nodes).map { group in
            change.group = group
            return .hold(change)
        }
    }

    /// The report of a mass silence that is not held.
    func omission(in scope: ActiveHolds.Scope, _ found: SilenceSample, _ slot: Int, at now: Int64) -> HoldChange {
        HoldChange(
            phase: .omitted, group: nodes.name(of: scope), at: Instant(nanoseconds: now),
            began: Instant(nanoseconds: now),
            silentSince: Instant(nanoseconds: max(found.silentSince, nodes[slot].lastArrival)),
            overdue: found.overdue.count + found.youngOverdue, heard: found.heard + found.youngHeard,
            nodes: nodeCount(in: scope), restarted: found.restarted)
    }

    private func nodeCount(in scope: ActiveHolds.Scope) -> Int {
        guard let scope else { return nodes.count }
        guard CarrierTable.numbers.contains(scope) else { return nodes.groups.memberCount(of: scope) }
        return nodes.carriers[scope]?.members.count ?? 0
    }
}
