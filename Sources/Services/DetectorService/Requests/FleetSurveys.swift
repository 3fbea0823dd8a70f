import PhiAccrual
import PhiEvents
import PhiRequests

/// A request that glances at many nodes, some in each turn of the detector loop.
protocol FleetSurvey: Sendable {
    /// Whether its next page should have this node. A name costs much less than a glance.
    func wants(_ node: NodeIdentity, in fleet: borrowing WatchedFleet) -> Bool
    /// - Parameter cursor: The first of the `LongRequests.slotsPerPage` slots that the page covers.
    /// - Returns: The slot at which the survey ends early; nil if it needs more nodes.
    mutating func add(_ page: [NodeGlance], from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant) -> Int?
    /// - Parameter cursor: What `add` returned last.
    func answer(
        endingAt cursor: Int?, in fleet: borrowing WatchedFleet, at now: Instant, _ effects: inout Detection.Effects)
}

extension FleetSurvey {
    func wants(_ node: NodeIdentity, in fleet: borrowing WatchedFleet) -> Bool { true }
}

/// Counts all nodes, and keeps the first ones in some order.
struct OverviewSurvey: FleetSurvey {
    private typealias Candidate = (score: Double, glance: NodeGlance)
    private let request: OverviewRequest
    private let deliver: @Sendable (OverviewAnswer, FleetCells?) -> BackgroundJob?
    /// The nodes that incidents call down.
    var downNodes: Set<NodeKey> = []
    private var cells: FleetCells?
    private var states = StateCounts()
    private var conditions = [Int](repeating: 0, count: NodeCondition.allCases.count)
    private var budget = 0.0  // per second
    private var (selected, problems) = (0, 0)
    /// In order.
    private var first: [Candidate] = []

    /// Between a paused node and one that was never heard.
    private static let urgencyWithoutTimeout = 1.5
    private static let urgencyOfDown = 1000.0

    /// - Parameters:
    ///   - cells: Of the last survey, to be updated; nil if none are wanted.
    ///   - deliver: Runs on the feed's thread, and returns what would take too long there.
    init(
        _ request: OverviewRequest, cells: FleetCells? = nil,
        deliver: @escaping @Sendable (OverviewAnswer, FleetCells?) -> BackgroundJob?
    ) {
        (self.request, self.cells, self.deliver) = (request, cells?.next, deliver)
    }

    mutating func add(_ page: [NodeGlance], from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant) -> Int?
    {
        let (last, selectsAll) = (first.count < request.limit ? nil : first.last, request.nodes == NodeSelection())
        var found: [Candidate] = []
        for glance in page {
            let condition = glance.condition(downNodes: downNodes)
            count(glance, condition)
            cells?.add(glance, condition) { fleet.presentLabels(of: glance.identity) }
            guard selectsAll || fleet.isSelected(glance.identity, by: request.nodes) else { continue }
            selected += 1
            let urgency = Self.urgency(of: glance, condition)
            if urgency > 0 { problems += 1 }
            let candidate = (
                score(glance, urgency: urgency) { fleet.detector.phi(of: glance.key, at: now) } ?? -1, glance
            )
            if last.map({ Self.precedes(candidate, $0) }) ?? true { found.append(candidate) }
        }
        if !found.isEmpty { first = Array((first + found).sorted(by: Self.precedes).prefix(request.limit)) }
        return nil
    }

    /// A node that is down comes before one that is only suspected.
    private static func urgency(of glance: NodeGlance, _ condition: NodeCondition) -> Double {
        switch condition {
        case .withoutTimeout: urgencyWithoutTimeout
        case .down: urgencyOfDown + min(urgencyOfDown, glance.urgency)
        default: min(urgencyOfDown, glance.urgency)
        }
    }

    private mutating func count(_ glance: NodeGlance, _ condition: NodeCondition) {
        conditions[condition.rawValue] += 1
        states.add(glance.state)
        budget += glance.budget
    }

    private func score(_ glance: NodeGlance, urgency: Double, phi: () -> Double?) -> Double? {
        switch request.order {
        case .worst: urgency
        case .share: glance.share
        case .phi: phi()
        case .silence: glance.silence?.seconds
        case .interval: glance.expected?.seconds
        case .jitter: glance.gaps.jitter
        case .loss: glance.loss
        case .name: 0
        }
    }

    private static func precedes(_ a: Candidate, _ b: Candidate) -> Bool {
        guard a.score == b.score else { return a.score > b.score }
        return (a.glance.identity.group, a.glance.identity.name) < (b.glance.identity.group, b.glance.identity.name)
    }

    func answer(
        endingAt cursor: Int?, in fleet: borrowing WatchedFleet, at now: Instant, _ effects: inout Detection.Effects
    ) {
        var overview = OverviewAnswer(at: fleet.civilTime(of: now))
        overview.states = states.byName
        overview.budgetPerDay = budget * 86_400
        (overview.selected, overview.problems) = (selected, problems)
        // Once more, so that all figures of a row are of the same instant.
        let rows = first.flatMap { fleet.glances(from: $0.glance.slot, limit: 1, at: now).page }
            .compactMap { glance in
                fleet.describe(glance.identity, key: glance.key, at: now).map { node in
                    (
                        glance, node, glance.condition(downNodes: downNodes),
                        glance.state == .suspected
                            ? fleet.detector.status(of: glance.key, at: now).flatMap { fleet.failure(of: $0) } : nil
                    )
                }
            }
        effects.mail.feed.append(
            .survey { [overview] feed in
                var overview = overview
                (overview.epoch, overview.sequence, overview.mistakes) = (
                    feed.log.epoch, feed.log.lastSequence, feed.mistakes
                )
                overview.summarize()
                let health = feed.service.health
                let incidents = health.alerting.worst
                overview.incidents = incidents
                overview.incidents?.worst = feed.service.addingReceipts(to: incidents.worst)
                overview.headline = Headline(incidents: incidents) { conditions[$0.rawValue] }
                overview.headline?.mention(health.problems)
                overview.receivers = health.receivers.isEmpty ? nil : health.receivers
                overview.warnings = health.warnings
                for case (let glance, var node, let condition, let failure) in rows {
                    feed.complete(&node)
                    let left = node.levels[feed.levels[0].name]?.secondsLeft
                    var row = OverviewAnswer.Row(
                        glance, phi: node.phi, left: left, reason: node.reason, since: node.since)
                    row.threshold = node.levels[feed.levels[0].name]?.effectivePhi
                    row.failure = failure
                    if failure == nil, glance.state == .suspected, node.runs == nil {
                        row.failure = feed.publishedFailure(of: glance.identity)
                    }
                    if condition == .down { row.isDown = true }
                    overview.nodes.append(row)
                }
                return deliver(overview, cells)
            })
    }
}

/// Counts the nodes of each group.
struct GroupSurvey: FleetSurvey {
    let offset, limit: Int
    let sink: ReplySink
    /// By bytes: names that only look alike are different groups.
    var groups: [[UInt8]: StateCounts] = [:]

    mutating func add(_ page: [NodeGlance], from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant) -> Int?
    {
        for glance in page { groups[Array(glance.identity.group.utf8), default: StateCounts()].add(glance.state) }
        return nil
    }

    func answer(
        endingAt cursor: Int?, in fleet: borrowing WatchedFleet, at now: Instant, _ effects: inout Detection.Effects
    ) {
        let job = BackgroundJob.answer([sink]) {
            let rest = groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }.dropFirst(offset)
            let page = rest.prefix(limit).map {
                GroupsAnswer.Group(name: String(decoding: $0.key, as: UTF8.self), states: $0.value.byName)
            }
            return try WireJSON.encode(GroupsAnswer(groups: page, cursor: rest.count > limit ? offset + limit : nil))
        }
        effects.jobs.append(job)
    }
}

struct StateCounts {
    private var counts = InlineArray<7, Int>(repeating: 0)
    mutating func add(_ state: NodeStatus.State) { counts[state.index] += 1 }
    var byName: [String: Int] {
        Dictionary(uniqueKeysWithValues: NodeStatus.State.allCases.map { ($0.rawValue, counts[$0.index]) })
    }
}
