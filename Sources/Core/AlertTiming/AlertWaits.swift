import PhiAccrual

/// The waits that the configuration states, and the fixed times of an `AlertClock`.
package struct AlertWaits: Hashable, Sendable {
    /// The values of `incidents.after` for all nodes, for groups, and for single nodes.
    package var stated: [PolicyScope: Duration]

    /// The wait of a suspicion if nothing else is stated or learned.
    package static let usual = Duration.seconds(10)
    /// The alert of a loop waits at least this long, so that the nodes of a rack share one. It opens even if they are back by then.
    static let leastInLoop = Duration.seconds(3)
    /// A longer silence is an outage, even if the node comes back from it.
    package static let longestStall = Duration.seconds(60)
    /// For how long one stall lengthens the waits of its group.
    package static let stallMemory = Duration.seconds(30 * 86_400)
    /// An alert about a probed node waits at most this long for the next result. That is the default period, and time to answer.
    package static let nextProbe = Duration.seconds(12)
    /// An alert waits at most this long for a failure domain that is still failing.
    static let longestSettling = Duration.seconds(10)
    /// So many nodes that are down together are a failure domain, and their silence is no stall.
    package static let minNodesOfDomain = 3

    package init(stated: [PolicyScope: Duration] = [:]) { self.stated = stated }

    package func stated(for node: NodeIdentity) -> Duration? {
        stated.isEmpty ? nil : stated[.node(node)] ?? stated(inGroup: node.group)
    }

    package func stated(inGroup group: String) -> Duration? { stated[.group(group)] ?? stated[.everyone] }

    /// - Parameter sinceStall: The time since a node of the same group last came back from a stall; nil if none ever did.
    package func rules(for node: NodeIdentity, sinceStall: Duration?) -> AlertRules {
        let time = stated(for: node)
        let hasStalls = sinceStall.map { $0 <= Self.stallMemory } ?? false
        return AlertRules(wait: time ?? Self.usual, isStated: time != nil, hasStalls: hasStalls)
    }
}

/// What the alert of a node depends on, apart from the facts of its suspicion.
package struct AlertRules: Hashable, Sendable {
    package let wait: Duration
    /// A wait that the configuration states is not lengthened by stalls.
    package let isStated: Bool
    package var hasStalls: Bool
    /// False if no result of a probe can come, because the node's prober is silent.
    package var awaitsProbes = true

    /// The rules for a silence that the node shares with others.
    package var withoutStalls: AlertRules {
        var rules = self
        rules.hasStalls = false
        return rules
    }
}
