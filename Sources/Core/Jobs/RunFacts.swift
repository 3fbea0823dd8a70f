import PhiBasics

/// What an alert needs to know about the runs of a job, just after a verdict. Times are Unix nanoseconds.
package struct RunFacts: Hashable, Sendable {
    /// When the first run after the last success is or was due; nil if that is unknown.
    package let due: Int64?
    /// When the run began whose end is awaited; nil if there is none.
    package let started: Int64?
    package let lastSuccess: Int64?
    /// When a run failed, or its deadline passed; nil unless the job is suspected.
    package private(set) var failed: Int64?
    /// Whether the last run has succeeded although the one before it never ended.
    package let followsUnfinished: Bool
    /// The setting `trust_again_after`.
    package let successesNeeded: Int
    /// What the failed run has printed; nil if its reason says all of that.
    package private(set) var output: String?
    /// After a failed run, by when the next one should have ended.
    package private(set) var nextDeadline: Int64?
    /// After a missed run, as `DueTimes.hoursOff` says.
    package private(set) var hoursOff: Int?

    package init(_ job: Job, isSuspected: Bool, successesNeeded: Int, at now: Int64) {
        due = job.due
        started = job.hasFailed ? nil : job.awaitedRun?.firstStart
        lastSuccess = job.hasSucceeded ? job.since : nil
        followsUnfinished = job.log.runs.suffix(2).map(\.status) == [.unfinished, .succeeded]
        self.successesNeeded = successesNeeded
        guard isSuspected else { return }
        let failure = job.hasFailed ? job.log.runs.last { $0.status == .failed } : nil
        failed = min(now, failure?.time ?? job.deadline ?? now)
        guard let failure else {
            hoursOff = job.dueTimes?.hoursOff(job.log.runs)
            return
        }
        if !failure.reason.hasSuffix(failure.output) { output = failure.output }
        nextDeadline = job.dueTimes?.firstDue(after: now, from: failure.time).addingSaturated(job.margin)
    }
}
