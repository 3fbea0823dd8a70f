// What the settings mean for one node. Times are nanoseconds, as the models give them.

extension NodeTable {
    @inline(__always) func rules(_ slot: Int) -> NodeRules { settings.rules(ofGroup: self[slot].group) }

    /// The node's expected gap between two heartbeats; zero while it is unknown.
    func interval(_ slot: Int) -> Duration { .nanoseconds(models[slot].expectedGap ?? 0) }

    /// Nil keeps the node for ever.
    func retention(_ slot: Int) -> Duration? {
        let interval = retainedIntervalOfJob(slot) ?? models[slot].expectedGap
        return rules(slot).retention(forInterval: interval).map { .nanoseconds($0) }
    }

    /// Nil if the node may stay away for ever, although it is expected.
    func joinWithin(_ slot: Int) -> Duration? {
        let isHeard = self[slot].state.phase != .new || models[slot].samples > 0
        return rules(slot).joinWithin(forInterval: isHeard ? models[slot].expectedGap : nil).map { .nanoseconds($0) }
    }

    func effectivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy {
        settings.plans.effectivePolicies[Int(self[slot].plan)][level]
    }

    /// The policy that gives the node its timeout, as events and answers name it.
    func decisivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy {
        JobTimeout(slot, level, in: self)?.ownPolicy ?? effectivePolicy(slot, level)
    }

    @inline(__always) func threshold(_ slot: Int, _ level: Int) -> Model.Threshold {
        settings.thresholds[Int(self[slot].plan), level]
    }

    /// Nil while the node's interval is unknown.
    @inline(__always) func timeout(_ slot: Int, _ level: Int) -> Int64? {
        guard let ofJob = jobTimeout(slot, level) else { return timeoutOfPolicy(slot, level) }
        return ofJob.time
    }

    @inline(__always) func timeoutOfPolicy(_ slot: Int, _ level: Int) -> Int64? {
        models[slot].timeout(until: threshold(slot, level), in: self[slot, level])
    }

    /// The longest timeout that the node's policies allow at a level; nil without a maximum.
    func maximumTimeout(_ slot: Int, _ level: Int) -> Int64? {
        settings.thresholds.withRow(Int(self[slot].plan)) { models[slot].maximumTimeout(atLevel: level, under: $0) }
    }

    /// The φ that a silence reaches when the timeout expires.
    func thresholdPhi(_ slot: Int, _ level: Int) -> Double? {
        guard !hasRuleOfJob(slot, level), let timeout = timeout(slot, level) else { return nil }
        return models[slot].phi(after: max(0, timeout))
    }

    @inline(__always) func provisionalBudget(_ slot: Int, _ level: Int) -> ProvisionalBudget? {
        if hasRuleOfJob(slot, level) { return nil }
        return models[slot].provisionalBudget(of: threshold(slot, level), in: self[slot, level])
    }
}
