import PhiBasics

// What a detector asks a job, beside its deadline. Times are Unix nanoseconds.

extension Job {
    /// Whether the deadline is that of a run that has begun, and not that of a due time.
    package var awaitsEndOfRun: Bool { awaitedRun != nil }
    /// When the first of the open runs exceeds its limit.
    package var deadlineOfRuns: Int64? { open.firstToExpire?.deadline }
    /// Whether its pings state an interval.
    package var announcesInterval: Bool { announced.terms.every != nil }

    /// Whether a gap between two successful runs, in nanoseconds, has neither a retry nor a missed run.
    package func isUsual(gap: Int64) -> Bool {
        period.map { Rhythm.usualGaps.contains(Double(gap) / Double($0)) } ?? false
    }

    package func evidence(at now: Int64) -> JobEvidence {
        JobEvidence(
            running: awaitedRun.map { max(0, now.subtractingSaturated($0.firstStart)) },
            hasMissedRun: hasMissedRun(at: now), hasGrace: terms.grace != nil, hasSucceeded: hasSucceeded)
    }
}
