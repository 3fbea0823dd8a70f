// What the settings mean for one node. A `Duration` is for the node's clock, and `Nanoseconds` are what its model gives.

extension NodeTable {
    func rules(_ slot: Int) -> NodeRules { settings.rules(ofGroup: self[slot].group) }

    /// The node's expected gap between two heartbeats; zero while it is unknown.
    func interval(_ slot: Int) -> Duration { .nanoseconds(self[slot].expectedGap ?? 0) }

    /// Nil keeps the node for ever.
    func retention(_ slot: Int) -> Duration? {
        let interval = retainedIntervalOfJob(slot) ?? self[slot].expectedGap
        return rules(slot).retention(forInterval: interval).map { .nanoseconds($0) }
    }

    /// Nil if the node may stay away for ever, although it is expected.
    func joinWithin(_ slot: Int) -> Duration? {
        let isHeard = self[slot].state.phase != .new || models.history(slot).samples > 0
        return rules(slot).joinWithin(forInterval: isHeard ? self[slot].expectedGap : nil).map { .nanoseconds($0) }
    }

    /// By level.
    func effectivePolicies(_ slot: Int) -> [PolicyTable.EffectivePolicy] {
        settings.plans.effectivePolicies[Int(self[slot].plan)]
    }

    func effectivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy { effectivePolicies(slot)[level] }

    /// The policy that gives the node its timeout, as events and answers name it.
    func decisivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy {
        JobTimeout(slot, level, in: self)?.ownPolicy ?? effectivePolicy(slot, level)
    }

    /// Nil while the node's interval is unknown.
    func timeout(_ slot: Int, _ level: Int) -> Nanoseconds? {
        guard let ofJob = jobTimeout(slot, level) else { return timeoutOfPolicy(slot, level) }
        return ofJob.time
    }

    func timeoutOfPolicy(_ slot: Int, _ level: Int) -> Nanoseconds? {
        models.timeout(ofLevel: level, at: place(of: slot))
    }

    func basis(_ slot: Int, _ level: Int) -> TimeoutBasis { models.basis(ofLevel: level, at: place(of: slot)) }
    func limits(_ slot: Int, _ level: Int) -> TimeoutLimits { models.limits(ofLevel: level, at: place(of: slot)) }
    func outlook(_ slot: Int) -> Outlook { models.outlook(at: place(of: slot)) }
    /// Nil for a baseline.
    func adaptiveNode(_ slot: Int) -> AdaptiveNode? { models.adaptiveNode(at: place(of: slot)) }

    /// The φ that a silence reaches when the timeout expires.
    func thresholdPhi(_ slot: Int, _ level: Int) -> Double? {
        guard !hasRuleOfJob(slot, level), let timeout = timeout(slot, level) else { return nil }
        return models.phi(slot, after: max(0, timeout))
    }

    func provisionalBudget(_ slot: Int, _ level: Int) -> ProvisionalBudget? {
        if hasRuleOfJob(slot, level) { return nil }
        return limits(slot, level).provisionalBudget
    }
}
