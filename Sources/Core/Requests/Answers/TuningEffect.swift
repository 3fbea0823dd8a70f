import PhiAccrual

/// What people feel of a policy. What-if, suggestions, and replays all use this yardstick, which needs no opinion on whether a
/// suspicion was false.
package struct PolicyCosts: Codable, Hashable, Sendable {
    package var suspicions: Int
    /// The suspicions that lasted long enough to alert; nil if alerts follow another level.
    package var alerts: Int?
    /// The timeout of the median node: after this silence, its crash is found.
    package var timeoutSeconds: Double?

    package init(suspicions: Int = 0, alerts: Int? = nil, timeoutSeconds: Double? = nil) {
        self.suspicions = suspicions
        self.alerts = alerts
        self.timeoutSeconds = timeoutSeconds
    }
    private enum CodingKeys: String, CodingKey {
        case suspicions, alerts
        case timeoutSeconds = "timeout_seconds"
    }

    /// Such as "no alerts" or "1 alert".
    package static func phrase(_ count: Int, _ noun: String) -> String {
        count == 0 ? "no \(noun)s" : counted(count, noun)
    }
}

/// What another policy would have changed in some period.
package struct TuningEffect: Codable, Hashable, Sendable {
    package var before: PolicyCosts
    package var after: PolicyCosts
    /// The length of the period.
    package var seconds: Double
    /// False if heartbeats were replayed; true if the counts follow from the lengths of past silences.
    package var isEstimate: Bool

    package init(before: PolicyCosts, after: PolicyCosts, seconds: Double, isEstimate: Bool) {
        self.before = before
        self.after = after
        self.seconds = seconds
        self.isEstimate = isEstimate
    }
    private enum CodingKeys: String, CodingKey {
        case before, after, seconds
        case isEstimate = "estimate"
    }

    /// Both sides of the trade, such as "no suspicions instead of 8, and no alerts instead of 5. A silent crash is found 35 s after
    /// the last heartbeat instead of 15 s."
    package var comparison: String {
        let text = comparisonOfCounts
        guard let old = before.timeoutSeconds?.formattedDuration, let new = after.timeoutSeconds?.formattedDuration
        else {
            return text
        }
        return
            "\(text) A silent crash is found \(new) after the last heartbeat\(new == old ? ", as now" : " instead of \(old)")."
    }

    /// The first sentence of `comparison`.
    var comparisonOfCounts: String {
        var text = Self.compare(after.suspicions, with: before.suspicions, "suspicion")
        if let old = before.alerts, let new = after.alerts, old + new > 0 {
            text += ", and " + Self.compare(new, with: old, "alert")
        }
        return text + (isEstimate ? " (estimated)." : ".")
    }

    private static func compare(_ new: Int, with old: Int, _ noun: String) -> String {
        PolicyCosts.phrase(new, noun) + (new == old ? ", as now" : " instead of \(old)")
    }
}

/// Answer to `suggest`.
package struct SuggestAnswer: Codable, Hashable, Sendable {
    /// A setting for one node or one group.
    package struct Suggestion: Codable, Hashable, Sendable {
        /// Nil if the setting is for a node.
        package var group: String?
        /// As `group/name`; nil if the setting is for a group.
        package var node: String?
        /// For the first level, such as `after=35s`.
        package var setting: String
        /// A line for a shell. It also raises the maximum of a later level, if that would cut the setting short.
        package var command: String
        package var effect: TuningEffect
        /// What happened, and what the setting would have changed.
        package var sentences: [String]

        package init(
            for scope: PolicyScope, setting: String, command: String, effect: TuningEffect, sentences: [String]
        ) {
            if case .group(let name) = scope { group = name }
            if case .node(let identity) = scope { node = identity.description }
            self.setting = setting
            self.command = command
            self.effect = effect
            self.sentences = sentences
        }

        package var lines: [String] { sentences + ["    " + command] }
    }
    /// The length of the period that was examined.
    package var seconds: Double
    /// Those that avoid the most come first.
    package var suggestions: [Suggestion] = []
    /// Why further nodes that were often suspected have no suggestion here.
    package var notes: [String] = []

    package init(seconds: Double) { self.seconds = seconds }

    /// - Parameter source: What the period is of, such as "history".
    package func lines(from source: String) -> [String] {
        let head =
            "Phi has \(PolicyCosts.phrase(suggestions.count, "suggestion")) from \(seconds.formattedDuration) of \(source)"
        guard !suggestions.isEmpty || !notes.isEmpty else { return ["\(head): no node keeps outlasting its timeout."] }
        return ["\(head)."] + suggestions.flatMap { [""] + $0.lines } + (notes.isEmpty ? [] : [""] + notes)
    }
}
