extension Detector {
    /// Applies an input, which may come from a recording.
    ///
    /// Ignores policies with other levels, policies that the model refuses, and a policy table that is too large.
    package mutating func apply(_ input: DetectorInput, into events: inout [Event]) {
        switch input {
        case .announcement(let identity, let key, let now): announce(identity, key: key, at: now, into: &events)
        case .expectation(let identity, let key, let until, let now):
            expect(identity, key: key, until: until, at: now, into: &events)
        case .noExpectation(let key, let now): expectNoLonger(key, at: now, into: &events)
        case .absence(let key, let time, let now):
            if let slot = nodes.slot(of: key), !nodes[slot].isJob { clocks.away(slot, for: time, in: nodes, at: now) }
        case .heartbeats(let batch, let now): receive(batch.span, at: now, into: &events)
        case .advance(let now): advance(to: now, into: &events)
        case .ignoredSilence(let start, let end): ignoreSilence(from: start, to: end)
        case .queued(let heartbeats, let now): heartbeats.apply(to: &clocks, in: &nodes, at: now)
        case .timestampUncertainty(let nanoseconds): timestampUncertainty = nanoseconds
        case .backlog(let hasBacklog): self.hasBacklog = hasBacklog
        case .policies(let policies, let isGradual, let now):
            guard policies.levels.map(\.name) == levels.map(\.name), !policies.isTooLarge else { break }
            if refusal(of: policies) == nil { apply(policies, isGradual: isGradual, at: now, into: &events) }
        case .rules(let rules, let now): apply(rules, at: now, into: &events)
        case .pause(let key, let until, let reason, let endsWhenHeard, let now):
            pause(key, Pause(until: until, reason: reason, endsWhenHeard: endsWhenHeard), at: now, into: &events)
        case .resumption(let key, let now): resume(key, at: now, into: &events)
        case .forgetting(let key, let now): forget(key, at: now, into: &events)
        case .closing(let connection, let now): close(connection, at: now, into: &events)
        case .carrier(let report, let now):
            report.apply(to: &holds, &learner, in: &nodes, clocks: &clocks, at: now, into: &events)
        case .peerAnswer(let answer, let now):
            if let slot = nodes.slot(of: answer.node) { clocks.answered(slot, answer, in: nodes, at: now) }
        case .refusal(let heartbeats, let key, _): nodes.noteRefused(heartbeats, of: key)
        case .commonCause(let keys, _):
            for slot in keys.compactMap({ nodes.slot(of: $0) }) { nodes[verdictsOf: slot].noteKnownCause() }
        case .ping(let ping, let now): receive(ping, at: now, into: &events)
        case .sharedJob(let job, let key, let now): adopt(job, of: key, at: now, into: &events)
        case .wallOffset(let offset, let now): jobs.setWallOffset(offset, in: &nodes, clocks: &clocks, at: now)
        }
    }

    /// Why the model refuses these policies; nil if it accepts them.
    package func refusal(of policies: PolicyTable) -> InvalidPolicy? { configuration.refusal(of: policies) }

    /// Replaces the policies. A node whose silence exceeds its new timeout is suspected at the next step. No suspicion ends.
    ///
    /// - Parameter isGradual: Whether most nodes get their policies in the next calls of `advance`, so that no deadline waits for them.
    /// - Precondition: The table has the same levels by name, no policy that the model refuses, and is not too large.
    package mutating func apply(
        _ policies: PolicyTable, isGradual: Bool = false, at now: Instant, into events: inout [Event]
    ) {
        precondition(policies.levels.map(\.name) == levels.map(\.name), "a detector keeps its levels")
        nodes.replace(policies)
        policyChange.begin(slots: nodes.slots.count)
        repeat { continuePolicyChange(at: now, into: &events) } while isChangingPolicies && !isGradual
    }

    mutating func continuePolicyChange(at now: Instant, into events: inout [Event]) {
        for slot in policyChange.advance(slots: nodes.slots.count) where nodes.isInUse(slot) {
            let hasChanged = learner.adoptPolicies(slot, in: &nodes, budgets: &budgets, at: now, into: &events)
            if hasChanged { clocks.settingsChanged(slot, in: nodes, at: now) }
        }
    }

    mutating func apply(_ rules: RuleTable, at now: Instant, into events: inout [Event]) {
        let before = nodes.settings.rules
        nodes.replace(rules)
        guard rules.differsInTimes(from: before) else { return }
        for slot in nodes.slots where nodes.isInUse(slot) {
            let terms = nodes.job(slot)?.terms
            applyRules(to: slot, at: now)
            jobs.retractSuspicion(slot, formerTerms: terms, in: &nodes, clocks: &clocks, at: now, into: &events)
        }
    }

    mutating func applyRules(to slot: Int, at now: Instant) {
        if jobs.configure(slot, in: &nodes, at: now) { return clocks.jobChanged(slot, in: nodes, at: now) }
        clocks.settingsChanged(slot, in: nodes, at: now)
    }
}
