import PhiAccrual

/// What an operator asks for: a whole policy, or only other bounds for the policy that applies.
package enum PolicyEdit: Hashable, Sendable, CustomStringConvertible {
    case whole(Policy)
    /// A bound that is nil stays as it is.
    case bounds(after: TimeoutBound?, within: TimeoutBound?)

    /// Reads a policy, or `after=7s`, `within=5s`, or both.
    package init(parsing text: String) throws(ControlError) {
        let names = text.split(separator: ",").map { $0.prefix { $0 != "=" }.trimmedSetting }
        let hasOnlyBounds = !names.isEmpty && names.allSatisfy { $0 == "after" || $0 == "within" }
        do {
            // Bounds are written in the same way after any rule.
            let policy = try Policy(parsing: hasOnlyBounds ? "phi=1,\(text)" : text)
            self = hasOnlyBounds ? .bounds(after: policy.after, within: policy.within) : .whole(policy)
        } catch {
            guard hasOnlyBounds else { throw ControlError(.invalidPolicy, error.description) }
            throw ControlError(.invalidPolicy, "invalid setting \"\(text)\": \(error.reason)".escapingControls)
        }
    }

    /// The notation that `init(parsing:)` reads.
    package var description: String {
        switch self {
        case .whole(let policy): return policy.description
        case .bounds(let after, let within):
            let parts = [after.map { "after=\($0)" }, within.map { "within=\($0)" }]
            return parts.compactMap(\.self).joined(separator: ",")
        }
    }

    /// The policy that takes the place of the present one.
    package func applied(to present: Policy) throws(ControlError) -> Policy {
        switch self {
        case .whole(let policy): return policy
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
