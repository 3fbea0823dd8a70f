import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiRequests

/// What `Detection` does for incidents: it passes on the pauses of alerts, forgets replaced nodes, and finds the issues that only the
/// fleet shows.
struct DetectionChores {
    private(set) var issues: [HealthIssue] = []
    /// The same as in `UnwatchedNodes.Report`.
    private(set) var isFullSinceStart = true
    private let endOfMovedJobs: Instant
    private var next = Instant(nanoseconds: .min)
    private var nextReview = Instant(nanoseconds: .min)
    /// The offset of the wall clock at which no run was unknown. Only a start, a step of that clock, or the outage of a carrier makes one so.
    private var quietOffset: Int64?
    /// No slot before it has a node of the last run that is still awaited. It is nil once no slot has.
    private var firstAwaitedSlot: Int? = 0
    private var hasAwaitedNodes = false
    private var downtimesOfJobs: UInt64 = 0

    private static let interval = Duration.seconds(2)
    private static let maxNamed = 8
    /// Nothing shows that the new shard has heard the jobs, so the warning ends by itself. The operator is still at work by then.
    private static let timeOfMovedJobs = Duration.seconds(600)

    /// - Parameter movedJobs: The warning about the jobs that the start has left to other shards.
    init(movedJobs: String?, at now: Instant) {
        endOfMovedJobs = now + Self.timeOfMovedJobs
        issues.add(.movedJobs, movedJobs)
    }

    /// Tells incidents whether this run has yet to judge some node of the last run.
    mutating func passOnAwaitedNodes(of detector: Detector, at now: Instant, into mail: inout Mail) {
        guard let slot = firstAwaitedSlot else { return }
        firstAwaitedSlot = detector.inspector.firstAwaitedSlot(from: slot, limit: ShortRuns.longestTimeout, at: now)
        guard exchange(&hasAwaitedNodes, with: firstAwaitedSlot != nil) != hasAwaitedNodes else { return }
        mail.alerting.append(.tracker(.awaitsRestoredNodes(hasAwaitedNodes)))
    }

    /// - Parameter replaced: The dead nodes whose places others have taken.
    mutating func perform(in fleet: inout WatchedFleet, replaced: Set<NodeIdentity>, at now: Instant) {
        if now >= nextReview {
            let report = UnwatchedNodes.review(in: &fleet, at: now)
            isFullSinceStart = report.isFullSinceStart
            replace(.nodesLimit, by: report.summaries[.nodes])
            replace(.newNodesLimit, by: report.summaries[.newNodes])
            nextReview = now + .seconds(1)
        }
        guard now >= next else { return }
        next = now + Self.interval + .milliseconds(replaced.count)
        for node in replaced.sortedByName() { fleet.forget(replaced: node, at: now) }
        if now >= endOfMovedJobs { replace(.movedJobs, by: nil) }
        if let remarks = fleet.probes.remarked.dequeueIssues(at: now) {
            issues.removeAll { RemarkedTargets.kinds.contains($0.kind) }
            issues += remarks
        }
        findUnknownRuns(in: &fleet, at: now)
    }

    /// - Parameter sentence: Nil if the issue is over.
    mutating func replace(_ kind: HealthIssue.Kind, by sentence: String?) {
        guard issues.first(where: { $0.kind == kind })?.sentence != sentence else { return }
        issues.removeAll { $0.kind == kind }
        issues.add(kind, sentence)
    }

    private mutating func findUnknownRuns(in fleet: inout WatchedFleet, at now: Instant) {
        let downtimes = fleet.detector.inspector.downtimesOfJobs
        if exchange(&downtimesOfJobs, with: downtimes) != downtimes { quietOffset = nil }
        guard quietOffset.map({ fleet.wallOffset.subtractingSaturated($0).magnitude > 1_000_000_000 }) ?? true else {
            return
        }
        let runs = fleet.detector.inspector.unknownRuns
        quietOffset = runs.isEmpty ? fleet.wallOffset : nil
        let time = fleet.civilTime(of: now).unixNanoseconds
        let due = runs.filter { !$0.isPaused && $0.run.alertTime ?? .max <= time }
            .filter { fleet.pauses.alertPause(of: $0.job, labels: fleet.labels[$0.job], at: now) == nil }
        issues.removeAll { $0.kind == .unknownRuns }
        for (group, runs) in Dictionary(grouping: due, by: \.job.group).sorted(by: { $0.key < $1.key }) {
            let first = runs.sorted { $0.job.name < $1.job.name }.prefix(Self.maxNamed)
            let times = first.map { Timestamp(unixNanoseconds: $0.run.time) }
            let named = zip(first, times).map { "\($0.job) (\($1.forPeople))" }.joined(separator: ", ")
            let rest = runs.count > first.count ? ", and \(runs.count - first.count) more" : ""
            let cause = "the result of the last run is unknown, because the detector was down or out of reach"
            issues.append(HealthIssue(.unknownRuns, about: group, "\(cause): \(named)\(rest)", times: times))
        }
    }
}
