import PhiBasics

// What a detector asks a job, beside its deadline. Times are Unix nanoseconds.

extension Job {
    /// Whether a run that ends now is too late to be the one that is due.
    func hasMissedRun(at now: Int64) -> Bool {
        guard let due, let dueTimes else { return false }
        guard case .interval(let interval) = dueTimes else {
            return now >= dueTimes.earliestEnd(ofRunDueAt: dueTimes.following(due))
        }
        return now.subtractingSaturated(due) > interval / 2
    }

    /// When the run that is due most likely ends, and until when that would be no surprise; nil if that is unknown.
    var usualEnd: ClosedRange<Int64>? {
        guard let due else { return nil }
        let usual = lateness.usual
        let median = due.addingSaturated(usual?.lowerBound ?? 0)
        // While little is known, the margin says more than the few delays do.
        let share = due.addingSaturated(margin / 3)
        return median...max(median, share, due.addingSaturated(usual?.upperBound ?? 0))
    }

    /// Whether the deadline is that of a run that has begun, and not that of a due time.
    package var awaitsEndOfRun: Bool { awaitedRun != nil }
    /// When the first of the open runs exceeds its limit.
    package var deadlineOfRuns: Int64? { open.firstToExpire?.deadline }
    /// Whether its pings state an interval.
    package var announcesInterval: Bool { announced.terms.every != nil }

    /// Whether a gap between two successful runs, in nanoseconds, has neither a retry nor a missed run.
    package func isUsual(gap: Int64) -> Bool {
        period.map { LearnedInterval.usualGaps.contains(Double(gap) / Double($0)) } ?? false
    }

    package func evidence(at now: Int64) -> JobEvidence {
        JobEvidence(
            running: awaitedRun.map { max(0, now.subtractingSaturated($0.firstStart)) },
            hasMissedRun: hasMissedRun(at: now), hasGrace: terms.grace != nil, hasSucceeded: hasSucceeded)
    }
}
