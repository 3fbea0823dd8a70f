/// Answers questions about the nodes of a detector, and changes nothing.
///
/// It shares the detector's tables. Do not keep it while the detector changes, or the tables are copied.
package struct Inspector {
    let clocks: SilenceClocks
    let holds: ActiveHolds
    let nodes: NodeTable

    /// Nil if the node is unknown.
    package func status(of key: NodeKey, at now: Instant) -> NodeStatus? {
        nodes.slot(of: key).map { status(ofSlot: $0, at: now) }
    }

    /// Whether the node is suspected, and a report of its failure would cause no further event.
    package func isFailurePublished(of key: NodeKey) -> Bool {
        nodes.slot(of: key).map(nodes.isFailurePublished) ?? false
    }

    /// The timeouts at a level of the nodes in at most `limit` slots from `cursor` on, each with the origin of the node's policy, and the
    /// next cursor; nil after the last slot.
    package func timeouts(
        atLevel level: Int, in scope: PolicyScope = .everyone, from cursor: Int, limit: Int
    ) -> (page: [(origin: Origin, timeout: NodeTimeout)], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: limit)
        let page = slots.filter { isNode(inSlot: $0, in: scope) }.map { slot in
            let timeout = nodes.timeout(slot, level)
            return (
                nodes.decisivePolicy(slot, level).origin,
                NodeTimeout(
                    timeout: timeout, interval: nodes[slot].expectedGap,
                    basis: nodes.basis(slot, level),
                    isThatOfLevelBefore: level > 0 && timeout != nil && timeout == nodes.timeout(slot, level - 1),
                    isProvisional: nodes.provisionalBudget(slot, level) != nil,
                    thresholdPhi: nodes.thresholdPhi(slot, level))
            )
        }
        return (page, next)
    }

    private func isNode(inSlot slot: Int, in scope: PolicyScope) -> Bool {
        scope == .everyone || nodes.coldStates[slot].identity.map(scope.covers) == true
    }

    /// Where the timeouts of the same nodes will be after a further day, as far as their models can tell.
    package func timeoutsAfterDay(
        atLevel level: Int, in scope: PolicyScope = .everyone, from cursor: Int, limit: Int,
        where isWanted: (Origin) -> Bool
    )
        -> [NodeTimeout]
    {
        nodes.page(from: cursor, limit: limit).slots.compactMap { slot in
            guard isNode(inSlot: slot, in: scope), isWanted(nodes.decisivePolicy(slot, level).origin) else {
                return nil
            }
            return nodes.adaptiveNode(slot)?.timeoutAfterDay(atLevel: level)
        }
    }

    /// The node's φ after a silence in nanoseconds.
    package func phi(of key: NodeKey, after silence: Int64) -> Double? {
        nodes.slot(of: key).flatMap { nodes.models.phi($0, after: silence) }
    }

    /// The timeout of each node, in the order of their slots.
    package func allTimeouts(atLevel level: Int) -> [(key: NodeKey, timeout: Int64?)] {
        nodes.page(from: 0, limit: .max).slots.map { (NodeKey(rawValue: nodes[$0].key), nodes.timeout($0, level)) }
    }

    /// The first slot from this one on whose node was restored, and has been neither heard nor suspected since; nil if there is none.
    /// A paused node is not awaited. Neither is one with a longer timeout than `limit`, unless that timeout has passed.
    package func firstAwaitedSlot(from cursor: Int, limit: Duration, at now: Instant) -> Int? {
        nodes.slots.dropFirst(cursor).first { slot in
            guard nodes.isInUse(slot), let restart = clocks[slot].restart else { return false }
            let node = nodes[slot]
            guard node.state.isWatched, !node.state.isSuspectedAnywhere, !node.isPaused else { return false }
            return .nanoseconds(nodes.timeout(slot, 0) ?? .max) <= max(limit, now - restart.lastHeard)
        }
    }

    package func key(inSlot slot: Int) -> NodeKey { NodeKey(rawValue: nodes[slot].key) }

    /// A node's timeout, and the interval in which its bounds are counted, in nanoseconds. Nil for a job with a rule of its own.
    package func timing(of key: NodeKey, level: Int) -> (node: NodeIdentity, timeout: Int64, interval: Int64)? {
        guard let slot = nodes.slot(of: key), let node = nodes.coldStates[slot].identity,
            nodes.decisivePolicy(slot, level).origin.source != .job, let timeout = nodes.timeout(slot, level),
            let interval = nodes.limits(slot, level).interval ?? nodes[slot].expectedGap
        else { return nil }
        return (node, timeout, interval)
    }

    /// Why the timeout of the node's first level is well above its minimum; nil if it is not. It may take a few milliseconds.
    package func longTimeout(of key: NodeKey) -> LongTimeout? { streamingNode(key)?.longTimeout }

    /// Nil if the node was late recently.
    package func punctuality(of key: NodeKey, withMinimum minimum: TimeoutBound) -> Punctuality? {
        streamingNode(key)?.punctuality(withMinimum: minimum)
    }

    private func streamingNode(_ key: NodeKey) -> AdaptiveNode? {
        guard let slot = nodes.slot(of: key), nodes[slot].sendsHeartbeats else { return nil }
        return nodes.adaptiveNode(slot)
    }

    /// What has decided the node's timeout at a level.
    package func basis(of key: NodeKey, level: Int) -> TimeoutBasis? {
        nodes.slot(of: key).map { nodes.basis($0, level) }
    }

    /// The changes of pace, the phases, and the recurring stalls that were learned of the node.
    package func lessons(of key: NodeKey) -> [Lesson] {
        guard let slot = nodes.slot(of: key), let timeout = nodes.timeout(slot, 0) else { return [] }
        return streamingNode(key)?.lessons(timeout: timeout) ?? []
    }

    /// The node's present threshold at a level: the φ that a silence reaches when the timeout expires. Nil without a timeout or
    /// without φ, and for a job that follows its own rule.
    package func thresholdPhi(of key: NodeKey, level: Int) -> Double? {
        guard let slot = nodes.slot(of: key), nodes[slot].state.isWatched else { return nil }
        return nodes.thresholdPhi(slot, level)
    }

    /// Whether any node is in the group with this name.
    package func hasNodes(inGroup name: String) -> Bool {
        nodes.groups.numbersInUse.contains { number in
            nodes.groups.names[Int(number)].utf8.elementsEqual(name.utf8) && nodes.groups.memberCount(of: number) > 0
        }
    }

    /// The nodes whose name was announced.
    package var identities: [(key: NodeKey, identity: NodeIdentity)] { identities(from: 0, limit: .max).page }

    /// The named nodes in at most `limit` slots from `cursor` on, and the next cursor; nil after the last slot.
    package func identities(
        from cursor: Int, limit: Int
    ) -> (page: [(key: NodeKey, identity: NodeIdentity)], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: limit)
        let page = slots.compactMap { slot in
            nodes.coldStates[slot].identity.map { (NodeKey(rawValue: nodes[slot].key), $0) }
        }
        return (page, next)
    }

    /// Status of at most `limit` nodes in slots from `cursor` on, and the next cursor; nil after the last slot. A node
    /// that is present throughout appears exactly once.
    package func statuses(from cursor: Int, limit: Int, at now: Instant) -> (page: [NodeStatus], next: Int?) {
        var page: [NodeStatus] = []
        var slot = max(0, cursor)
        while slot < nodes.slots.count, page.count < limit {
            if nodes.isInUse(slot) { page.append(status(ofSlot: slot, at: now)) }
            slot += 1
        }
        return (page, slot < nodes.slots.count ? slot : nil)
    }

    private func status(ofSlot slot: Int, at now: Instant) -> NodeStatus {
        let node = nodes[slot]
        let isHeard = node.state.phase != .new
        let isWatched = node.state.isWatched
        let job = jobStatus(slot, at: now)
        let hasPhi = isWatched && !nodes.hasRuleOfJob(slot, 0)
        return NodeStatus(
            key: NodeKey(rawValue: node.key), identity: nodes.coldStates[slot].identity, incarnation: node.incarnation,
            life: nodes.coldStates[slot].life, restarts: nodes.coldStates[slot].restarts,
            sequence: isHeard ? node.sequence : nil,
            lastArrival: isHeard ? clocks.lastHeard(slot, in: nodes) : nil,
            isSilenceMinimum: isHeard && clocks[slot].restart?.lastHeard == node.arrivedAt,
            phi: hasPhi ? nodes.models.phi(slot, after: node.silence(at: now.nanoseconds)) : nil,
            expected: node.expectedGap,
            missing: isWatched ? missing(slot, at: now) : 0, lost: node.missing,
            discarded: nodes.coldStates[slot].senders.discarded,
            discardedSinceArrival: nodes.coldStates[slot].senders.others.discarded,
            samples: nodes.models.history(slot).samples,
            pause: nodes.coldStates[slot].pause,
            disconnectedAt: nodes.disconnectedAt(slot), heldSince: heldSince(slot),
            levels: (0..<nodes.levelCount).map { status(ofSlot: slot, level: $0, at: now) }, job: job)
    }

    private func status(ofSlot slot: Int, level: Int, at now: Instant) -> NodeStatus.AtLevel {
        let (node, pause) = (nodes[slot], nodes.coldStates[slot].pause)
        let (verdict, isWatched) = (node.state.verdict(atLevel: level), node.state.isWatched)
        let timeout = isWatched ? nodes.timeout(slot, level) : nil
        let heldSince = heldSince(slot, level: level, at: now)
        let state = NodeStatus.State(verdict, isPaused: pause != nil, isHeld: heldSince != nil)
        return NodeStatus.AtLevel(
            state: state, since: state == .paused ? pause?.began : state == .held ? heldSince : nil, verdict: verdict,
            effectivePolicy: nodes.decisivePolicy(slot, level),
            deadline: node.state.phase == .new && !nodes.followsJob(slot)
                ? nil : clocks.shownDeadline(slot, level, in: nodes),
            timeout: timeout,
            provisionalBudget: isWatched ? nodes.provisionalBudget(slot, level) : nil)
    }

    /// A hold covers the first level as soon as the node is overdue, and the others from their own timeouts on.
    func heldSince(_ slot: Int, level: Int, at now: Instant) -> Instant? {
        guard !holds.isEmpty, let began = heldSince(slot) else { return nil }
        let overdue = Instant(nanoseconds: nodes[slot].lastArrival.addingSaturated(nodes.timeout(slot, level) ?? 0))
        return level == 0 || overdue <= now ? max(began, overdue) : nil
    }

    /// When the hold that covers the node began; nil without one.
    private func heldSince(_ slot: Int) -> Instant? {
        guard clocks[slot].heldUntil != nil else { return nil }
        return holds.publishedSince(for: nodes.scopes(of: slot)).map(Instant.init(nanoseconds:))
    }

    /// - Precondition: The node is watched.
    func missing(_ slot: Int, at now: Instant) -> Int64 {
        // A job that is within its margin misses nothing, however long it rests.
        guard nodes[slot].sendsHeartbeats || nodes[slot].state.isSuspectedAnywhere else { return 0 }
        guard let interval = nodes[slot].expectedGap, interval > 0 else { return 0 }
        let restart = nodes[slot].flags.contains(.exempt) ? clocks[slot].restart : nil
        let start = max(nodes[slot].lastArrival, restart?.countsFrom.nanoseconds ?? .min)
        let silence = now.nanoseconds.subtractingSaturated(start).subtractingSaturated(
            clocks.ignored.time(since: start))
        let inThisRun = max(1, max(0, silence).addingSaturated(interval / 2) / interval) - 1
        return inThisRun.addingSaturated(restart?.missedEarlier ?? 0)
    }
}

extension SilenceClocks {
    /// The deadline that users and replays see. A replay asks twice for each heartbeat.
    func shownDeadline(_ slot: Int, _ level: Int, in nodes: NodeTable) -> Instant? {
        if level == 0, let expiry = plainExpiry(slot, nodes[slot], timeout: nodes.timeoutOfPolicy(slot, 0), at: .never)
        {
            return expiry
        }
        // What a node without a known interval is given is no estimate.
        if nodes[slot].state.isWatched, !nodes[slot].flags.contains(.exempt), nodes.timeout(slot, level) == nil {
            return nil
        }
        let expiry = deadline(slot, level, in: nodes)?.expiry
        return expiry == .never ? nil : expiry
    }
}
