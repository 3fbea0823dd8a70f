import PhiAccrual
import PhiEvents

/// What the detector loop does for incidents: it passes on the pauses of alerts, forgets replaced nodes, and reports unknown runs,
/// unwatched nodes, and the remarks of probers.
struct IncidentChores {
    private var alertRevision = 0
    private var next = Instant(nanoseconds: .min)
    private var nextReview = Instant(nanoseconds: .min)
    /// The offset of the wall clock at which no run was unknown. Only a start, a step of that clock, or the outage of a carrier makes one so.
    private var quietOffset: Int64?
    private var downtimesOfJobs: UInt64 = 0

    private static let interval = Duration.seconds(2)
    private static let maxNamed = 8

    mutating func passOnAlertPauses(of plan: borrowing PausePlan, _ links: ServiceLinks) {
        guard plan.alertRevision != alertRevision else { return }
        alertRevision = plan.alertRevision
        links.incidents.put(.tracker(.alertPauses(plan.alertPauses(at: links.now))))
    }

    mutating func perform(in fleet: inout WatchedFleet, _ links: ServiceLinks, at now: Instant) {
        if now >= nextReview {
            links.limits.note(UnwatchedNodes.review(in: &fleet, at: now))
            nextReview = now + .seconds(1)
        }
        guard now >= next else { return }
        let replaced = links.downNodes.replaced.withLock { $0 }
        next = now + Self.interval + .milliseconds(replaced.count)
        for node in replaced { fleet.forget(replaced: node, at: now) }
        if let warnings = fleet.probes.remarked.dequeueWarnings(at: now) {
            links.downNodes.probeWarnings.withLock { $0 = warnings }
        }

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
        let summaries = Dictionary(grouping: due, by: \.job.group).mapValues { runs in
            let named = runs.map { "\($0.job) (\(Timestamp(unixNanoseconds: $0.run.time).forPeople))" }.sorted().prefix(
                Self.maxNamed)
            let rest = runs.count > named.count ? ", and \(runs.count - named.count) more" : ""
            return
                "The result of the last run is unknown, because the detector was down or out of reach: \(named.joined(separator: ", "))\(rest)"
        }
        links.downNodes.unknownRuns.withLock { $0 = summaries }
    }
}
