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
    /// - Parameter unmatched: The selections that match no node.
    func warnings(of owner: String, unmatched: SelectionTable<Void>) -> [String] {
        func isUnmatched(_ part: NodeSelection) -> Bool { unmatched[part] != nil }
        let items = lists.flatMap { items in
            let idle = items.filter(isUnmatched)
            // If no item matches, the list has matched as one name with a comma.
            return idle.count < items.count ? idle : []
        }
        let parts = isUnmatched(whole) ? [whole] : exclusions.filter(isUnmatched) + items
        return parts.map { "\(owner) names \($0), which matches no node" }
    }
}

/// Collects the facts of a `FleetReview`. It needs the groups of the selection, and one node for each filter.
struct ReviewSurvey: FleetSurvey {
    private let asked: FilterParts
    private let filters: ConfiguredFilters
    private let sink: ReplySink
    private var hasSelectedNode = false
    /// The nodes with a policy of their own at the first level. They are not degraded, whatever their timeout is.
    private var exempt: Set<NodeIdentity> = []
    /// The parts of the configured filters and of the selection that no node has matched so far.
    private var unmatched: SelectionTable<Void>
    /// The configured selections that match a selected node.
    private var concerned: Set<NodeSelection> = []
    private var peers: [DegradedNode.Peer] = []

    init(of selection: NodeSelection, _ filters: ConfiguredFilters, _ policies: PolicyTable, to sink: ReplySink) {
        asked = FilterParts(selection)
        self.filters = filters
        self.sink = sink
        unmatched = filters.parts
        // `hasSelectedNode` stands for the whole selection.
        for part in asked.all where part != selection { unmatched[part] = () }
        for entry in policies.entries where entry.level == 0 {
            if case .node(let node) = entry.origin.scope { exempt.insert(node) }
        }
    }

    func wants(_ node: NodeIdentity, in fleet: borrowing WatchedFleet) -> Bool {
        asked.whole.admits(group: node.group) || fleet.isSelected(node, by: asked.whole)
            || !Self.selections(in: unmatched, containing: node, in: fleet).isEmpty
    }

    private static func selections(
        in table: SelectionTable<Void>, containing node: NodeIdentity, in fleet: borrowing WatchedFleet
    ) -> [NodeSelection] {
        table.isEmpty ? [] : table.selections(containing: node, labels: fleet.presentLabels(of: node))
    }

    mutating func add(_ page: [NodeGlance], from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant) -> Int?
    {
        for glance in page { add(glance, in: fleet) }
        return nil
    }

    private mutating func add(_ glance: NodeGlance, in fleet: borrowing WatchedFleet) {
        let node = glance.identity
        let isSelected = fleet.isSelected(node, by: asked.whole)
        for part in Self.selections(in: unmatched, containing: node, in: fleet) { unmatched[part] = nil }
        if isSelected {
            hasSelectedNode = true
            concerned.formUnion(Self.selections(in: filters.parts, containing: node, in: fleet))
        }
        guard glance.state == .trusted, !glance.isForeign, let timeout = glance.timeout, let interval = glance.expected,
            isSelected || asked.whole.admits(group: node.group), !exempt.contains(node),
            let peer = DegradedNode.Peer(
                node, timeout: timeout.seconds, interval: interval.seconds,
                samples: fleet.detector.inspector.samples(of: glance), isSelected: isSelected)
        else { return }
        peers.append(peer)
    }

    func answer(
        endingAt cursor: Int?, in fleet: borrowing WatchedFleet, at now: Instant, _ effects: inout Detection.Effects
    ) {
        effects.jobs.append(.answer([sink]) { try WireJSON.encode(ReviewAnswer(review)) })
    }

    /// It sorts each group, so it belongs in a background job.
    private var review: FleetReview {
        // A filter may be meant for nodes that are still to come, so these are no problems.
        var warnings = filters.receivers.flatMap {
            FilterParts($0.filter).warnings(of: "the receiver \($0.name)", unmatched: unmatched)
        }
        warnings += filters.windows.flatMap { $0.warnings(of: "a maintenance window", unmatched: unmatched) }
        if hasSelectedNode { warnings += asked.warnings(of: "the command", unmatched: unmatched) }
        return FleetReview(
            degraded: DegradedNode.all(among: peers), unmatched: warnings,
            unconcerned: filters.receivers.filter { !concerned.contains($0.filter) }.map(\.name))
    }
}
