import PhiAccrual
import PhiAlertTiming
import PhiEvents

/// After a start, an overdue alert waits once more, because its node may have come back meanwhile. If each start began that wait
/// anew, a detector that keeps restarting would alert no one. So a run that ends within the wait leaves it to the next run.
/// That run needs a moment to hear a node that has come back in between. The moment halves with each restart, so every loop alerts.
package struct StartGrace: Hashable, Sendable {
    /// After a longer stop, the next start is a first one again.
    private static let memory = Duration.seconds(300)
    private static let maxRestarts: UInt8 = 10

    /// When the first of these runs got its verdicts.
    let began: Timestamp
    /// When the last one did.
    let lastStart: Timestamp
    /// How many runs have ended within the wait.
    let restarts: UInt8

    /// - Parameter unfinished: What the last run has left.
    static func atStart(_ time: Timestamp, after unfinished: StartGrace?) -> StartGrace {
        guard let unfinished, (time.earlier(by: memory)...time).contains(unfinished.lastStart) else {
            return StartGrace(began: time, lastStart: time, restarts: 0)
        }
        return StartGrace(began: unfinished.began, lastStart: time, restarts: min(unfinished.restarts, maxRestarts) + 1)
    }

    /// The time from which the last run counts the wait.
    var countsFrom: Timestamp {
        max(began, lastStart.earlier(by: IncidentTiming.grace - IncidentTiming.grace / (1 << Int(restarts))))
    }

    /// Whether the last run has lasted for the whole wait.
    func isOver(at time: Timestamp) -> Bool { time.earlier(by: IncidentTiming.grace) >= lastStart }
}

extension NodeTroubles {
    /// Call it before the first snapshot of a run.
    mutating func beginGrace(at now: Instant) {
        let grace = StartGrace.atStart(fleet.alerts.lastMoment.time(of: now), after: fleet.alerts.grace)
        fleet.alerts.grace = grace
        fleet.alerts.snapshotKnownSince = fleet.alerts.instant(of: grace.countsFrom, at: now)
    }

    /// Nil if no alert waits, or if this run has given its alerts the whole wait.
    var unfinishedGrace: StartGrace? {
        guard let grace = fleet.alerts.grace, !grace.isOver(at: fleet.alerts.lastMoment.time) else { return nil }
        return shortages.areWaiting || fleet.alerts.clocks.values.contains { $0.openedAt == nil } ? grace : nil
    }
}
