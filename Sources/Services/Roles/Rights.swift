import PhiAccrual
import PhiEvents
import PhiRequests

/// What a key or a token may do.
package struct Rights: Hashable, Sendable {
    /// The rights of operators.
    package enum Request: String, CaseIterable, Sendable { case read, tune, pause, forget, record, backup }

    /// The nodes for which it may publish.
    package var nodes: [NodePattern] = []
    /// Prefixes of the topics that it may see.
    package var topics: Set<String> = []
    package var requests: Set<Request> = []
    package var mayGossip = false
    /// What a secret in the path of a URL stands for.
    package var pinged: PingTarget?

    package init() {}

    package var seesAllTopics: Bool { topics.contains(FeedTopic.prefix) }

    package func mayConnect(to port: ServicePort) -> Bool {
        switch port {
        case .heartbeats: !nodes.isEmpty
        case .events: !topics.isEmpty
        case .control: !topics.isEmpty || !requests.isEmpty  // watchers fetch missed events there
        case .gossip: mayGossip
        }
    }

    /// - Parameter node: Nil for one whose name is not known, which may be any.
    package func mayPublish(for node: NodeIdentity?) -> Bool {
        guard let node else { return nodes.contains { $0.description == "*" || $0.description == "*/*" } }
        return nodes.contains { $0.matches(group: node.group, node: node.name) }
    }

    /// The prefixes of all that it may see of the topics that begin with `wanted`, beacons included.
    package func visiblePrefixes(within wanted: [UInt8]) -> [[UInt8]] {
        guard !topics.isEmpty else { return [] }
        let allowed = (topics + [Beacon.topic]).map { Array($0.utf8) }
        return allowed.contains(where: wanted.starts) ? [wanted] : allowed.filter { $0.starts(with: wanted) }
    }

    /// Whether it sees every topic that `other` sees.
    package func seesAll(of other: Rights) -> Bool {
        other.topics.allSatisfy { prefix in topics.contains { prefix.utf8.starts(with: $0.utf8) } }
    }

    /// The right that is lacking for a request; nil if the request is allowed.
    package func missingRight(for request: ControlRequest) -> Request? {
        if case .events = request, !topics.isEmpty { return nil }
        if case .members = request, !topics.isEmpty { return nil }
        return requests.contains(request.right) ? nil : request.right
    }

    mutating func formUnion(_ other: Rights) {
        nodes += other.nodes
        topics.formUnion(other.topics)
        requests.formUnion(other.requests)
        mayGossip = mayGossip || other.mayGossip
    }
}

extension ControlRequest {
    fileprivate var right: Rights.Request {
        if case .backup = self { return .backup }
        guard case .detector(let request) = self else { return .read }
        switch request {
        case .status, .nodes, .matchingNodes, .overview, .review, .groups, .node, .explain, .policies, .whatIf,
            .suggest:
            return .read
        case .tune: return .tune
        case .pause, .resume: return .pause
        case .forget, .forgetInStates: return .forget
        case .record: return .record
        }
    }
}
