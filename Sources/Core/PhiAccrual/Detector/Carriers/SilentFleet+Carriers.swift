// Whether the silence of a node is that of its carrier.
//
// A node is *cut off* if its carrier has fallen silent with it. That alone delays nothing, because the other nodes of the carrier may
// only be slow. But the node's suspicion names the carrier, so that incidents can find the common cause. The carrier is *silent* when
// two of its nodes have fallen silent with it. If two of those are also *witnesses*, the suspicions of all its nodes are held.

extension SilentFleet {
    /// The node's carrier, if that has fallen silent with the node. Bring the carrier's `lastHeard` up to date first.
    func carrier(cuttingOff slot: Int, at now: Instant) -> CarrierTable.Entry? {
        guard let entry = nodes.carriers.entry(of: slot), let proof = timeOfProof(slot, entry, at: now) else {
            return nil
        }
        return entry.lastHeard < proof && !entry.isBypassed(by: nodes[slot]) && isFailureDomain(entry) ? entry : nil
    }

    private func isFailureDomain(_ entry: CarrierTable.Entry) -> Bool {
        entry.has(entry.carrier.minNodes) { nodes[$0].state.isWatched } && nodes.carriesHeartbeats(entry)
    }

    /// A carrier that was heard at this instant, or later, has worked while the node was silent. Nil if more than silence speaks
    /// against the node.
    func timeOfProof(_ slot: Int, _ entry: CarrierTable.Entry, at now: Instant) -> Instant? {
        let node = nodes[slot]
        guard node.state.isWatched, let deadline = clocks.deadline(slot, 0, in: nodes, at: now) else { return nil }
        let isSuspected = node.state.isSuspected(atLevel: 0)
        let cause = isSuspected ? nodes.coldStates[slot].suspicions.cause(atLevel: 0) : deadline.cause
        guard cause == .timeout || cause == .runTimeout else { return nil }
        if entry.isDown { return deadline.expiry }
        // A carrier that works is heard at least once in an interval, if its other nodes are as fast as this one.
        let longestGap = nodes.interval(slot) * 3 / 2
        let halfTimeout = Duration.nanoseconds((nodes.timeout(slot, 0) ?? 0) / 2)
        return min(now - longestGap, node.arrivedAt + max(longestGap, halfTimeout))
    }

    /// When the carrier or one of its nodes was last heard. The search ends at the first arrival that is as late as `sufficient`.
    func lastHeard(_ entry: CarrierTable.Entry, sufficient: Instant) -> Instant {
        var last = entry.lastHeard
        for slot in entry.members.lazy.map(Int.init) {
            guard last < sufficient else { break }
            if !nodes[slot].isJob { last = max(last, nodes[slot].arrivedAt) }
        }
        return last
    }

    /// Whether enough nodes have fallen silent with their carrier to show that it is silent itself.
    func showsSilence(of entry: CarrierTable.Entry, at now: Instant) -> Bool {
        entry.has(Carrier.minWitnesses) { hasFallenSilent($0, with: entry, at: now) }
    }

    /// The nodes that are evidence for a hold of their carrier, as many as a sample has.
    func witnesses(against entry: CarrierTable.Entry, at now: Instant) -> [ActiveHolds.SampledNode] {
        var found: [ActiveHolds.SampledNode] = []
        for member in entry.members {
            guard found.count < HoldRule.sampleSize else { break }
            let slot = Int(member)
            // A hold that has ended has moved the node's deadline, but was no sign of life.
            let wasHeld = clocks[slot].heldSilence?.reason ?? .undecided != .undecided
            guard nodes[slot].sendsHeartbeats, !wasHeld, !isUnheld(slot, at: now.nanoseconds),
                hasFallenSilent(slot, with: entry, at: now)
            else { continue }
            found.append(ActiveHolds.SampledNode(slot: member, key: nodes[slot].key))
        }
        return found
    }

    /// Whether the node's time was not up when its carrier was last heard, and the node is missed or cannot be heard any more.
    private func hasFallenSilent(_ slot: Int, with entry: CarrierTable.Entry, at now: Instant) -> Bool {
        let node = nodes[slot]
        guard !entry.isBypassed(by: node) else { return false }
        guard entry.isClosed || node.sendsHeartbeats && isOverdue(slot, at: now.nanoseconds) else { return false }
        guard timeOfProof(slot, entry, at: now) != nil else { return false }
        return clocks.deadline(slot, 0, in: nodes, at: now)?.expiry ?? .earliest > entry.lastHeard
    }

    /// What a hold says about the nodes of a carrier.
    func heldNodes(of entry: CarrierTable.Entry) -> HeldCarrier {
        let watched = entry.members.lazy.map(Int.init).filter { nodes[$0].state.isWatched }
        let groups = Set(watched.compactMap { nodes.coldStates[$0].identity?.group })
        return HeldCarrier(carrier: entry.carrier, groups: groups.sorted())
    }
}

extension CarrierTable.Entry {
    /// Whether at least so many of its nodes match. The search ends as soon as they do.
    fileprivate func has(_ count: Int, where matches: (_ slot: Int) -> Bool) -> Bool {
        var missing = count
        for slot in members where matches(Int(slot)) {
            missing -= 1
            if missing == 0 { return true }
        }
        return false
    }
}

extension NodeTable {
    /// Only regular heartbeats show when a carrier fell silent. The pings of jobs may be days apart.
    func carriesHeartbeats(_ entry: CarrierTable.Entry) -> Bool {
        entry.has(Carrier.minWitnesses) { !self[$0].isJob }
    }

    @inline(__always) func hasCarrier(_ key: NodeKey) -> Bool {
        !carriers.isEmpty && slot(of: key).flatMap { carriers.number(of: $0) } != nil
    }

    /// For questions about carriers, which do not depend on the detector's own trouble.
    func silences(_ clocks: SilenceClocks) -> SilentFleet {
        SilentFleet(clocks: clocks, disturbedUntil: .earliest, nodes: self)
    }
}
