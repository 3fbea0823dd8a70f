import DequeModule
import PhiAccrual
import PhiEvents
import PhiNotifications
import PhiRequests

/// Requests that concern many nodes, and so take many turns of the detector loop.
struct LongRequests {
    static let slotsPerPage = 64
    private static let maxSurveys = 32

    var down = DownNodes()
    private let clocks: ServiceClocks
    /// Begun, in order.
    private var requests: Deque<LongRequest> = []

    init(_ clocks: ServiceClocks) { self.clocks = clocks }

    var count: Int { requests.count }

    mutating func append(_ change: BulkChange) {
        var change = change
        change.dropped = down.dropped
        requests.append(.change(change))
    }
    /// Gives all nodes the pauses of the plan, unless that is about to begin anyway.
    mutating func followPauses() {
        for case .change(let change) in requests where !change.hasBegun { if case .follow = change.action { return } }
        append(BulkChange(action: .follow, selection: NodeSelection(), sink: nil))
    }
    mutating func append(_ survey: PolicySurvey) { requests.append(.survey(survey)) }
    /// For the service's own surveys, which are few.
    mutating func append(_ survey: OverviewSurvey) { requests.append(.fleet(survey)) }

    /// Appends a client's survey, unless too many wait.
    mutating func begin(_ survey: some FleetSurvey, from cursor: Int = 0) throws(ControlError) {
        guard requests.count(where: \.isFleetSurvey) < Self.maxSurveys else {
            throw ControlError(.busy, "\(Self.maxSurveys) requests about all nodes are waiting: try again in a second")
        }
        requests.append(.fleet(survey, from: cursor))
    }

    /// Answers with the policies and the timeouts of all nodes.
    mutating func survey(_ policies: PolicyTable, to sink: ReplySink) {
        if case .survey(var last)? = requests.last, last.add(sink, about: .policies, of: policies) {
            requests[requests.count - 1] = .survey(last)
        } else {
            append(PolicySurvey(.policies, policies, to: sink, at: clocks.now))
        }
    }

    /// Does the next step of the first request that can go on. Views of the fleet come last.
    /// - Returns: The answer to a change that is complete.
    mutating func proceed(in fleet: inout WatchedFleet, at now: Instant, _ effects: inout Detection.Effects) -> Feed
        .Input?
    {
        guard !requests.isEmpty else { return nil }
        let isChanging = fleet.detector.isChangingPolicies
        let urgent = requests.firstIndex { !$0.isFleetSurvey && (!isChanging || !$0.needsPolicies(at: now)) }
        guard let index = urgent ?? requests.firstIndex(where: \.isFleetSurvey) else { return nil }
        switch requests.remove(at: index) {
        case .change(var change):
            do throws(ControlError) {
                guard try change.proceed(in: &fleet, at: now) else {
                    let answer = try change.answer(in: fleet)
                    return change.sink.map { .change(answer, to: $0) }
                }
                requests.prepend(.change(change))
            } catch { return change.sink.map { .refusal(error, to: $0) } }
        case .fleet(var survey, let cursor): proceed(with: &survey, from: cursor, in: fleet, &effects)
        case .survey(var survey):
            if survey.advance(in: fleet.detector) {
                requests.prepend(.survey(survey))
            } else {
                effects.jobs.append(survey.answer)
            }
        }
        return nil
    }

    /// One step. It ends by the clock, because the client's filter decides what a node costs.
    private mutating func proceed(
        with survey: inout any FleetSurvey, from first: Int, in fleet: borrowing WatchedFleet,
        _ effects: inout Detection.Effects
    ) {
        var (cursor, now) = (first, clocks.now)
        let limit = now + .microseconds(150)
        while now < limit {
            let (page, next) = fleet.glances(from: cursor, limit: Self.slotsPerPage, at: now) {
                survey.wants($0, in: fleet)
            }
            let end = survey.add(page, from: cursor, in: fleet, at: now)
            guard end == nil, let next else { return survey.answer(endingAt: end, in: fleet, at: now, &effects) }
            (cursor, now) = (next, clocks.now)
        }
        requests.prepend(.fleet(survey, from: cursor))
    }
}

private enum LongRequest: Sendable {
    case change(BulkChange)
    case survey(PolicySurvey)
    case fleet(any FleetSurvey, from: Int = 0)

    var isFleetSurvey: Bool { if case .fleet = self { true } else { false } }

    /// Whether all nodes must have their new policies first.
    func needsPolicies(at now: Instant) -> Bool {
        if case .survey(let survey) = self { survey.isWaiting(at: now) } else { false }
    }
}
