/// A name that version 0.1.0 used for something that has another name now.
///
/// `FormerName.all` is the only place that knows such names. Input may use either name, and JSON output has both.
package struct FormerName: Hashable, Sendable {
    package enum Place: Hashable, Sendable {
        /// A key of the configuration. It is valid wherever the present key is.
        case configuration
        case variable
        case flag(command: String)
        case json(Document)
    }
    /// A kind of JSON that version 0.1.0 wrote. HTTP and metrics are younger, and have no former names.
    package enum Document: Hashable, Sendable, CaseIterable {
        case status, tune, notice, replay, comparison, profile
    }

    package let place: Place
    /// The key of the enclosing object, or of the array that contains it. Nil: any.
    package let parent: String?
    package let former: String
    package let present: String
    /// False if output cannot have both names.
    package let isWritten: Bool

    package static let all: [FormerName] = [
        .init(.configuration, in: "hold", "least", now: "min_excess"),
        .init(.configuration, in: "hold", "longest", now: "max_duration"),
        .init(.configuration, in: "damping", "calm", now: "quiet_period"),
        .init(.configuration, "steady", now: "trust_again_after"),
        .init(.variable, "PHI_STEADY", now: "PHI_TRUST_AGAIN_AFTER"),

        .init(.flag(command: "compare"), "--halves", now: "--hold-out"),
        .init(.flag(command: "compare"), "--early", now: "--cold-start"),
        .init(.flag(command: "compare"), "--budgets", now: "--check-budgets"),

        .init(.json(.status), "memory", now: "state_store"),
        .init(.json(.status), "stamp_error_seconds", now: "timestamp_uncertainty_seconds"),
        .init(.json(.status), in: "heartbeats", "late", now: "out-of-order"),
        .init(.json(.status), in: "heartbeats", "repeated", now: "duplicate"),
        .init(.json(.status), in: "heartbeats", "older-incarnation", now: "stale-incarnation"),
        .init(.json(.tune), in: "allows", "least_seconds", now: "min_seconds"),
        .init(.json(.tune), in: "allows", "greatest_seconds", now: "max_seconds"),
        .init(.json(.notice), in: "numbers", "needed_seconds", now: "possible_within_seconds"),
        .init(.json(.replay), in: "calibration", "decades", now: "log10_error"),
        .init(.json(.comparison), in: "calibration", "decades", now: "log10_error"),
        .init(.json(.comparison), "ours", now: "adaptive"),
        .init(.json(.comparison), "classical", now: "baselines"),
        .init(.json(.comparison), "halves", now: "hold_out"),
        .init(.json(.comparison), "plain_case", now: "reference_scenario"),
        .init(.json(.comparison), "early", now: "cold_start"),
        .init(.json(.comparison), "budgets", now: "budget_checks"),
        .init(.json(.comparison), "wait_seconds", now: "timeout_seconds"),
        .init(.json(.comparison), "wait_intervals", now: "timeout_intervals"),
        .init(.json(.comparison), in: "points", "wait", now: "timeout"),
        .init(.json(.profile), in: "calibration", "decades", now: "log10_error"),
        // Every release refuses a profile with a table that it does not know.
        .init(.json(.profile), in: "lateness", "patches", now: "bursts", isWritten: false),
    ]

    private init(
        _ place: Place, in parent: String? = nil, _ former: String, now present: String, isWritten: Bool = true
    ) {
        (self.place, self.parent, self.isWritten) = (place, parent, isWritten)
        (self.former, self.present) = (former, present)
    }

    package static func all(in place: Place) -> [FormerName] { all.filter { $0.place == place } }

    /// Both names with their parent, such as `hold.least` and `hold.min_excess`.
    package var paths: (former: String, present: String) {
        let prefix = parent.map { "\($0)." } ?? ""
        return (prefix + former, prefix + present)
    }

    /// The one warning about all former names in some input; nil if it has none.
    /// - Parameter uses: The names, each with a location if the name alone does not say where it is.
    package static func warning(about uses: [(name: FormerName, location: String?)]) -> String? {
        var named: Set<FormerName> = []
        let advice = uses.filter { named.insert($0.name).inserted }.map { name, location in
            "\(name.paths.former) with \(name.paths.present)" + (location.map { " (\($0))" } ?? "")
        }
        return advice.isEmpty ? nil : "names of version 0.1.0 still work, but replace \(advice.joined(separator: ", "))"
    }
}
