import PhiAccrual
import PhiEvents

// What a tune says to people.

extension TimeoutRange: CustomStringConvertible {
    public var description: String {
        guard let times else {
            return nodes == 0 ? "no node has this policy yet" : "not known yet (\(counted(nodes, "node")))"
        }
        var count = counted(nodes, "node")
        if let atMaximum, atMaximum > 0 {
            count += "; \(atMaximum) \(atMaximum == 1 ? "has" : "have") the longest timeout that the policy allows"
        }
        return "\(times) (\(count))"
    }

    private var times: String? {
        guard let shortest = minSeconds?.formattedDuration, let longest = maxSeconds?.formattedDuration,
            let median = medianSeconds?.formattedDuration
        else { return nil }
        return shortest == longest ? shortest : "\(shortest) to \(longest), median \(median)"
    }

    /// The thresholds of φ, such as `3.9 to 4.2`.
    package var thresholds: String? {
        guard let lowest = minPhi?.formattedToThreeDigits, let highest = maxPhi?.formattedToThreeDigits else {
            return nil
        }
        return lowest == highest ? lowest : "\(lowest) to \(highest)"
    }

    /// Without the median.
    package var span: String? {
        guard let shortest = minSeconds?.formattedDuration, let longest = maxSeconds?.formattedDuration else {
            return nil
        }
        return shortest == longest ? shortest : "\(shortest) to \(longest)"
    }

    /// Says where these timeouts will settle, and whether a bound overrules a stated threshold. Nil if there is nothing to say.
    /// - Parameter notation: That of the policy that gives them.
    package func outlook(afterDay: TimeoutRange?, under notation: String) -> String? {
        let policy = try? Policy(parsing: notation)
        func overruling(_ range: TimeoutRange) -> String? {
            policy?.phi == nil
                ? nil : range.decidingBounds(minimum: policy?.after).map { "\($0) instead of the threshold" }
        }
        guard let afterDay, let settled = afterDay.span, !isAbout(afterDay) else {
            return overruling(self).map { "At present, \($0)." }
        }
        return
            "It will settle at about \(settled) within a day\(overruling(afterDay).map { ", and then \($0)" } ?? "")."
    }

    private func isAbout(_ other: TimeoutRange) -> Bool {
        zip([minSeconds, maxSeconds], [other.minSeconds, other.maxSeconds]).allSatisfy {
            abs(($0 ?? 0) - ($1 ?? 0)) <= 0.1 * ($0 ?? 0)
        }
    }

    private func decidingBounds(minimum: TimeoutBound?) -> String? {
        // A long minimum lifts the default maximum with it, so such nodes count as being at their maximum.
        if case .time(let time)? = minimum, minSeconds == time.seconds, maxSeconds == time.seconds {
            return "the minimum decides"
        }
        func clause(_ bound: String, _ count: Int?) -> String? {
            guard let count, count > 0 else { return nil }
            return "the \(bound) decides" + (count == nodes ? "" : " for \(counted(count, "node"))")
        }
        let clauses = [clause("minimum", atMinimum), clause("maximum", atMaximum)].compactMap(\.self)
        return clauses.isEmpty ? nil : clauses.joined(separator: " and ")
    }
}

extension TuneAnswer {
    /// The timeouts before and after, where they will settle, and the warning, for people.
    public var sentence: String { sentences(about: nil).joined(separator: " ") }

    package func sentences(about scope: PolicyScope?) -> [String] {
        [
            change(of: scope), allows.outlook(afterDay: afterDay, under: policy),
            jobs.map(Explanation.ownRule(ofJobs:)),
            warning.map { "Warning: \($0)." },
        ].compactMap(\.self)
    }

    private func change(of scope: PolicyScope?) -> String {
        var nodes = counted(allows.nodes, "node")
        if case .group(let name) = scope { nodes += " in group \(name)" }
        if case .node(let identity) = scope { nodes = identity.description }
        guard let now = allows.span else {
            let cause = allows.nodes == 0 ? "no node follows it yet" : "no timeout is known yet"
            return "At level \(level), the policy is now \(PolicyName.of(policy)), but \(cause)."
        }
        let subject = "At level \(level), the timeout of \(nodes.escapingControls)"
        guard let former = before?.span else { return "\(subject) is now \(now)." }
        return former == now ? "\(subject) is still \(now)." : "\(subject) is now \(now) instead of \(former)."
    }
}
