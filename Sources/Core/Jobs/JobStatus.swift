import PhiBasics

/// What a job is waiting for, and why. Times are Unix nanoseconds, and lengths are nanoseconds.
package struct JobStatus: Hashable, Sendable {
    /// What is stated, by its pings or in the configuration.
    package let terms: JobTerms
    /// Nil with a schedule, and while no interval is known.
    package let interval: Int64?
    /// Nil while neither a schedule nor an interval is known.
    package let due: Int64?
    package let margin: Int64
    /// Number of runs from which the margin is learned.
    package let samples: Int
    /// When the oldest run began that has not ended; nil if there is none.
    package let started: Int64?
    /// How long a run may take; nil if the job has never reported a start.
    package let maxDuration: Int64?
    /// The oldest first.
    package let runs: [JobRun]
    /// Whether its last run has failed.
    package let hasFailed: Bool
    /// Set if it misses runs so regularly that it needs a schedule.
    package let rests: RegularRests.Recurrence?
    /// Whether a run that ends now is too late to be the one that is due.
    package let hasMissedRun: Bool
    package let unknownRun: UnknownRun?
    /// As `DueTimes.hoursOff` says.
    package let hoursOff: Int?

    package init(_ job: Job, at now: Int64) {
        terms = job.terms
        interval = if case .interval(let interval) = job.dueTimes { interval } else { nil }
        due = job.due
        margin = job.margin
        samples = job.lateness.count
        started = job.open.firstToExpire?.firstStart
        maxDuration = started != nil || job.durations.count > 0 ? job.maxDuration : terms.maxDuration
        runs = job.log.runs
        hasFailed = job.hasFailed
        rests = job.rests.recurrence
        hasMissedRun = job.hasMissedRun(at: now)
        unknownRun = UnknownRun(of: job)
        hoursOff = job.dueTimes?.hoursOff(runs)
    }

    /// Why the last run failed; nil if it did not, or did not say.
    package var failure: String? {
        guard hasFailed else { return nil }
        return runs.last { $0.status == .failed }.flatMap { $0.reason.isEmpty ? nil : $0.reason }
    }
}

/// What a verdict on a job rests on, beside the times in `Evidence`.
package struct JobEvidence: Hashable, Sendable {
    /// For how many nanoseconds a run has been open; nil if none is.
    package var running: Int64?
    /// Whether a run that ends now is too late to be the one that is due.
    package var hasMissedRun: Bool
    package var hasGrace: Bool
    /// Whether any of its runs has succeeded.
    package var hasSucceeded: Bool
}
