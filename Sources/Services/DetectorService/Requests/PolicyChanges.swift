import PhiAccrual
import PhiEvents
import PhiRequests

// What operators may change in policies.

/// The policy that an operator has given a scope at one level, at this detector or at another one of its cluster.
struct PolicyChange {
    let level: String
    let scope: PolicyScope
    /// Nil removes the tuned policy.
    let policy: Policy?

    var sharedChange: SharedChange {
        policy.map { .put(.tuning(level: level, scope, $0)) } ?? .remove(.tuning(level: level, scope))
    }
}

extension WatchedFleet {
    /// - Parameter repeating: Whether to apply and report a tuning that is in effect already.
    /// - Returns: What is to be persisted and published, before the events that follow from it.
    mutating func tune(_ tunings: [PolicyChange], repeating: Bool, at now: Instant) -> [Feed.Input] {
        var policies = detector.policies
        var notices: [Feed.Input] = []
        for tuning in tunings {
            guard let level = policies.level(named: tuning.level) else { continue }
            let origin = Origin(.tune, for: tuning.scope)
            let former = policies.effectivePolicy(within: tuning.scope, level: level)
            let tuned = former.origin == origin ? former.policy : nil
            guard repeating || tuned?.description != tuning.policy?.description else { continue }
            policies.set(tuning.policy, level: level, from: origin)
            let effective = policies.effectivePolicy(within: tuning.scope, level: level)
            notices.append(
                .numbered(.tuned(level: tuning.level, tuning.scope, tuning.policy, effectivePolicy: effective, at: now))
            )
        }
        if !notices.isEmpty { apply(.policies(policies, isGradual: true, at: now)) }
        return notices
    }

    /// The policies after a request of `phi tune`, and the index of its level. Nothing is applied.
    func policies(after request: TuneRequest, at now: Instant) throws(ControlError) -> (
        policies: PolicyTable, level: Int
    ) {
        var policies = detector.policies
        let level = try level(named: request.level, in: policies)
        if request.edit != nil {
            try check(request.scope)
        } else if !policies.entries.contains(where: {
            $0.level == level && $0.origin == Origin(.tune, for: request.scope)
        }) {
            throw ControlError(
                .refused,
                "nothing to remove: 'phi tune' has set no policy of level \(request.level) for \(request.scope)")
        }
        let policy = try request.edit.map { edit throws(ControlError) in
            try self.policy(after: edit, for: request.scope, level: level, at: now)
        }
        policies.set(policy, level: level, from: Origin(.tune, for: request.scope))
        try check(policies)
        if let contradiction = policies.contradiction(within: request.scope) {
            throw ControlError(.invalidPolicy, contradiction)
        }
        return (policies, level)
    }

    /// The index of the level that a question of `phi tune --what-if` is about.
    /// - Throws: If its setting is not valid for its scope.
    func level(of request: WhatIfRequest, at now: Instant) throws(ControlError) -> Int {
        var policies = detector.policies
        let level =
            try request.level.map { name throws(ControlError) in try self.level(named: name, in: policies) } ?? 0
        guard request.nodes == nil else { return level }
        try check(request.scope)
        let policy = try policy(after: request.edit, for: request.scope, level: level, at: now)
        policies.set(policy, level: level, from: Origin(.tune, for: request.scope))
        try check(policies)
        return level
    }

    private func policy(after edit: PolicyEdit, for scope: PolicyScope, level: Int, at now: Instant)
        throws(ControlError) -> Policy
    {
        // A policy for a job or its group replaces the job's due time, which is far more than a change of a bound.
        if edit.wholePolicy == nil, let job = firstJobWithOwnRule(in: scope, level: level, at: now) {
            throw ControlError(
                .invalidPolicy,
                "cannot set \(edit), because \(job) is a job, whose timeout comes from its due time: give the job a grace time instead"
            )
        }
        return try edit.applied(in: detector.policies, to: scope, level: level)
    }

    private func firstJobWithOwnRule(in scope: PolicyScope, level: Int, at now: Instant) -> NodeIdentity? {
        let nodes: [(key: NodeKey, identity: NodeIdentity)] =
            switch scope {
            case .everyone: []  // jobs keep their rule
            case .group(let name): detector.inspector.identities.filter { $0.identity.group == name }
            case .node(let identity): [(NodeKey(of: identity), identity)]
            }
        return nodes.first { node in
            detector.inspector.job(of: node.key, at: now) != nil
                && detector.status(of: node.key, at: now)?.levels[level].effectivePolicy.origin.source == .job
        }?.identity
    }

    /// Throws if a policy for this scope would change nothing.
    private func check(_ scope: PolicyScope) throws(ControlError) {
        let hasNodes =
            switch scope {
            case .everyone: true
            case .group(let name): detector.inspector.hasNodes(inGroup: name)
            case .node(let identity): detector.knows(NodeKey(of: identity))
            }
        guard !hasNodes, sharing?.nodes.nodes.contains(where: { scope.covers($0.identity) }) != true else { return }
        throw ControlError(
            .noMatch,
            "no node matches \(scope), so nothing was changed for it: 'phi status --all' lists the watched nodes; "
                + "for nodes to come, set the policy in the configuration")
    }

    /// Throws if the detector cannot apply these policies.
    private func check(_ policies: PolicyTable) throws(ControlError) {
        if let refusal = detector.refusal(of: policies) {
            throw ControlError(.invalidPolicy, refusal.description)
        }
        guard !policies.isTooLarge else {
            throw ControlError(
                .refused,
                "cannot set the policy: \(PolicyTable.maxScopes) groups and nodes, the maximum, "
                    + "already have their own policies"
            )
        }
    }

    private func level(named name: String, in policies: PolicyTable) throws(ControlError) -> Int {
        if let level = policies.level(named: name) { return level }
        let known = policies.levels.map(\.name).joined(separator: ", ")
        throw ControlError(
            .unknownLevel, "unknown level \"\(name.escapingControls)\": expected one of \(known)")
    }
}

extension PolicyTable {
    private static let maxHiddenChanges = 5

    /// The line for a shell that gives a scope its policy in the former table back.
    func command(restoring former: PolicyTable, for scope: PolicyScope, level: Int) -> String {
        let wanted = former.effectivePolicy(within: scope, level: level)
        let name = levels[level].name
        let removal = "phi tune --unset \(name.quotedForShell)\(scope.options)"
        func command(_ edit: PolicyEdit) -> String { "phi tune \("\(name)=\(edit)".quotedForShell)\(scope.options)" }
        guard wanted.origin == Origin(.tune, for: scope) else { return removal }
        if let edit = edit(giving: wanted.policy, to: scope, level: level) { return command(edit) }
        var untuned = self
        untuned.set(nil, level: level, from: wanted.origin)
        let setting = command(untuned.edit(closestTo: former, for: scope, level: level))
        return untuned == self ? setting : "\(removal) && \(setting)"
    }

    /// A sentence for each tuned policy that keeps a change of the configuration from its nodes.
    func hiddenChanges(since former: PolicyTable) -> [String] {
        let tuned = entries.filter { $0.origin.source == .tune }
        guard !tuned.isEmpty else { return [] }
        let old = former.configured
        let new = configured
        let hiding = tuned.filter { entry in
            old.effectivePolicy(within: entry.origin.scope, level: entry.level).policy
                != new.effectivePolicy(within: entry.origin.scope, level: entry.level).policy
        }
        let sentences = hiding.prefix(Self.maxHiddenChanges).map { entry in
            let level = levels[entry.level].name
            return
                "the new policy of level \(level) has no effect on \(entry.origin.scope), because 'phi tune' has set \(entry.policy): "
                + "to remove that, run phi tune --unset \(level)\(entry.origin.scope.options)"
        }
        return sentences
            + (hiding.count > sentences.count ? ["'phi tune' lists further policies that hide the change"] : [])
    }
}
