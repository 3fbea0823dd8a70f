import PhiAccrual
import PhiEvents

/// What an operator asks for: a whole policy, or only another threshold or other bounds for the policy that applies.
package enum PolicyEdit: Hashable, Sendable, CustomStringConvertible {
    case whole(Policy)
    /// A bound that is nil stays as it is.
    case bounds(after: TimeoutBound?, within: TimeoutBound?)
    /// A fixed threshold of φ, or nil for one that adapts. A bound that is nil stays as it is.
    case threshold(Double?, after: TimeoutBound?, within: TimeoutBound?)

    /// Reads a policy, `threshold=auto`, or `after=7s`, `within=5s`, or both.
    package init(parsing text: String) throws(ControlError) {
        let parts = text.split(separator: ",")
        let names = parts.map { $0.prefix { $0 != "=" }.trimmedSetting }
        let hasOnlyBounds = !names.isEmpty && names.allSatisfy { $0 == "after" || $0 == "within" }
        let isAuto = parts.first?.filter { !$0.isWhitespace } == "threshold=auto"
        do {
            // Bounds are written in the same way after any rule.
            if hasOnlyBounds {
                let policy = try Policy(parsing: "phi=1,\(text)")
                self = .bounds(after: policy.after, within: policy.within)
            } else if names.first == "threshold" {
                let policy = try Policy(parsing: isAuto ? "threshold=1\(text.drop { $0 != "," })" : text)
                self = .threshold(isAuto ? nil : policy.phi, after: policy.after, within: policy.within)
            } else {
                self = .whole(try Policy(parsing: text))
            }
        } catch {
            guard hasOnlyBounds || isAuto else { throw ControlError(.invalidPolicy, error.description) }
            throw ControlError(.invalidPolicy, "invalid setting \"\(text)\": \(error.reason)".escapingControls)
        }
    }

    /// Nil if only parts of the present policy change.
    package var wholePolicy: Policy? { if case .whole(let policy) = self { policy } else { nil } }

    package var changesOnlyBounds: Bool { if case .bounds = self { true } else { false } }

    /// The notation that `init(parsing:)` reads.
    package var description: String {
        switch self {
        case .whole(let policy): return policy.description
        case .threshold(let phi, let after, let within):
            let rule = phi.map { Policy(.threshold($0)).description } ?? "threshold=auto"
            let bounds = PolicyName.bounds(after: after, within: within)
            return bounds.isEmpty ? rule : "\(rule),\(bounds)"
        case .bounds(let after, let within): return PolicyName.bounds(after: after, within: within)
        }
    }

    /// The policy that takes the place of the one that a scope has at a level.
    package func applied(in policies: PolicyTable, to scope: PolicyScope, level: Int) throws(ControlError) -> Policy {
        try applied(
            to: policies.effectivePolicy(within: scope, level: level).policy,
            adapting: policies.adaptingPolicy(within: scope, level: level))
    }

    /// The policy that takes the place of the present one.
    /// - Parameter adapting: The policy to whose rule `threshold=auto` returns.
    package func applied(to present: Policy, adapting: @autoclosure () -> Policy = Level.standard[0].policy)
        throws(ControlError) -> Policy
    {
        switch self {
        case .whole(let policy): return policy
        case .threshold(let phi, let after, let within):
            var policy = present
            // A fixed timeout has no bounds to keep.
            if case .timeout = present.rule { policy = adapting() }
            if let phi {
                policy.rule = .threshold(phi)
            } else if !policy.isAdapting {
                let former = adapting()
                policy = Policy(
                    former.rule, after: present.after ?? former.after, within: present.within ?? former.within)
            }
            return try PolicyEdit.bounds(after: after, within: within).applied(to: policy)
        case .bounds(let after, let within):
            if case .timeout = present.rule {
                throw ControlError(
                    .invalidPolicy,
                    "cannot set \(self), because the present policy is the fixed \(present): set another timeout=, or a policy that adapts"
                )
            }
            let policy = Policy(present.rule, after: after ?? present.after, within: within ?? present.within)
            // The new bound may contradict the one that stays.
            do { return try Policy(parsing: policy.description) } catch {
                throw ControlError(
                    .invalidPolicy, "cannot set \(self), because \(error.reason): set both, separated by a comma")
            }
        }
    }
}

extension PolicyTable {
    /// The shortest edit that gives a scope this policy. Nil if there is none: a threshold cannot remove the bounds that it inherits.
    package func edit(giving wanted: Policy, to scope: PolicyScope, level: Int) -> PolicyEdit? {
        let present = effectivePolicy(within: scope, level: level).policy
        let after = wanted.after == present.after ? nil : wanted.after
        let within = wanted.within == present.within ? nil : wanted.within
        let bounds = [(after, within), (wanted.after, wanted.within)].filter { $0 != nil || $1 != nil }
        var edits = bounds.map { PolicyEdit.bounds(after: $0, within: $1) }
        if case .threshold(let phi) = wanted.rule {
            edits += [
                .threshold(phi, after: after, within: within),
                .threshold(phi, after: wanted.after, within: wanted.within),
            ]
        } else {
            edits += [.threshold(nil, after: nil, within: nil), .whole(wanted)]
        }
        return edits.first { (try? $0.applied(in: self, to: scope, level: level)) == wanted }
    }

    /// The same, with the default bounds spelled out if that is necessary.
    package func edit(closestTo other: PolicyTable, for scope: PolicyScope, level: Int) -> PolicyEdit {
        let all = other.levels.indices.map { other.effectivePolicy(within: scope, level: $0).policy }
        let complete = TimeoutRule.completePolicies(all)[level]
        return edit(giving: all[level], to: scope, level: level)
            ?? .threshold(
                complete.phi, after: complete.after ?? Level.standard[0].policy.after, within: complete.within)
    }

    /// The table without what `phi tune` has set.
    package var configured: PolicyTable {
        var table = PolicyTable(levels: levels)
        for entry in entries where entry.origin.source != .tune {
            table.set(entry.policy, level: entry.level, from: entry.origin)
        }
        return table
    }

    /// The configured policy of a scope if its threshold adapts, and otherwise that of the level, or the default.
    fileprivate func adaptingPolicy(within scope: PolicyScope, level: Int) -> Policy {
        let candidates = [configured.effectivePolicy(within: scope, level: level).policy, levels[level].policy]
        return candidates.first(where: \.isAdapting) ?? Level.standard[min(level, 1)].policy
    }
}

extension TimeoutBound {
    /// - Parameter interval: That of a node, in seconds.
    package func seconds(atInterval interval: Double) -> Double {
        switch self {
        case .time(let time): time.seconds
        case .intervals(let count): count * interval
        case .never: .infinity
        }
    }
}
