import PhiAccrual
import PhiAlertTiming

/// The one definition of flapping: something fails five times, each time within five minutes of its last recovery. A node also
/// flaps from its fourth alert on, because its warning may be one more page.
///
/// It applies to each node, and to the subject of each incident. What flaps keeps its incident until it is steady again, so it
/// pages at most five times. If it then fails within those five minutes, it is still flapping and must be steady for three times
/// as long, so it can page only a few times more.
struct Flapping: Hashable, Sendable {
    static let minFailures = RecentAbsences.countOfLoop
    private static let minAlerts = 4
    private static let minEarlyDeaths = 2
    private static let shortLife = Duration.seconds(30)
    /// The bounds of `steadyTime`. A recovery that outlasts the upper bound ends the series of failures.
    static let steadyTimes = Duration.seconds(60)...RecentAbsences.longestBreak

    private(set) var failures = 0
    private var alerts = 0
    /// The longest time for which it was up or down during the series.
    private(set) var longestPhase = Duration.zero
    /// How often in a row a replaceable node has died soon after its start. Kubernetes waits ever longer between such starts, so
    /// each of five failures would be a page.
    private var earlyDeaths = 0
    private(set) var firstFailure: Instant
    private(set) var lastChange: Instant
    private(set) var isFailing = false

    init(at now: Instant) {
        firstFailure = now
        lastChange = now
    }

    /// Continues the series of an earlier run.
    init(failures: Int, longestPhase: Duration, isFailing: Bool, at now: Instant) {
        self.init(at: now)
        self.failures = failures
        self.longestPhase = min(longestPhase, Self.steadyTimes.upperBound)
        self.isFailing = isFailing
    }

    /// Continues the series of an earlier run that had these absences.
    init(_ absences: RecentAbsences, at now: Instant) {
        self.init(at: absences.ended.first?.lowerBound ?? now)
        for absence in absences.ended {
            fail(at: absence.lowerBound)
            recover(at: absence.upperBound)
        }
    }

    /// How long it must stay up, or stay down, until it no longer counts as flapping.
    var steadyTime: Duration { min(max(longestPhase * 3, Self.steadyTimes.lowerBound), Self.steadyTimes.upperBound) }

    /// When it stops flapping unless it changes again; nil if it has failed too rarely.
    var steadyAt: Instant? {
        let flaps = failures >= Self.minFailures || alerts >= Self.minAlerts || earlyDeaths >= Self.minEarlyDeaths
        return flaps ? lastChange + steadyTime : nil
    }

    /// The number of failures with which a later run continues the series.
    var savedFailures: Int { steadyAt == nil ? failures : max(failures, Self.minFailures) }

    func isFlapping(at now: Instant) -> Bool { steadyAt.map { now < $0 } ?? false }

    /// Whether the next failure begins a new series.
    func isOver(at now: Instant) -> Bool { !isFailing && now - lastChange >= Self.steadyTimes.upperBound }

    mutating func fail(at now: Instant, isReplaceable: Bool = false) {
        guard !isFailing else { return }
        if isOver(at: now) { self = Flapping(at: now) }
        if isReplaceable, failures > 0, earlyDeaths < Self.minEarlyDeaths {
            earlyDeaths = now - lastChange < Self.shortLife ? earlyDeaths + 1 : 0
        }
        failures += 1
        change(toFailing: true, at: now)
    }

    mutating func recover(at now: Instant) { if isFailing { change(toFailing: false, at: now) } }

    /// It has not recovered only because its nodes flap. That time is no phase of its own, and must not extend `steadyTime`.
    mutating func noteFlappingNodes(at now: Instant) { lastChange = now }

    mutating func noteAlert() { alerts += 1 }

    /// The detector suspects the node even while its heartbeats arrive, so the node gets the longest time to become steady.
    mutating func noteWithheldTrust(at now: Instant) {
        failures = max(failures, Self.minFailures)
        longestPhase = Self.steadyTimes.upperBound
        lastChange = now
    }

    private mutating func change(toFailing isFailing: Bool, at now: Instant) {
        // The series may begin with a long outage, which says nothing about the pace of the flapping.
        if failures > 1 { longestPhase = max(longestPhase, min(now - lastChange, Self.steadyTimes.upperBound)) }
        lastChange = max(lastChange, now)
        self.isFailing = isFailing
    }
}
