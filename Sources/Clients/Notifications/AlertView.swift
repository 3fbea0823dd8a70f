import PhiAccrual
import PhiIncidents

/// An open incident as one receiver sees it: with only the nodes that the receiver selects.
struct AlertView: Sendable {
    var incident: Incident
    /// The group of its nodes, if the receiver gets one alert for each group.
    var group: String?
    /// As in `Alert.ID`.
    var node: String?
    /// Its nodes. Those of a `group` incident are left out: their number is the trouble, and a dead one has another incident too.
    let nodes: Set<NodeKey>
    /// Those of its nodes that need a person.
    let unpausedNodes: Set<NodeKey>
    let severity: Int
    /// Whether it has all nodes of the incident.
    let isWhole: Bool

    /// A phone may show only the summary. The incident's own summary cannot name nodes, because it reaches all receivers.
    private static let maxNodesInSummary = 4

    /// The view of a receiver that selects all nodes.
    init(_ state: IncidentState) {
        self.init(state.incident, state.members, severity: state.severity(for: state.members), isWhole: true)
    }

    private init(_ incident: Incident, _ members: [IncidentState.Member], severity: Int, isWhole: Bool) {
        let members = incident.kind == .group ? [] : members
        self.incident = incident
        if incident.node == nil, incident.kind != .blind, (1...Self.maxNodesInSummary).contains(members.count) {
            let names = members.map { incident.group == nil ? $0.identity.description : $0.identity.name }
            self.incident.summary += ": " + names.sorted().joined(separator: ", ").escapingControls
        }
        self.severity = severity
        self.isWhole = isWhole
        nodes = Set(members.lazy.map(\.key))
        unpausedNodes =
            members.contains(where: \.isPaused) ? Set(members.lazy.filter { !$0.isPaused }.map(\.key)) : nodes
    }

    /// The view of some members of an incident.
    ///
    /// - Parameter labelsOfOthers: Those of the selected healthy nodes of a group that has too few.
    init(_ state: IncidentState, only members: [IncidentState.Member], labelsOfOthers: [[String: String]] = []) {
        var incident = state.incident
        incident.name(members)
        if members.count + labelsOfOthers.count <= Incident.maxNamedNodes {
            incident.listValues(of: members, and: labelsOfOthers)
        } else {
            incident.listNoValues()
        }
        let isWhole = members.count == state.members.count
        if incident.kind != .group, !isWhole {
            incident.isSilenced = members.allSatisfy(\.isPaused)
            incident.notePause(of: members, among: state.pauses)
            incident.summary += "; this alert is about \(counted(members.count, "node"))"
        }
        self.init(incident, members, severity: state.severity(for: members), isWhole: isWhole)
    }

    var alertID: Alert.ID { Alert.ID(incident: incident.id, group: group, node: node) }

    /// The same for equal sets of nodes, in every run.
    var digest: UInt64 { unpausedNodes.reduce(0) { $0 &+ $1.rawValue } }
}

/// An open incident, with the view that all receivers without a filter share.
struct OpenIncident: Sendable {
    let state: IncidentState
    let whole: AlertView

    init(_ state: IncidentState) {
        self.state = state
        whole = AlertView(state)
    }
}
