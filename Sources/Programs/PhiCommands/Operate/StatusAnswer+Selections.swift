import PhiEvents
import PhiRequests

extension StatusAnswer {
    /// Whether a problem can keep the failure of one of these nodes from being found or reported.
    /// - Parameter problem: If it is an incident or is about a node, it must be about one of these.
    func isAffected(_ nodes: [NodesAnswer.Node], by problem: Problem) -> Bool {
        switch Problem.Kind(rawValue: problem.kind) {
        case .hold: (holds ?? []).contains { group in group == "all" || nodes.contains { $0.group == group } }
        case .receiver:
            (receivers ?? []).contains { $0.failure != nil && $0.selection?.containsAny(of: nodes) != false }
        case .refusedSender, .sharedName, .reload, .roles, .expiringKey: problem.node != nil
        case .address, .overload, .store, .limit, .cluster, .gossip, .incident, nil: true
        }
    }

    /// A filter may be meant for nodes that are still to come, so this is no problem.
    func warningsOfFilters(among nodes: [NodesAnswer.Node], asked: NodeSelection) -> [String] {
        func warnings(of owner: String, _ selection: NodeSelection?) -> [String] {
            (selection?.partsWithoutMatch(among: nodes) ?? []).map { "\(owner) names \($0), which matches no node" }
        }
        return (receivers ?? []).flatMap { warnings(of: "the receiver \($0.name)", $0.selection) }
            + (maintenance ?? []).flatMap { warnings(of: "a maintenance window", $0) }
            + warnings(of: "the command", asked.containsAny(of: nodes) ? asked : nil)
    }
}

extension NodeSelection {
    fileprivate func containsAny(of nodes: [NodesAnswer.Node]) -> Bool {
        nodes.contains { contains(group: $0.group, node: $0.node, labels: $0.labels) }
    }

    /// The whole selection, or else single items of its lists.
    fileprivate func partsWithoutMatch(among nodes: [NodesAnswer.Node]) -> [NodeSelection] {
        guard containsAny(of: nodes) else { return [self] }
        let lists = [
            groups.included.map { NodeSelection(groups: [$0]) },
            names.included.map { NodeSelection(names: NameList([$0])) },
        ]
        let exclusions =
            groups.excluded.map { NodeSelection(groups: [$0]) }
            + names.excluded.map { NodeSelection(names: NameList([$0])) }
        return exclusions.filter { !$0.containsAny(of: nodes) }
            + lists.flatMap { items in
                let unmatched = items.filter { !$0.containsAny(of: nodes) }
                // If no item matches, the list has matched as one name with a comma.
                return unmatched.count < items.count ? unmatched : []
            }
    }
}
