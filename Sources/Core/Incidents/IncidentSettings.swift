import Tuning

/// When incidents open.
package struct IncidentSettings: Hashable, Sendable {
    /// How long a node must stay suspected, or a group short of nodes.
    package var after = SuspicionLog.usualAlertDelay
    /// The level whose verdicts count; nil: the first.
    package var level: String?
    /// Names of the labels that may form a domain; nil: all. Groups always may.
    package var domains: [String]?
    /// By name of a group, how many of its nodes must be trusted.
    package var minTrusted: [String: Int] = [:]
    /// The name of the installation in the keys of its alerts; nil: one that Phi chooses.
    package var scope: String?

    package init() {}
}
