import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiNotifications
import PhiRequests

/// The selections in a configuration. One that matches no node is probably a typo.
struct ConfiguredFilters: Sendable {
    fileprivate let receivers: [(name: String, filter: NodeSelection)]
    fileprivate let windows: [FilterParts]
    /// All selections of which a review must know whether they match a node.
    fileprivate let parts: SelectionTable<Void>

    init(_ configuration: ServiceConfiguration) {
        receivers = configuration.notify.filter { !$0.filter.selectsAll }.map { ($0.name, $0.filter) }
        windows = configuration.maintenance.map { FilterParts($0.nodes) }
        parts = SelectionTable((receivers.map { FilterParts($0.filter) } + windows).flatMap(\.all))
    }
}

/// A selection, and each item of its lists as a selection of its own.
private struct FilterParts: Sendable {
    let whole: NodeSelection
    private let lists: [[NodeSelection]]
    private let exclusions: [NodeSelection]

    init(_ selection: NodeSelection) {
        func ofGroups(_ items: [String]) -> [NodeSelection] { items.map { NodeSelection(groups: [$0]) } }
        func ofNames(_ items: [String]) -> [NodeSelection] { items.map { NodeSelection(names: NameList([$0])) } }
        whole = selection
        lists = [ofGroups(selection.groups.included), ofNames(selection.names.included)]
        exclusions = ofGroups(selection.groups.excluded) + ofNames(selection.names.excluded)
    }

    var all: [NodeSelection] { [whole] + lists.joined() + exclusions }

    /// About the whole selection, or else about single items.
    /// - Parameter matched: The selections that match a node.
    func warnings(of owner: String, matched: Set<NodeSelection>) -> [String] {
        let items = lists.flatMap { items in
            let unmatched = items.filter { !matched.contains($0) }
            // If no item matches, the list has matched as one name with a comma.
            return unmatched.count < items.count ? unmatched : []
        }
        let unmatched = matched.contains(whole) ? exclusions.filter { !matched.contains($0) } + items : [whole]
        return unmatched.map { "\(owner) names \($0), which matches no node" }
    }
}

/// Collects the facts of a `FleetReview`, some nodes at a time.
struct ReviewSurvey: Sendable {
    private let asked: FilterParts
    /// Without the whole selection, which the overview compares with each node anyway.
    private let askedParts: SelectionTable<Void>
    private var hasSelectedNode = false
    private let filters: ConfiguredFilters
    /// The nodes with a policy of their own at the first level. They are not degraded, whatever their timeout is.
    private var exempt: Set<NodeIdentity> = []
    private var matched: Set<NodeSelection> = []
    /// The configured selections that match a selected node.
    private var concerned: Set<NodeSelection> = []
    private var peers: [DegradedNode.Peer] = []

    init(of selection: NodeSelection, _ filters: ConfiguredFilters, _ policies: PolicyTable) {
        asked = FilterParts(selection)
        askedParts = SelectionTable(asked.all.filter { $0 != selection })
        self.filters = filters
        for entry in policies.entries where entry.level == 0 {
            if case .node(let node) = entry.origin.scope { exempt.insert(node) }
        }
    }

    mutating func add(_ glance: NodeGlance, isSelected: Bool, in fleet: borrowing WatchedFleet) {
        let node = glance.identity
        if isSelected { hasSelectedNode = true }
        if !askedParts.isEmpty || !filters.parts.isEmpty {
            let labels = fleet.presentLabels(of: node)
            let configured = filters.parts.selections(containing: node, labels: labels)
            matched.formUnion(configured + askedParts.selections(containing: node, labels: labels))
            if isSelected { concerned.formUnion(configured) }
        }
        guard glance.state == .trusted, !glance.isForeign, let timeout = glance.timeout, let interval = glance.expected,
            isSelected || asked.whole.admits(group: node.group), !exempt.contains(node),
            let peer = DegradedNode.Peer(
                node, timeout: timeout.seconds, interval: interval.seconds,
                samples: fleet.detector.inspector.samples(of: glance), isSelected: isSelected)
        else { return }
        peers.append(peer)
    }

    /// It sorts each group, so it belongs in a background job.
    var review: FleetReview {
        // A filter may be meant for nodes that are still to come, so these are no problems.
        var unmatched = filters.receivers.flatMap {
            FilterParts($0.filter).warnings(of: "the receiver \($0.name)", matched: matched)
        }
        unmatched += filters.windows.flatMap { $0.warnings(of: "a maintenance window", matched: matched) }
        if hasSelectedNode { unmatched += asked.warnings(of: "the command", matched: matched.union([asked.whole])) }
        return FleetReview(
            degraded: DegradedNode.all(among: peers), unmatched: unmatched,
            unconcerned: filters.receivers.filter { !concerned.contains($0.filter) }.map(\.name))
    }
}
