// Policies of groups and single nodes, and their change while nodes are watched.

extension Detector {
    /// Replaces the policies. Open deadlines move at once, and verdicts with them: a node whose silence exceeds its new
    /// timeout is suspected at the next step; a suspected node whose silence does not is trusted again.
    ///
    /// - Parameter isGradual: Whether only the first nodes get their policies now, and the others in the next steps (`advance`), so
    ///   that no deadline waits until all have theirs. `isChangingPolicies` is true until then.
    /// - Precondition: The table has the same levels by name, no policy that the model refuses, and is not too large.
    /// - Complexity: Linear in the number of nodes.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func apply(
        _ policies: PolicyTable, isGradual: Bool = false, at now: Instant, into events: inout [Event]
    ) {
        precondition(policies.levels.map(\.name) == levels.map(\.name), "a detector keeps its levels")
        if plans.replace(policies) { setThresholds(of: plans.unnamed) }
        policyChange.begin(slots: nodes.slots.count)
        repeat { continuePolicyChange(at: now, into: &events) } while isChangingPolicies && !isGradual
    }

    /// Whether some nodes still have the policies of before a gradual change.
    package var isChangingPolicies: Bool { policyChange.isUnfinished }

    /// Gives the next nodes their policies.
    mutating func continuePolicyChange(at now: Instant, into events: inout [Event]) {
        for slot in policyChange.advance(slots: nodes.slots.count) where nodes.isInUse(slot) {
            applyPolicies(to: slot, at: now, into: &events)
        }
    }

    /// Gives a node the policies of its name.
    private mutating func applyPolicies(to slot: Int, at now: Instant, into events: inout [Event]) {
        let (old, new) = (Int(nodes[slot].plan), plan(for: nodes.coldStates[slot].identity))
        guard old != Int(new) else { return }
        let (before, after) = (plans.effectivePolicies[old], plans.effectivePolicies[Int(new)])
        let isNew = levels.indices.map { before[$0].policy != after[$0].policy }
        for level in levels.indices where isNew[level] {
            guard infeasibleBudgets.remove(&nodes[slot], level, before[level].policy) else { continue }
            var notice = notice(.budgetFeasible, slot, at: now)
            (notice.level, notice.effectivePolicy) = (level, before[level])
            events.append(.notice(notice))
        }
        // The bounds of a level depend on the other levels, so all timeouts may change.
        let changes = levels.indices.map { level in
            PolicyChange(level: level, isPolicyNew: isNew[level], timeoutBefore: timeout(slot, level))
        }
        setPlan(new, of: slot)
        if isNew.contains(true) || nodes[slot].isJob { apply(changes, slot, at: now, into: &events) }
    }

    // MARK: Plans

    func effectivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy {
        plans.effectivePolicies[Int(nodes[slot].plan)][level]
    }
    @inline(__always) func threshold(_ slot: Int, _ level: Int) -> Model.Threshold {
        thresholds[Int(nodes[slot].plan), level]
    }

    /// The plan of a name; nil: of nodes whose name is unknown. Its thresholds are known.
    mutating func plan(for identity: NodeIdentity?) -> UInt32 {
        let (plan, isNew) = plans.number(for: identity)
        if isNew { setThresholds(of: plan) }
        return plan
    }

    /// - Precondition: The plan comes from `plan(for:)`, and no other plan was given to a node since.
    mutating func setPlan(_ plan: UInt32, of slot: Int) {
        plans.add(1, to: plan)
        plans.add(-1, to: nodes[slot].plan)
        nodes[slot].plan = plan
    }

    mutating func setThresholds(of plan: UInt32) {
        let row = Model.thresholds(for: plans.effectivePolicies[Int(plan)].map(\.policy))
        if Int(plan) == thresholds.rowCount {
            thresholds.appendRow { row[$0] }
        } else {
            thresholds.setRow(Int(plan)) { row[$0] }
        }
    }

    /// Applies the new policies of some levels of a node.
    private mutating func apply(_ changes: [PolicyChange], _ slot: Int, at now: Instant, into events: inout [Event]) {
        for change in changes where change.isPolicyNew {
            nodes[slot, change.level] = Model.levelState(of: threshold(slot, change.level))
        }
        let before = nodes[slot].state
        // A node that was not heard yet has no timeout, even if its group has a usual interval.
        guard before.phase != .new else { return }
        updateLevels(slot, after: nil)
        guard before.isWatched else { return }
        let silence = max(0, now.nanoseconds.subtractingSaturated(nodes[slot].lastArrival))
        for change in changes {
            guard let timeout = timeout(slot, change.level) else {
                // If the node was not heard since it was restored or expected, its deadline does not come from the
                // policy.
                guard change.timeoutBefore != nil else { continue }
                let time = timeoutWithoutInterval(slot, change.level)
                schedule.set(slot, change.level, time, after: now.nanoseconds)
                continue
            }
            guard change.isPolicyNew || timeout != change.timeoutBefore else { continue }
            let due = start(ofTimeout: change, slot).addingSaturated(timeout)
            // Retention counts from the suspicion, so that a new policy does not restart it.
            if due <= now.nanoseconds, before.isSuspected(atLevel: change.level) { continue }
            // A deadline in the past takes effect now: no event lies in the past.
            schedule.set(
                slot, change.level, to: max(due, now.nanoseconds, nodes.coldStates[slot].spared.countsFrom ?? .min))
            let isByClosing = change.level == 0 && isClosingDecisive(slot, at: now.nanoseconds)
            let isByReport = change.level == 0 && hasFailedJob(slot)
            if due > now.nanoseconds, !isByClosing, !isByReport {
                nodes[slot].state.clearSuspicion(atLevel: change.level)
            }
        }
        if before.isSuspectedAnywhere, !nodes[slot].state.isSuspectedAnywhere {
            nodes.coldStates[slot].delayed = nil
            nodes.coldStates[slot].hasKnownCause = false
        }
        rearm(slot)
        var evidence = evidence(slot, silence: silence, ownLate: 0)
        evidence.isByPolicy = true
        emitTransitions(slot, at: now, from: before, evidence: evidence, into: &events)
    }

    /// From when on a new timeout counts. It keeps what exempt times added to the old deadline, and what an earlier run took from it.
    private func start(ofTimeout change: PolicyChange, _ slot: Int) -> Int64 {
        let (arrival, deadline) = (nodes[slot].lastArrival, schedule[slot, change.level])
        let isRestored = nodes.coldStates[slot].spared.countsFrom != nil
        let isDelayed = nodes.coldStates[slot].delayed != nil
        if isRestored || isDelayed, nodes[slot].state.isSuspected(atLevel: change.level) { return lastHeard(slot) }
        guard deadline != DeadlineSchedule.none, let before = change.timeoutBefore else { return arrival }
        return max(isRestored ? .min : arrival, deadline.subtractingSaturated(before))
    }
}

/// Which slots get their policies next while these change. A further change begins where the last one is, so that each slot has its
/// turn however often policies change.
struct PolicyChangeProgress: Sendable {
    private var next = 0
    /// Number of slots that may have the policies of before.
    private var left = 0
    /// Number of all slots at the last step.
    private var known = 0

    /// Slots in one step. Young nodes take some 50 µs each, since they choose their timeouts anew.
    private static let slotsPerStep = 64

    var isUnfinished: Bool { left > 0 }

    mutating func begin(slots count: Int) { (left, known) = (count, count) }

    /// The slots of the next step.
    mutating func advance(slots count: Int) -> Range<Int> {
        // New slots lie on the way.
        left += max(0, count - known)
        known = count
        let first = next < count ? next : 0
        next = min(count, first + min(left, Self.slotsPerStep))
        left = next > first ? left - (next - first) : 0
        return first..<next
    }
}

private struct PolicyChange {
    var level: Int
    /// Whether the level's own policy changed.
    var isPolicyNew: Bool
    /// The level's timeout before the change, in nanoseconds.
    var timeoutBefore: Int64?
}

/// Numbers the distinct sets of effective policies ("plans") that nodes have. The number of a plan that no node has any more is given
/// to another.
struct PolicyInterner: Sendable {
    private(set) var policies: PolicyTable
    /// Per plan and level.
    private(set) var effectivePolicies: [[PolicyTable.EffectivePolicy]] = []
    /// The plan of nodes whose name is unknown.
    private(set) var unnamed: UInt32 = 0
    private var numbers: [[PolicyTable.EffectivePolicy]: UInt32] = [:]
    /// Number of nodes per plan. The plan of unnamed nodes has one more, so that it always exists.
    private var nodeCounts: [Int] = []
    private var vacant: [UInt32] = []

    init(policies: PolicyTable) {
        self.policies = policies
        _ = number(of: effectivePolicies(of: nil))
        add(1, to: unnamed)
    }

    /// Changes the policies of names. Nodes keep their plans until they are given others.
    /// - Returns: Whether the plan of unnamed nodes is a new one.
    mutating func replace(_ policies: PolicyTable) -> Bool {
        precondition(!policies.isTooLarge, "too many overrides")
        self.policies = policies
        let (plan, isNew) = number(of: effectivePolicies(of: nil))
        add(1, to: plan)
        add(-1, to: unnamed)
        unnamed = plan
        return isNew
    }

    /// - Returns: The plan of a name, and whether it is a new one.
    mutating func number(for identity: NodeIdentity?) -> (plan: UInt32, isNew: Bool) {
        policies.isUniform ? (unnamed, false) : number(of: effectivePolicies(of: identity))
    }

    private func effectivePolicies(of identity: NodeIdentity?) -> [PolicyTable.EffectivePolicy] {
        policies.levels.indices.map { policies.effectivePolicy(identity, level: $0) }
    }

    private mutating func number(of plan: [PolicyTable.EffectivePolicy]) -> (plan: UInt32, isNew: Bool) {
        if let known = numbers[plan] { return (known, false) }
        let number = vacant.popLast() ?? UInt32(effectivePolicies.count)
        if Int(number) == effectivePolicies.count {
            effectivePolicies.append(plan)
            nodeCounts.append(0)
        }
        effectivePolicies[Int(number)] = plan
        numbers[plan] = number
        return (number, true)
    }

    /// Notes that more or fewer nodes have a plan.
    mutating func add(_ count: Int, to plan: UInt32) {
        nodeCounts[Int(plan)] += count
        guard nodeCounts[Int(plan)] == 0 else { return }
        numbers[effectivePolicies[Int(plan)]] = nil
        vacant.append(plan)
    }
}
