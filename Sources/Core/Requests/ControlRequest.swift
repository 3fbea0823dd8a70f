import PhiAccrual
import PhiEvents

/// A parsed and validated request, ready to be carried out. It is split by who answers it, so that neither can receive
/// a request that the other answers.
package enum ControlRequest: Hashable, Sendable {
    case events(EventQuery)
    case members(MembersQuery)
    case history(HistoryRequest)
    case incidents
    /// The open incidents, and one page of those that ended.
    case pastIncidents(before: Int?, limit: Int)
    case availability(AvailabilityRequest)
    /// Begins a backup if `copy` is nil. Otherwise, it asks for the bytes of the copy from that time, from an offset on.
    case backup(copy: Timestamp?, from: Int)
    case detector(DetectorRequest)

    /// Maximum number of items per answer, so that a long answer never delays events.
    package static let pageLimit = 1000
}

/// A request that the detector answers.
package enum DetectorRequest: Hashable, Sendable {
    case status
    /// All nodes, one page at a time.
    case nodes(from: Int, limit: Int)
    case matchingNodes(NodeFilter, from: Int, limit: Int)
    case overview(OverviewRequest)
    case review(NodeSelection)
    case groups(from: Int, limit: Int)
    case node(NodeIdentity)
    case explain(NodeIdentity)
    /// The effective policies: the global ones with all overrides, or those of this node.
    case policies(of: NodeIdentity?)
    case tune(TuneRequest)
    case whatIf(WhatIfRequest)
    case suggest(NodeSelection)
    case pause(PauseRequest)
    case resume(NodeTarget)
    case forget(NodeTarget)
    /// Only those of the nodes that are in one of these states.
    case forgetInStates(NodeSelection, Set<NodeStatus.State>)
    case record(Bool)
}

/// A request for events, or for the state that they add up to. The event publisher answers it from its log.
package struct EventQuery: Hashable, Sendable {
    package enum Selection: Hashable, Sendable {
        /// All events.
        case all
        /// The last event of each topic: the state.
        case snapshot
        /// No events, but whether there are any. If there are none, the answer waits for one until the next beacon.
        case news
    }
    package var selection: Selection
    /// Only events after this sequence.
    package var since: UInt64
    /// Epoch of the log that `since` refers to; nil for the current one.
    package var epoch: UInt64?
    /// Only topics with this prefix.
    package var prefix: String
    package var states = WantedStates.all
    package var limit: Int

    package init(
        _ selection: Selection, since: UInt64, epoch: UInt64?, prefix: String = "",
        limit: Int = ControlRequest.pageLimit
    ) {
        self.selection = selection
        (self.since, self.epoch, self.prefix, self.limit) = (since, epoch, prefix, limit)
    }
}

/// A request for the events of some time, for people. The event publisher answers it.
package struct HistoryRequest: Hashable, Sendable {
    package var from: Timestamp
    /// Not included.
    package var to: Timestamp
    package var nodes: NodeSelection
    /// Nil: events of all levels, and of none.
    package var level: String?
    /// From the last answer; 0 at first.
    package var cursor: Int

    package init(
        from: Timestamp, to: Timestamp, nodes: NodeSelection = NodeSelection(), level: String? = nil, cursor: Int = 0
    ) {
        (self.from, self.to, self.nodes, self.level, self.cursor) = (from, to, nodes, level, cursor)
    }
}

/// A policy to set or to remove while the service runs.
package struct TuneRequest: Hashable, Sendable {
    /// Name of the level. Only the service knows whether it exists.
    package var level: String
    /// Nil removes the policy that was set.
    package var edit: PolicyEdit?
    package var scope: PolicyScope

    package init(level: String, edit: PolicyEdit?, scope: PolicyScope) {
        (self.level, self.edit, self.scope) = (level, edit, scope)
    }
    package init(level: String, policy: Policy?, scope: PolicyScope) {
        self.init(level: level, edit: policy.map(PolicyEdit.whole), scope: scope)
    }
}

/// A policy to try on recent arrivals.
package struct WhatIfRequest: Hashable, Sendable {
    package var edit: PolicyEdit
    /// Name of the level whose policy is the comparison; nil for the first level.
    package var level: String?
    package var scope: PolicyScope
    /// If it is set, each of these nodes gets a policy of its own, and the scope does not apply.
    package var nodes: NodeSelection?

    package init(edit: PolicyEdit, level: String? = nil, scope: PolicyScope = .everyone) {
        (self.edit, self.level, self.scope) = (edit, level, scope)
    }
    package init(policy: Policy, level: String? = nil, scope: PolicyScope = .everyone) {
        self.init(edit: .whole(policy), level: level, scope: scope)
    }
}

/// One node, or all nodes of a selection.
package enum NodeTarget: Hashable, Sendable, CustomStringConvertible {
    case node(NodeIdentity)
    case all(NodeSelection)

    package var description: String {
        switch self {
        case .node(let identity): identity.description
        case .all(let selection): selection.description
        }
    }

    package func contains(_ node: NodeIdentity, labels: [String: String]) -> Bool {
        switch self {
        case .node(let identity): identity == node
        case .all(let selection): selection.contains(group: node.group, node: node.name, labels: labels)
        }
    }
}

// MARK: Parsing

extension ControlFrame.Action {
    /// The fields that `request()` reads for it, besides `id` and `do`.
    package var fields: [String] {
        switch self {
        case .status: []
        case .incidents: ["cursor", "limit"]
        case .availability:
            ["nodes", "group", "labels", "level", "from", "to", "seconds", "buckets", "limit", "outages"]
        case .nodes: ["node", "nodes", "group", "labels", "state", "having", "fields", "cursor", "limit"]
        case .overview: ["nodes", "group", "labels", "order", "limit", "review"]
        case .groups: ["cursor", "limit"]
        case .events, .snapshot: ["since", "epoch", "prefix", "state", "limit"]
        case .wait: ["since", "epoch", "prefix", "state"]
        case .members: ["level", "group", "epoch", "since", "cursor", "limit"]
        case .history: ["from", "to", "nodes", "group", "level", "cursor"]
        case .explain: ["node"]
        case .tune: ["level", "policy", "unset", "group", "node"]
        case .whatIf: ["policy", "level", "group", "node", "nodes", "labels"]
        case .suggest: ["nodes", "group", "labels"]
        case .pause: ["node", "nodes", "group", "labels", "seconds", "until_heard", "own", "reason"]
        case .pauseAlerts: ["node", "nodes", "group", "labels", "seconds", "reason"]
        case .resume: ["node", "nodes", "group", "labels"]
        case .forget: ["node", "nodes", "group", "labels", "state"]
        case .record: ["on"]
        case .backup: ["from", "cursor"]
        }
    }
}

extension ControlFrame {
    /// Validates the frame.
    /// - Throws: A `ControlError` with code `.unknownRequest`, `.malformed`, `.invalidPolicy`, or, if the text does not
    ///   name a node, `.unknownNode`.
    package func request() throws(ControlError) -> ControlRequest {
        guard let action = Action(rawValue: action) else {
            let known = Action.allCases.map(\.rawValue).joined(separator: ", ")
            throw ControlError(
                .unknownRequest, "unknown request \"\(self.action.escapingControls)\": expected one of \(known)")
        }
        switch action {
        case .status: return .detector(.status)
        case .nodes:
            if node != nil { return .detector(.node(try identity())) }
            let filter = try nodeFilter()
            if filter != NodeFilter() {
                return .detector(.matchingNodes(filter, from: cursor ?? 0, limit: boundedLimit))
            }
            return .detector(.nodes(from: cursor ?? 0, limit: boundedLimit))
        case .overview:
            let order = try OverviewRequest.Order(listing.order ?? "worst", as: "order")
            let nodes = try selection(labels: labels ?? [])
            if listing.review == true { return .detector(.review(nodes)) }
            return .detector(.overview(OverviewRequest(order: order, nodes: nodes, limit: boundedLimit)))
        case .groups: return .detector(.groups(from: max(0, cursor ?? 0), limit: boundedLimit))
        case .events: return .events(try query(.all))
        case .snapshot: return .events(try query(.snapshot))
        case .wait: return .events(try query(.news))
        case .members: return .members(MembersQuery(self, limit: boundedLimit))
        case .history: return .history(try historyRequest())
        case .incidents:
            guard cursor != nil || limit != nil else { return .incidents }
            return .pastIncidents(before: cursor, limit: min(boundedLimit, IncidentsAnswer.pageLimit))
        case .availability: return .availability(try AvailabilityRequest(self, of: try selection(labels: labels ?? [])))
        case .backup: return .backup(copy: from, from: max(0, cursor ?? 0))
        case .explain: return .detector(.explain(try identity()))
        case .tune: return .detector(try tuning())
        case .whatIf:
            guard let policy else { throw missing("policy", "\"policy\": \"mistakes=1/7d\"") }
            let isSelection = node == nil && (nodes != nil || labels != nil)
            let isOneScope = !isSelection || group.map { NameList([$0]).onlyName != nil } == true
            var request = WhatIfRequest(
                edit: try PolicyEdit(parsing: policy), level: level, scope: isOneScope ? try scope() : .everyone)
            if isSelection { request.nodes = try selection(labels: labels ?? []) }
            return .detector(.whatIf(request))
        case .suggest: return .detector(.suggest(try selection(labels: labels ?? [])))
        case .pause, .pauseAlerts:
            guard let seconds else { throw missing("seconds", "\"seconds\": 7200") }
            // `PauseRequest` rejects NaN and infinity as impossible durations.
            let time = Duration.nanoseconds(Int64(saturating: seconds * 1e9))
            return .detector(
                .pause(
                    try PauseRequest(
                        try target(), for: time, endsWhenHeard: action == .pause && pauseFlags.untilHeard == true,
                        isAlertsOnly: action == .pauseAlerts, isOwn: action == .pause && pauseFlags.own == true,
                        reason: reason ?? "")))
        case .resume: return .detector(.resume(try target()))
        case .forget: return .detector(try forgetting())
        case .record:
            guard let on else { throw missing("on", "\"on\": true") }
            return .detector(.record(on))
        }
    }

    private var boundedLimit: Int { min(max(1, limit ?? ControlRequest.pageLimit), ControlRequest.pageLimit) }

    private func query(_ selection: EventQuery.Selection) throws(ControlError) -> EventQuery {
        var query = EventQuery(selection, since: since ?? 0, epoch: epoch, prefix: prefix ?? "", limit: boundedLimit)
        query.states = WantedStates(
            try (state ?? "").split(separator: ",").map { name throws(ControlError) in
                try Verdict(String(name), as: "state")
            })
        return query
    }

    /// A node, or what `nodes`, `group`, and `labels` select.
    private func target() throws(ControlError) -> NodeTarget {
        let selectsNodes = nodes != nil || group != nil || !(labels ?? []).isEmpty
        guard !selectsNodes || node == nil else {
            throw ControlError(
                .malformed,
                "invalid request \"\(action.escapingControls)\": it has both \"node\" and a selection; send one")
        }
        guard selectsNodes else { return .node(try identity()) }
        return .all(try selection(labels: labels ?? []))
    }

    private func forgetting() throws(ControlError) -> DetectorRequest {
        guard let state else { return .forget(try target()) }
        let states = try state.split(separator: ",", omittingEmptySubsequences: false).map {
            name throws(ControlError) in
            try NodeStatus.State(String(name), as: "state")
        }
        let selection =
            switch node == nil ? .all(try selection(labels: labels ?? [])) : try target() {
            case .all(let selection): selection
            case .node(let identity): NodeSelection(.node(identity))
            }
        return .forgetInStates(selection, Set(states))
    }

    private func selection(labels: [String] = []) throws(ControlError) -> NodeSelection {
        let selection = try NodeSelection(
            groups: group.map { [$0] } ?? [], nodes: nodes.map { [$0] } ?? [], labels: labels)
        try selection.requireLimit()
        return selection
    }

    private func nodeFilter() throws(ControlError) -> NodeFilter {
        if let unknown = listing.fields?.first(where: { !NodesAnswer.Node.fields.contains($0) }) {
            throw ControlError(unknown: "field", unknown, expected: NodesAnswer.Node.fields)
        }
        return NodeFilter(
            nodes: try selection(labels: labels ?? []),
            state: try state.map { text throws(ControlError) in try NodeStatus.State(text, as: "state") },
            having: try listing.having.map { names throws(ControlError) in
                Set(try names.map { name throws(ControlError) in try NodeTrait(name, as: "item of \"having\"") })
            },
            fields: listing.fields.map(Set.init))
    }

    private func historyRequest() throws(ControlError) -> HistoryRequest {
        HistoryRequest(
            from: from ?? Timestamp(unixNanoseconds: 0), to: to ?? Timestamp(unixNanoseconds: .max),
            nodes: try selection(), level: level, cursor: cursor ?? 0)
    }

    private func tuning() throws(ControlError) -> DetectorRequest {
        let isTakenBack = unset ?? false
        guard let level else {
            guard group == nil, policy == nil, !isTakenBack else { throw missing("level", "\"level\": \"suspect\"") }
            return .policies(of: node == nil ? nil : try identity())
        }
        let edit = try policy.map(PolicyEdit.init(parsing:))
        guard (edit == nil) == isTakenBack else {
            throw ControlError(
                .malformed,
                "invalid tune request: send either \"policy\": \"mistakes=1/7d\" to set a policy, or \"unset\": true to remove it"
            )
        }
        return .tune(TuneRequest(level: level, edit: edit, scope: try scope()))
    }

    private func identity() throws(ControlError) -> NodeIdentity {
        guard let node else { throw missing("node", "\"node\": \"group/name\"") }
        return try NodeIdentity(writtenAs: node)
    }

    private func scope() throws(ControlError) -> PolicyScope {
        switch (group, node) {
        case (nil, nil): return .everyone
        case (nil, _): return .node(try identity())
        case (let group?, nil):
            do throws(InvalidName) { return try PolicyScope(groupNamed: group) } catch {
                throw ControlError(.malformed, error.description)
            }
        case (_?, _?):
            throw ControlError(
                .malformed,
                "invalid scope: send \"group\" or \"node\", not both; without them, the request is about all nodes")
        }
    }

    private func missing(_ field: String, _ example: String) -> ControlError {
        ControlError(.malformed, "request \"\(action)\" lacks \"\(field)\": add, for example, \(example)")
    }
}

extension ControlError {
    package init(unknown what: String, _ text: String, expected: [String]) {
        let choice = expected.isEmpty ? "none" : "one of \(expected.joined(separator: ", "))"
        self.init(.malformed, "unknown \(what) \"\(text.escapingControls)\": expected \(choice)")
    }

    package init(unknownLevel name: String, among levels: [String]) {
        self.init(.unknownLevel, ControlError(unknown: "level", name, expected: levels).message)
    }
}

extension RawRepresentable<String> where Self: CaseIterable {
    /// - Parameter what: Names the value in the error.
    package init(_ text: String, as what: String) throws(ControlError) {
        guard let value = Self(rawValue: text) else {
            throw ControlError(unknown: what, text, expected: Self.allCases.map(\.rawValue))
        }
        self = value
    }
}

extension PolicyScope {
    /// - Throws: If the name is not valid for a group.
    package init(groupNamed name: String) throws(InvalidName) {
        self = .group(try NodeIdentity(group: name, name: "any").group)
    }
}
