/// State of one node at some instant.
package struct NodeStatus: Hashable, Sendable {
    /// What a node is at one level. Of several cases that apply, the first one counts.
    package enum State: String, Hashable, Sendable, CaseIterable {
        /// It said goodbye.
        case left
        /// Its absence is planned. The verdict underneath stays.
        case paused
        case suspected
        /// It is overdue, and a hold delays its suspicion.
        case held
        /// Heard fewer than three times.
        case learning
        /// Expected, and not heard yet.
        case new
        case trusted

        /// - Parameter isHeld: Whether the node is overdue while a hold covers it.
        package init(_ verdict: Verdict, isPaused: Bool, isHeld: Bool) {
            self =
                switch verdict {
                case .left, .forgotten: .left
                case _ where isPaused: .paused
                case .suspected: .suspected
                case _ where isHeld: .held
                case .learning: .learning
                case .new: .new
                case .trusted: .trusted
                }
        }
    }
    package struct AtLevel: Hashable, Sendable {
        package var state: State
        /// When it was paused or held; nil in other states, which began with a transition, and if unknown.
        package var since: Instant?
        package var verdict: Verdict
        /// The node's effective policy at this level.
        package var effectivePolicy: PolicyTable.EffectivePolicy
        /// When the node is (or was) suspected if no heartbeat arrives; nil while no interval is known.
        package var deadline: Instant?
        /// The silence after which the level suspects the node, in nanoseconds.
        package var timeout: Int64?
        /// The budget in force while the node is young; nil if the stated one is.
        package var provisionalBudget: ProvisionalBudget?
    }
    package var key: NodeKey
    package var identity: NodeIdentity?
    package var incarnation: UInt32
    /// Which of the node's lives this is; 0 if it was not heard yet.
    package var life: UInt32
    /// Number of accepted restarts since it was heard first.
    package var restarts: UInt32
    /// Sequence of the newest heartbeat; nil if none arrived yet.
    package var sequence: UInt32?
    package var lastArrival: Instant?
    /// Whether the node may have been silent for longer: an earlier run was killed, and the silence counts from the restart.
    package var isSilenceMinimum: Bool
    package var phi: Double?
    /// Expected interval, in nanoseconds.
    package var expected: Int64?
    /// Number of heartbeats that are at least half an interval late in the present silence. Those that were due while the
    /// detector received nothing do not count.
    package var missing: Int64
    /// Number of heartbeats of this incarnation that never arrived, by sequence number.
    package var lost: Int64
    /// Number of all heartbeats that were discarded.
    package var discarded: Int64
    /// Those since the newest accepted one; nil if there are none.
    package var discardedSinceArrival: DiscardedHeartbeats?
    package var samples: Int
    /// Its planned absence; nil without one.
    package var pause: Pause?
    /// When its connection closed; nil if it is not known to be closed.
    package var disconnectedAt: Instant?
    /// When the hold that covers the node began; nil without one.
    package var heldSince: Instant?
    /// In the order of the detector's levels.
    package var levels: [AtLevel]
    /// Nil unless the node is a job.
    package var job: JobStatus?
}

/// The timeout that a policy gives one node.
package struct NodeTimeout: Hashable, Sendable {
    /// In nanoseconds; nil while the node's interval is unknown.
    package var timeout: Int64?
    /// In nanoseconds.
    package var interval: Int64?
    package var basis: TimeoutBasis
    /// Whether the level before has the same timeout: this level must not suspect the node earlier.
    package var isThatOfLevelBefore: Bool
    /// Whether the budget of a young node is in force, and not the stated one.
    package var isProvisional: Bool

    package init(
        timeout: Int64?, interval: Int64? = nil, basis: TimeoutBasis = .rule, isThatOfLevelBefore: Bool = false,
        isProvisional: Bool = false
    ) {
        (self.timeout, self.interval, self.basis) = (timeout, interval, basis)
        (self.isThatOfLevelBefore, self.isProvisional) = (isThatOfLevelBefore, isProvisional)
    }
}

extension NodeStatus {
    /// The first level that suspects the node, or else the first one. Its state stands for the node's.
    package var mainLevel: Int { levels.firstIndex { $0.state == .suspected } ?? 0 }

    /// Whether the node is silent for longer than two intervals and than half of its timeout, without being suspected.
    package func isLate(at now: Instant) -> Bool {
        guard let lastArrival, let expected, job == nil, let first = levels.first, let timeout = first.timeout,
            first.state == .trusted || first.state == .learning
        else { return false }
        let silence = (now - lastArrival).nanoseconds
        return silence > timeout / 2 && silence / 2 > expected
    }
}

extension Detector {
    /// Nil if the node is unknown.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func status(of key: NodeKey, at now: Instant) -> NodeStatus? {
        nodes.slot(of: key).map { status(ofSlot: $0, at: now) }
    }

    /// The timeouts at a level of the nodes in at most `limit` slots from `cursor` on, each with the origin of the node's policy, and the
    /// next cursor; nil after the last slot.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func timeouts(
        atLevel level: Int, from cursor: Int, limit: Int
    ) -> (page: [(origin: Origin, timeout: NodeTimeout)], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: limit)
        let page = slots.map { slot in
            let timeout = timeout(slot, level)
            return (
                decisivePolicy(slot, level).origin,
                NodeTimeout(
                    timeout: timeout, interval: nodes.models[slot].expectedGap,
                    basis: nodes.models[slot].timeoutBasis(in: nodes[slot, level]),
                    isThatOfLevelBefore: level > 0 && timeout != nil && timeout == self.timeout(slot, level - 1),
                    isProvisional: provisionalBudget(slot, level) != nil)
            )
        }
        return (page, next)
    }

    /// Why the timeout of the node's first level is well above its minimum; nil if it is not. It may take a few milliseconds.
    package func longTimeout(of key: NodeKey) -> LongTimeout? {
        guard let slot = nodes.slot(of: key), nodes[slot].state.isWatched, !nodes[slot].isJob else { return nil }
        let thresholds = (0..<levelCount).map { threshold(slot, $0) }
        let levelStates = (0..<levelCount).map { nodes[slot, $0] }
        return nodes.models[slot].longTimeout(thresholds.span, levelStates, in: nodes.groups[nodes[slot].group])
    }

    /// The changes of pace, the phases, and the recurring stalls that were learned of the node.
    package func lessons(of key: NodeKey) -> [Lesson] {
        guard let slot = nodes.slot(of: key), nodes[slot].state.isWatched, !nodes[slot].isJob,
            let timeout = timeout(slot, 0)
        else { return [] }
        return nodes.models[slot].lessons(underTimeout: timeout)
    }

    /// The node's present threshold at a level: the φ that a silence reaches when the timeout expires. Nil without a timeout or
    /// without φ, and for a job that follows its own rule.
    package func thresholdPhi(of key: NodeKey, level: Int) -> Double? {
        guard let slot = nodes.slot(of: key), nodes[slot].state.isWatched else { return nil }
        return thresholdPhi(slot, level)
    }

    func thresholdPhi(_ slot: Int, _ level: Int) -> Double? {
        if nodes[slot].isJob, decisivePolicy(slot, level).origin.source == .job { return nil }
        guard let timeout = timeout(slot, level) else { return nil }
        return nodes.models[slot].phi(after: max(0, timeout))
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

    /// Whether the node is known, and announced its name.
    package func hasName(_ key: NodeKey) -> Bool { identity(of: key) != nil }
    package func identity(of key: NodeKey) -> NodeIdentity? {
        nodes.slot(of: key).flatMap { nodes.coldStates[$0].identity }
    }

    package func knows(_ key: NodeKey) -> Bool { nodes.slot(of: key) != nil }
    /// Whether the node is known, and trusted at every level.
    package func trusts(_ key: NodeKey) -> Bool { nodes.slot(of: key).map { nodes[$0].state.isTrusted } ?? false }

    /// Status of at most `limit` nodes in slots from `cursor` on, and the next cursor; nil after the last slot. A node
    /// that is present throughout appears exactly once.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func statuses(from cursor: Int, limit: Int, at now: Instant) -> (page: [NodeStatus], next: Int?) {
        var page: [NodeStatus] = []
        var slot = max(0, cursor)
        while slot < nodes.slots.count, page.count < limit {
            if nodes.isInUse(slot) { page.append(status(ofSlot: slot, at: now)) }
            slot += 1
        }
        return (page, slot < nodes.slots.count ? slot : nil)
    }

    /// φ of the node's silence at `now` if no heartbeat arrives before; nil if the node is unknown, was never heard, or
    /// left, and if φ is unknown.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func phi(of key: NodeKey, at now: Instant) -> Double? {
        nodes.slot(of: key).flatMap { nodes[$0].state.isWatched ? phi(ofSlot: $0, at: now) : nil }
    }

    /// When a level suspects the node if no heartbeat arrives; nil if the node or the deadline is unknown.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func deadline(of key: NodeKey, level: Int = 0) -> Instant? {
        guard let slot = nodes.slot(of: key) else { return nil }
        return deadline(ofSlot: slot, level: level)
    }

    /// Handles every deadline before `instant` at its own instant, like an observer that is never late.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func advanceIdeally(before instant: Instant, into events: inout [Event]) {
        while let next = nextDeadline, next < instant { advance(to: next, into: &events) }
    }

    /// When the node was last heard, by this detector or in an earlier run. Heartbeats that were too old do not count.
    func lastHeard(_ slot: Int) -> Int64 {
        if nodes[slot].state.isSuspectedAnywhere, let delayed = nodes.coldStates[slot].delayed {
            return delayed.lastCounted
        }
        let arrival = nodes[slot].lastArrival
        guard nodes[slot].flags.contains(.exempt) else { return arrival }
        let lastRun = nodes[slot].state.isWatched ? nodes.coldStates[slot].job?.since : nil
        return min(arrival, lastRun?.subtractingSaturated(wallOffset) ?? nodes.coldStates[slot].silentSince ?? arrival)
    }

    private func phi(ofSlot slot: Int, at now: Instant) -> Double? {
        nodes.models[slot].phi(after: nodes[slot].silence(at: now.nanoseconds))
    }

    // Inlined, and without `||`, whose closure would copy the detector: a replay asks twice for each heartbeat.
    @inline(__always) func deadline(ofSlot slot: Int, level: Int) -> Instant? {
        let deadline = effectiveDeadline(slot, level)
        guard deadline != DeadlineSchedule.none else { return nil }
        // What a node without a known interval is given is no estimate.
        if nodes[slot].state.isWatched, !nodes[slot].flags.contains(.exempt), timeout(slot, level) == nil { return nil }
        return Instant(nanoseconds: deadline)
    }

    private func status(ofSlot slot: Int, at now: Instant) -> NodeStatus {
        let (node, model) = (nodes[slot], nodes.models[slot])
        let isHeard = node.state.phase != .new
        let isWatched = node.state.isWatched
        let job = jobStatus(slot, at: now)
        let hasPhi = isWatched && (job == nil || decisivePolicy(slot, 0).origin.source != .job)
        return NodeStatus(
            key: NodeKey(rawValue: node.key), identity: nodes.coldStates[slot].identity, incarnation: node.incarnation,
            life: nodes.coldStates[slot].life, restarts: nodes.coldStates[slot].restarts,
            sequence: isHeard ? node.sequence : nil,
            lastArrival: isHeard ? Instant(nanoseconds: lastHeard(slot)) : nil,
            isSilenceMinimum: isHeard && node.flags.contains(.exempt)
                && nodes.coldStates[slot].silentSince == node.lastArrival,
            phi: hasPhi ? phi(ofSlot: slot, at: now) : nil, expected: model.expectedGap,
            missing: isWatched ? missing(slot, at: now) : 0, lost: node.missing,
            discarded: nodes.coldStates[slot].discarded,
            discardedSinceArrival: nodes.coldStates[slot].others.discarded, samples: model.samples,
            pause: nodes.coldStates[slot].pause,
            disconnectedAt: disconnectedAt(slot).map(Instant.init(nanoseconds:)), heldSince: heldSince(slot),
            levels: (0..<levelCount).map { status(ofSlot: slot, level: $0, at: now) }, job: job)
    }

    private func status(ofSlot slot: Int, level: Int, at now: Instant) -> NodeStatus.AtLevel {
        let (node, pause) = (nodes[slot], nodes.coldStates[slot].pause)
        let (verdict, isWatched) = (node.state.verdict(atLevel: level), node.state.isWatched)
        let timeout = isWatched ? timeout(slot, level) : nil
        let heldSince = heldSince(slot, level: level, at: now)
        let state = NodeStatus.State(verdict, isPaused: pause != nil, isHeld: heldSince != nil)
        return NodeStatus.AtLevel(
            state: state, since: state == .paused ? pause?.began : state == .held ? heldSince : nil, verdict: verdict,
            effectivePolicy: decisivePolicy(slot, level),
            deadline: node.state.phase == .new && !hasDeadlinesOfJob(slot) ? nil : deadline(ofSlot: slot, level: level),
            timeout: timeout,
            provisionalBudget: isWatched ? provisionalBudget(slot, level) : nil)
    }

    /// A hold covers the first level as soon as the node is overdue, and the others from their own timeouts on.
    @inline(__always) func heldSince(_ slot: Int, level: Int, at now: Instant) -> Instant? {
        guard nodes[slot].flags.contains(.held), let began = heldSince(slot) else { return nil }
        let overdue = Instant(nanoseconds: nodes[slot].lastArrival.addingSaturated(timeout(slot, level) ?? 0))
        return level == 0 || overdue <= now ? max(began, overdue) : nil
    }

    /// When the hold that covers the node began; nil without one.
    private func heldSince(_ slot: Int) -> Instant? {
        guard nodes[slot].flags.contains(.held) else { return nil }
        return holds.publishedSince(for: nodes[slot]).map(Instant.init(nanoseconds:))
    }

    func missing(_ slot: Int, at now: Instant) -> Int64 {
        // A job that is within its margin misses nothing, however long it rests.
        if nodes[slot].isJob, !nodes[slot].state.isSuspectedAnywhere { return 0 }
        guard let interval = nodes.models[slot].expectedGap, interval > 0 else { return 0 }
        let spared = nodes[slot].flags.contains(.exempt) ? nodes.coldStates[slot].spared : SparedSilence()
        let start = max(nodes[slot].lastArrival, spared.countsFrom ?? .min)
        let silence = now.nanoseconds.subtractingSaturated(start).subtractingSaturated(
            ignoredPeriods.time(since: start))
        let inThisRun = max(1, max(0, silence).addingSaturated(interval / 2) / interval) - 1
        return spared.missedEarlier.addingSaturated(inThisRun)
    }
}
