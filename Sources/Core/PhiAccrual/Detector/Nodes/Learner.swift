/// Decides which gaps between heartbeats the models learn, and keeps their timeouts up to date.
///
/// A silence with a known cause teaches nothing, because it is an outage and no lateness. The known causes are a restart or a goodbye of
/// the node, a reported failure, a failed domain or parent, a pause, a hold, and a pause, queue, or downtime of the detector. All other
/// gaps go to the model, which learns little from a single long one. A group that slows down as a whole looks like a failed
/// network at each step, so the model also hears of the silences that nodes have shared.
struct Learner: Sendable {
    /// Upper bound on how late the timestamps of arrivals are at present; 0 if unknown. `AdaptiveModel`
    /// sets no deadline closer than this to the expected arrival, unless a policy's `within` requires it.
    var timestampUncertainty: Nanoseconds = 0
    /// Whether more heartbeats are pending than one turn drains. While this is true, several heartbeats of a trusted
    /// node that are received at one instant are learned as one, so that a sender with an excessive rate costs the
    /// other nodes little.
    var hasBacklog = false
    // The latest period in which the detector did not receive normally.
    private(set) var disturbedSince = Instant.earliest
    private(set) var disturbedUntil = Instant.earliest

    /// Timestamp uncertainty from which on the detector is overloaded. It is reported up to one second.
    private static var overload: Nanoseconds { 900_000_000 }

    /// Gaps that overlap this period are not learned, unless they are at least ten times as long.
    mutating func noteDisturbance(from start: Instant, to end: Instant) {
        // A period that begins before the last one has ended extends it.
        if start > disturbedUntil { disturbedSince = start }
        disturbedUntil = max(disturbedUntil, end)
    }

    // MARK: Heartbeats, before they are recorded

    /// Does what `learn` would do, for the next heartbeat of a node without any rare condition.
    @inline(always) func learnRoutine(
        _ heartbeat: Heartbeat, _ slot: Int, in nodes: inout NodeTable, at now: Instant
    ) -> Outlook {
        let expected = nodes[slot].expectedGap
        let silence = nodes[slot].silence(at: now.nanoseconds)
        let arrival = nodes[slot].arrival(of: heartbeat, silence: silence, step: 1)
        nodes[slot].senderLate = Self.senderLateness(heartbeat, after: nodes[slot], step: 1, expected: expected)
        // In an overload, this is true of all heartbeats. They take a tenth longer on the long way.
        if isDetectorAtFault(for: silence, since: nodes[slot].arrivedAt, expected: expected) {
            nodes.apply(.skip(arrival), to: slot)
            return updateLevels(slot, in: &nodes, after: nil)
        }
        return nodes.learn(arrival, slot, timestampUncertainty: timestampUncertainty)
    }

    /// The model learns the gap that this heartbeat ends, unless the silence had a known cause.
    /// - Parameter isHeld: Whether a hold covers the node.
    func learn(
        _ heartbeat: Heartbeat, _ slot: Int, isHeld: Bool, in nodes: inout NodeTable, clocks: SilenceClocks,
        at now: Instant
    ) -> Outlook {
        let node = nodes[slot]
        let silence = node.silence(at: now.nanoseconds)
        let step = node.sequence.distance(toNewer: heartbeat.sequence)
        let expected = nodes[slot].expectedGap
        var lost = step - 1
        if lost > 0, node.flags.contains(.exempt), let restart = clocks[slot].restart, let expected {
            // Heartbeats that were due while no detector ran were not lost.
            let listened = max(0, (now - restart.countsFrom).nanoseconds)
            lost = min(lost, restart.missedEarlier.addingSaturated(listened / max(1, expected)))
        }
        nodes[slot].missing += lost
        nodes[slot].senderLate = Self.senderLateness(heartbeat, after: node, step: step, expected: expected)
        var arrival = node.arrival(of: heartbeat, silence: silence, step: step)
        // A new interval says nothing about the gap before it.
        if ShortTimeSpan(arrival.announcedInterval) != node.announcedInterval { arrival.announcedInterval = .zero }

        var isShared = isHeld
        if nodes.coldStates[slot].suspicions.hasKnownCause {
            isShared = true
            nodes[verdictsOf: slot].forgetKnownCause()
        }
        var learned: Arrival?
        if node.mayFollowRepetition(heartbeat, silence: silence) {
            nodes.apply(.begin(announcedInterval: heartbeat.announcedInterval), to: slot)
        } else if isExempt(slot, in: nodes, silence: silence) || isShared {
            // A reported failure has a sequence number of its own.
            if step == 1, !node.isPaused, clocks[slot].wasHeld || isShared {
                nodes.apply(.noteSharedSilence(arrival), to: slot)
            }
            nodes.apply(.skip(arrival), to: slot)
            // A node that was restored without its statistics has a model that has never seen a first heartbeat.
            if expected == nil, Self.statedInterval(heartbeat, slot, in: nodes) > 0 {
                beginLife(heartbeat, slot, in: &nodes)
            }
        } else {
            nodes.apply(.observe(arrival), to: slot)
            learned = arrival
        }
        noteAnnouncement(heartbeat.announcedInterval, slot, in: &nodes)
        return updateLevels(slot, in: &nodes, after: learned)
    }

    /// A sender's first heartbeat. The time between a goodbye, or another sender, and this one is no gap.
    func begin(_ heartbeat: Heartbeat, _ slot: Int, in nodes: inout NodeTable) {
        beginLife(heartbeat, slot, in: &nodes)
        noteAnnouncement(heartbeat.announcedInterval, slot, in: &nodes)
        updateLevels(slot, in: &nodes, after: nil)
        nodes[slot].missing = 0
        nodes[slot].senderLate = nil
        let required = WatchedNode.requiredConfirmations
        nodes[slot].confirmations = min(nodes[slot].confirmations, required)
        // A start is no progress: a node that dies before its second heartbeat, again and again, must not become trusted.
        if !nodes.coldStates[slot].announcesInterval, nodes.models.history(slot).samples == 0,
            nodes[slot].confirmations < required
        {
            nodes[slot].confirmations = 0
        }
    }

    private func beginLife(_ heartbeat: Heartbeat, _ slot: Int, in nodes: inout NodeTable) {
        let interval = Self.statedInterval(heartbeat, slot, in: nodes)
        nodes.coldStates[slot].announcesInterval = interval > 0
        nodes.apply(.beginLife(interval: interval), to: slot)
    }

    /// The interval that the node announces, or else the configured one; 0 if there is none.
    private static func statedInterval(_ heartbeat: Heartbeat, _ slot: Int, in nodes: NodeTable) -> Nanoseconds {
        heartbeat.announcedInterval > 0 ? heartbeat.announcedInterval : nodes.rules(slot).interval ?? 0
    }

    /// The node's next heartbeat is due one interval after its newest one, however late that was.
    func restartSchedule(_ slot: Int, announcing interval: Nanoseconds, in nodes: inout NodeTable) {
        nodes.apply(.begin(announcedInterval: interval), to: slot)
        updateLevels(slot, in: &nodes, after: nil)
    }

    /// A new announced interval counts from the heartbeat that carries it.
    private func noteAnnouncement(_ interval: Nanoseconds, _ slot: Int, in nodes: inout NodeTable) {
        let announced = ShortTimeSpan(interval)
        let former = exchange(&nodes[slot].announcedInterval, with: announced)
        if announced != former { nodes.apply(.announce(interval), to: slot) }
    }

    /// How much longer than expected the sender took for `step` heartbeats, by its own clock.
    @inline(__always) private static func senderLateness(
        _ heartbeat: Heartbeat, after node: WatchedNode, step: Int64, expected: Nanoseconds?
    ) -> Nanoseconds? {
        guard let sent = heartbeat.sent, let lastSent = node.lastSent, let expected else { return nil }
        let (due, overflow) = expected.multipliedReportingOverflow(by: step)
        return overflow ? nil : sent.subtractingSaturated(lastSent).subtractingSaturated(due)
    }

    // MARK: Timeouts

    /// - Parameter arrival: What the model has observed; nil after any other change.
    @discardableResult
    func updateLevels(_ slot: Int, in nodes: inout NodeTable, after arrival: Arrival?) -> Outlook {
        nodes.apply(.updateLevels(after: arrival, timestampUncertainty: timestampUncertainty), to: slot)
    }

    /// Gives a node the present policies of its name.
    /// - Returns: Whether its timeouts may have changed.
    @discardableResult
    func adoptPolicies(
        _ slot: Int, in nodes: inout NodeTable, budgets: inout InfeasibleBudgets, at now: Instant,
        into events: inout [Event]
    ) -> Bool {
        let former = nodes[slot].plan
        let plan = nodes.retainPlan(for: nodes.coldStates[slot].identity)
        defer { nodes.settings.releasePlan(former) }
        guard plan != former else { return false }
        let policies = nodes.settings.plans.effectivePolicies[Int(plan)]
        let changed = policies.indices.filter { policies[$0].policy != nodes.effectivePolicy(slot, $0).policy }
        events += budgets.remove(slot, atLevels: changed, in: &nodes, at: now)
        nodes.move(slot, toPlan: plan, changedLevels: changed)
        // A node that was not heard yet has no timeout, unless it is probed.
        let hasTimeouts = nodes[slot].state.phase != .new || nodes[slot].hasPeriodOfProbes
        if !changed.isEmpty, hasTimeouts { updateLevels(slot, in: &nodes, after: nil) }
        return true
    }

    // MARK: Known causes

    /// Whether a pause, a hold that has ended, or the detector itself explains a part of the node's silence.
    func isExempt(_ slot: Int, in nodes: NodeTable, silence: Nanoseconds) -> Bool {
        if !nodes[slot].flags.isDisjoint(with: [.exempt, .paused]) { return true }
        return isDetectorAtFault(for: silence, since: nodes[slot].arrivedAt, expected: nodes[slot].expectedGap)
    }

    /// Whether the detector is so slow that timestamps say little about a gap, or received nothing for a tenth of it.
    @inline(__always) private func isDetectorAtFault(
        for silence: Nanoseconds, since lastArrival: Instant, expected: Nanoseconds?
    )
        -> Bool
    {
        if timestampUncertainty > min((expected ?? .max) / 2, Self.overload) { return true }
        guard lastArrival < disturbedUntil else { return false }
        return disturbedUntil.nanoseconds.subtractingSaturated(disturbedSince.nanoseconds) > silence / 10
    }
}
