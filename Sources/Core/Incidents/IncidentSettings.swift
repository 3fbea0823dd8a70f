import PhiAccrual
import PhiAlertTiming

/// When incidents open.
package struct IncidentSettings: Hashable, Sendable {
    /// What the nodes of a group are.
    package enum Members: String, Sendable {
        /// Pods or workers: a new node can take the place of a dead one.
        case replaceable
        /// Servers: each one that was ever heard is expected.
        case permanent
    }
    /// How long a node must stay suspected, or a group short of nodes.
    package var waits = AlertWaits()
    /// By the name of a group.
    package var members: [String: Members] = [:]
    /// The level whose verdicts count; nil: the first.
    package var level: String?
    /// Names of the labels that may form a domain; nil: all. Groups always may.
    package var domains: [String]?
    /// By name of a group, how many of its nodes must be trusted. A group without an entry must not lose its last node to a stop.
    package var minTrusted: [String: Int] = [:]
    /// False if the observer has only a share of each group, and so cannot tell whether one has a living node.
    package var seesWholeGroups = true
    /// The name of the installation in the keys of its alerts; nil: one that Phi chooses.
    package var scope: String?

    package init() {}

    /// The wait for anything but the mere silence of a single node, unless a group or a node has its own. To set it is to state it.
    package var after: Duration {
        get { waits.stated[.everyone] ?? AlertWaits.usual }
        set { waits.stated[.everyone] = newValue }
    }
    package func after(for node: NodeIdentity) -> Duration { waits.stated(for: node) ?? AlertWaits.usual }
    func after(inGroup group: String) -> Duration { waits.stated(inGroup: group) ?? AlertWaits.usual }
    /// Whether any group needs some number of nodes.
    package var hasMinimums: Bool { minTrusted.values.contains { $0 > 0 } }
    func mayBeStopped(_ group: String) -> Bool { minTrusted[group] == 0 }
    func isReplaceable(_ node: NodeIdentity) -> Bool { members[node.group] == .replaceable }
}
