import PhiAccrual

extension ClusterLink {
    /// What the detector knows of a node beyond its verdicts.
    package struct Silence: Sendable {
        package let at: Instant
        /// Nil if it is not known.
        package let lastArrival: Instant?
        package let incarnation: UInt32
        /// Of the last heartbeat; nil if none has arrived.
        package let sequence: UInt32?
        package let route: Route
        package let isPaused: Bool
        /// Whether the node is suspected at the first level, or has left.
        package let isGone: Bool
        /// How soon it must be back after a goodbye; nil unless the configuration expects it.
        package let joinWithin: Duration?
        /// A deadline passes without a suspicion while the node is paused.
        package let levels: [(timeout: Duration?, deadline: Instant?, isSuspected: Bool)]

        package init(_ status: NodeStatus, joinWithin: Duration?, route: Route = .direct, at now: Instant) {
            at = now
            lastArrival = status.isSilenceMinimum ? nil : status.lastArrival
            incarnation = status.incarnation
            sequence = status.sequence
            self.route = route
            isPaused = status.pause != nil
            isGone = status.levels[0].verdict == .suspected || status.levels[0].verdict == .left
            self.joinWithin = joinWithin
            levels = status.levels.map { ($0.timeout.map { .nanoseconds($0) }, $0.deadline, $0.verdict == .suspected) }
        }

        /// Whether the sender numbers its starts and heartbeats itself. Then all detectors have the same numbers, and a start that has
        /// said goodbye is over for good. Calls by HTTP and probes are numbered by each detector.
        package var isNumberedBySender: Bool { incarnation != 0 && (route == .direct || route == .relay) }
    }

    /// How the heartbeats of a node reach the detector.
    package enum Route: Comparable, Sendable { case direct, relay, http, probe }
}

extension ClusterLink.Silence {
    /// Nil if the node is unknown.
    init?(of node: NodeIdentity, in fleet: borrowing WatchedFleet, at now: Instant) {
        guard let status = fleet.detector.status(of: NodeKey(of: node), at: now) else { return nil }
        let rules = fleet.detector.configuration.rules[node.group]
        let isExpected = rules.isPermanent ? true : fleet.isConfigured(node)
        let joinWithin = isExpected ? rules.joinWithin(forInterval: status.expected) : nil
        var route: ClusterLink.Route =
            switch fleet.addresses[node]?.role {
            case .node: .direct
            case .carrier: .relay
            case .caller, .proxy, nil: .http
            }
        if fleet.target(of: status) != nil { route = .probe }
        self.init(status, joinWithin: joinWithin.map { .nanoseconds($0) }, route: route, at: now)
    }

    /// The cluster needs the last heartbeat of each node that these events suspect, to compare it with what other detectors have heard.
    static func reports(after events: [Event], in fleet: borrowing WatchedFleet, at now: Instant) -> [ClusterLink
        .Report]
    {
        var reports: [ClusterLink.Report] = []
        for case .transition(let change) in events
        where change.level == 0 && change.to == .suspected && change.run == nil {
            reports.append(.silence(change.node, Self(of: change.node, in: fleet, at: now)))
        }
        return reports
    }
}
