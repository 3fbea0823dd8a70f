import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests

/// What one detector says about the nodes that `phi status` asks for. It fetches only the nodes that are to be listed.
struct StatusReport: Encodable {
    var service: StatusAnswer
    var nodes: [NodesAnswer.Node]
    /// By group and state, the numbers of the selected nodes that are not in `nodes`, because they need no attention.
    var others: [String: [String: Int]] = [:]
    /// The open ones.
    var incidents: [Incident] = []
    var degraded: [DegradedNode] = []
    /// The nodes that are down, and no longer watched.
    var dropped: [DroppedNode] = []
    /// Without those of nodes that are not selected.
    var problems: [Problem] = []
    /// Whether one of `problems` affects the selected nodes.
    var isAffected = false
    /// About the filters of the configuration that match no node.
    var warnings: [String] = []
    /// Whether the user has selected nodes, and the detector knows none of them.
    var lacksSelection = false
    /// The names of the receivers that get none of the selected nodes.
    var unconcerned: [String] = []
    /// It has the verdict on the whole fleet. Only a terminal shows that.
    var overview: OverviewAnswer?

    private enum CodingKeys: String, CodingKey { case degraded, dropped, incidents, nodes, service, warnings }
}

extension StatusReport {
    /// - Parameters:
    ///   - states: Only nodes that are in one of these at any level. If there are none, any state will do.
    ///   - listsAll: Whether `nodes` also has those that need no attention.
    init(
        of selection: NodeSelection, in states: [NodeStatus.State], listsAll: Bool, from client: inout ControlClient,
        within timeout: Duration
    ) throws {
        let service = try client.status(within: timeout)
        let traits = states.map(NodeTrait.state)
        let filter = Self.filter(for: selection, having: traits.isEmpty && !listsAll ? [.attention] : traits)
        let answer = try client.nodes(matching: filter, within: timeout)
        let selected = answer.nodes.filter { selection.contains(group: $0.group, node: $0.node, labels: $0.labels) }
        self.init(service: service, nodes: selected.filter { traits.isEmpty || traits.contains(where: $0.has) })
        if states.isEmpty { others = answer.others ?? [:] }
        if service.openIncidents ?? 0 > 0 {
            let answer = try client.incidents(of: selection, within: timeout)
            incidents = answer.open
            if states.isEmpty || states.contains(.suspected) { dropped = answer.dropped ?? [] }
        }
        let groups = Set(selected.map { $0.group ?? "" }).union((answer.others ?? [:]).keys)
        lacksSelection = !selection.selectsAll && groups.isEmpty && incidents.isEmpty && dropped.isEmpty
        try addReview(of: filter.nodes, from: &client, within: timeout)
        try addProblems(of: selection, from: &client, within: timeout)
        isAffected = problems.contains { selection.selectsAll || affects($0, groups: groups) }
    }

    /// - Parameter traits: None stands for all nodes.
    private static func filter(for selection: NodeSelection, having traits: [NodeTrait]) -> NodeFilter {
        guard selection.isWithinLimit, !selection.selectsAll || !traits.isEmpty else { return .all }
        // Each node has some state.
        let traits = traits.isEmpty ? NodeStatus.State.allCases.map(NodeTrait.state) : traits
        return NodeFilter(nodes: selection, having: Set(traits))
    }

    private mutating func addReview(
        of selection: NodeSelection, from client: inout ControlClient, within timeout: Duration
    ) throws {
        let review = (try client.request(.review(selection), within: timeout) as ReviewAnswer).review
        warnings = (review?.unmatched ?? []) + (service.advice ?? [])
        degraded = review?.degraded ?? []
        unconcerned = review?.unconcerned ?? []
        // Without `others`, each node that is asked for is in `nodes`.
        guard others.isEmpty, !degraded.isEmpty else { return }
        let listed = Set(nodes.map { [$0.group, $0.node] })
        degraded.removeAll { !listed.contains([$0.group, $0.node]) }
    }

    private mutating func addProblems(
        of selection: NodeSelection, from client: inout ControlClient, within timeout: Duration
    ) throws {
        var ofSelection: [Problem] = []
        for problem in service.problems ?? [] where problem.kind != Problem.Kind.incident.rawValue {
            if let node = problem.node.flatMap({ try? NodeIdentity(writtenAs: $0) }) {
                let labels = selection.labels.isEmpty ? [:] : try client.labels(of: node, within: timeout)
                guard selection.contains(group: node.group, node: node.name, labels: labels) else { continue }
            }
            ofSelection.append(problem)
        }
        // An outage whose other nodes are still down says nothing about the selected ones.
        let incidents = incidents.filter { selection.selectsAll || $0.kind != .domain }
        problems = ofSelection.listed(with: incidents) + ofSelection.filter { Problem.Kind(rawValue: $0.kind) == nil }
    }

    /// Whether a problem can keep the failure of a selected node from being found or reported.
    /// - Parameter groups: Those of the selected nodes.
    private func affects(_ problem: Problem, groups: Set<String>) -> Bool {
        switch Problem.Kind(rawValue: problem.kind) {
        case .hold: (service.holds ?? []).contains { $0 == "all" || groups.contains($0) }
        case .receiver:
            (service.receivers ?? []).contains { $0.failure != nil && !unconcerned.contains($0.name) }
        case .refusedSender, .sharedName, .reload, .roles, .expiringKey: problem.node != nil
        case .address, .overload, .store, .limit, .cluster, .gossip, .incident, nil: true
        }
    }
}

extension ControlClient {
    /// None if the detector does not know the node.
    fileprivate mutating func labels(of node: NodeIdentity, within timeout: Duration) throws -> [String: String] {
        do {
            return (try request(.node(node), within: timeout) as NodesAnswer).nodes.first?.labels ?? [:]
        } catch let error as ControlError where error.code == .unknownNode {
            return [:]
        }
    }
}
