import PhiEvents
import PhiIncidents

/// Which nodes a receiver follows. Each node is matched by its own present labels.
struct Selection: Hashable, Sendable {
    /// A node must match one of them.
    var filters: [NodeSelection]
    /// Whether the nodes of each group get their own alert.
    var splitsByGroup = false

    /// So many nodes of one group share more than an address or a moment: they run the same program.
    private static let minNodesOfGroup = 3

    /// What the receiver sees of an incident: nothing, one view, or one for each group or node.
    ///
    /// - Parameter isOpen: Whether the receiver has this alert.
    func views(of open: OpenIncident, isOpen: (Alert.ID) -> Bool) -> [AlertView] {
        let state = open.state
        let group = state.incident.group
        let selectsAll = filters.contains(where: \.selectsAll)
        var views: [AlertView]
        switch state.incident.kind {
        case .blind: views = matches(group: group, labels: nil) ? [open.whole] : []
        case .group where selectsAll: views = [open.whole]
        case .group:
            let missing = selected(state.members)
            let others = state.labelsOfOthers.filter { matches(group: group, labels: $0) }
            let wasNeverHeard = state.members.isEmpty && state.labelsOfOthers.isEmpty
            let isSelected = !missing.isEmpty || !others.isEmpty || wasNeverHeard && matches(group: group, labels: nil)
            views = isSelected ? [AlertView(state, only: missing, labelsOfOthers: others)] : []
        case .node, .domain, .unstable:
            let members = selectsAll ? state.members : selected(state.members)
            if splitsByGroup { return viewsByGroup(of: members, in: state, isOpen) }
            views = members.isEmpty ? [] : [selectsAll ? open.whole : AlertView(state, only: members)]
        }
        for index in views.indices where splitsByGroup { views[index].group = group }
        return views
    }

    /// Nodes that share only an address or a moment keep their own alerts, because routes and silences go by the name of a node.
    /// A node stays in its alert when others of its group fail or return.
    private func viewsByGroup(of members: [IncidentState.Member], in state: IncidentState, _ isOpen: (Alert.ID) -> Bool)
        -> [AlertView]
    {
        let isLoose = state.isAboutAddressOrMoment
        var views: [AlertView] = []
        for (group, members) in Dictionary(grouping: members, by: \.identity.group).sorted(by: { $0.key < $1.key }) {
            let shared = Alert.ID(incident: state.incident.id, group: group)
            let areApart = isLoose && members.count < Self.minNodesOfGroup && !isOpen(shared)
            let byOwnAlert = Dictionary(grouping: members) { member -> String? in
                let own = Alert.ID(incident: state.incident.id, group: group, node: member.identity.name)
                return areApart || isLoose && isOpen(own) ? own.node : nil
            }
            for (node, members) in byOwnAlert.sorted(by: { $0.key ?? "" < $1.key ?? "" }) {
                var view = AlertView(state, only: members)
                view.group = group
                view.node = node
                views.append(view)
            }
        }
        return views
    }

    func concerns(_ open: OpenIncident) -> Bool { !views(of: open) { _ in false }.isEmpty }

    func unselected(_ members: [IncidentState.Member]) -> [IncidentState.Member] {
        filters.contains(where: \.selectsAll) ? [] : members.filter { !selects($0) }
    }

    private func selected(_ members: [IncidentState.Member]) -> [IncidentState.Member] { members.filter(selects) }

    private func selects(_ member: IncidentState.Member) -> Bool {
        filters.contains { $0.admits(member.identity) && $0.admits(labels: member.labels) }
    }

    /// For a node whose name is not known. With its labels, it is a healthy one, and must not stand for the nodes that a filter names.
    private func matches(group: String?, labels: [String: String]?) -> Bool {
        filters.contains { filter in
            let mayHaveName = labels == nil || filter.names.included.isEmpty
            return mayHaveName && group.map { filter.admits(group: $0) } != false && filter.admits(labels: labels)
        }
    }
}

extension IncidentState {
    /// Whether it is about the whole fleet or a shared address, or about the nodes that stayed down after such an incident.
    fileprivate var isAboutAddressOrMoment: Bool {
        guard incident.kind == .domain, incident.group == nil else { return false }
        let subject = String(incident.subject.trimmingPrefix("rest of "))
        return subject == "all"
            || SharedAddress(subject: subject, ofNodesWith: members.lazy.compactMap(\.labels)) != nil
    }
}

extension NodeSelection {
    /// - Parameter known: Nil for a node that was never heard. It may have any labels.
    fileprivate func admits(labels known: [String: String]?) -> Bool {
        guard let known else { return true }
        return labels.allSatisfy { $0.matches(known) }
    }
}
