import PhiBasics

/// A run that a downtime of the detector has excused. It may have succeeded, failed, or not happened. Times are Unix nanoseconds.
package struct UnknownRun: Hashable, Sendable {
    /// When it began, or was due.
    package let time: Int64
    /// From when on people must be told, because its report can no longer be expected; nil if the next run will soon show more.
    package let alertTime: Int64?

    private static let farAway: Int64 = 1_800_000_000_000

    /// Nil if no run was excused, or a later ping has made that irrelevant.
    package init?(of job: Job) {
        guard job.isExcusedByDowntime, !job.hasFailed, !job.hasBegunDueRun, let due = job.due else { return nil }
        let deadline: Int64
        if let run = job.log.runs.last, run.status == .unfinished, run.time >= job.since {
            time = run.time
            deadline = time.addingSaturated(min(job.maxDuration, job.terms.maxDuration ?? job.margin))
        } else if job.postponement > 0 {
            time = due.subtractingSaturated(job.postponement)
            deadline = time.addingSaturated(job.margin)
        } else {
            return nil
        }
        let wait = min(due.subtractingSaturated(deadline), job.period ?? .max)
        alertTime = wait > Self.farAway ? deadline : nil
    }
}

extension Job {
    /// Whether the ping of the run that is due was probably lost in this downtime.
    func mayHaveRun(from start: Int64, to end: Int64, listeningAgain: Int64) -> Bool {
        guard let usual = usualEnd else { return true }
        guard !wouldHaveBeenHeard(despiteDowntimeFrom: start, to: end, listeningAgain: listeningAgain) else {
            return false
        }
        // Many jobs are punctual to the second, and so are restarts by cron.
        let near = min((nextGap ?? .max) / 10, Self.minute)
        let median = usual.lowerBound
        if start < median.addingSaturated(near), end > median.subtractingSaturated(near) { return true }
        // Otherwise, a restart of seconds in a window of hours must not excuse a run that is missed that day.
        let spread = usual.upperBound.subtractingSaturated(median)
        let overlap = min(end, usual.upperBound).subtractingSaturated(max(start, median.subtractingSaturated(spread)))
        return overlap > spread / 50
    }

    /// Whether the run that is due would have sent a ping outside this downtime.
    private func wouldHaveBeenHeard(despiteDowntimeFrom start: Int64, to end: Int64, listeningAgain: Int64) -> Bool {
        guard let due else { return false }
        let second: Int64 = 1_000_000_000
        guard terms.schedule == nil else {
            let earliest = due.addingSaturated(min(0, lateness.usual?.lowerBound ?? 0))
            return end < earliest || ends(after: listeningAgain, due: due)
                || start > due.addingSaturated(timeToFirstPing ?? .max)
        }
        // A ping in this time would not have counted for that run. The job keeps its excuse for a later downtime.
        if let dueTimes, end < dueTimes.earliestEnd(ofRunDueAt: due) { return true }
        // An interval counts from the last run, so a run can be as early as others were late.
        let usual = lateness.usual ?? 0...0
        let lead = max(usual.upperBound, Int64(0).subtractingSaturated(usual.lowerBound), second)
        return end.addingSaturated(lead).addingSaturated(lead) < due
    }

    /// Whether the detector was back before half the time of the quickest run.
    private func ends(after listeningAgain: Int64, due: Int64) -> Bool {
        guard lateness.count >= 3, let shortest = lateness.shortest, shortest > 0 else { return false }
        return listeningAgain < due.addingSaturated(shortest / 2)
    }

    /// How soon after its due time a run has sent its start, or else its end, with room to spare. Nil if that is unknown.
    private var timeToFirstPing: Int64? {
        let delayOfEnd = lateness.count >= 3 ? lateness.usual?.upperBound : nil
        guard let delay = longestDelayOfStart ?? delayOfEnd else { return nil }
        let slack: Int64 = 2_000_000_000
        return max(0, delay.addingSaturated(delay)).addingSaturated(slack)
    }

    /// Nil unless the job reports its starts, and they are punctual. Runs by hand do not count.
    private var longestDelayOfStart: Int64? {
        let halfMinute = Self.minute / 2
        guard let dueTimes, log.runs.last?.duration != nil,
            lateness.usual?.upperBound ?? 0 <= (durations.usual?.upperBound ?? 0).addingSaturated(halfMinute)
        else { return nil }
        let starts = log.runs.compactMap { run in run.duration.map(run.time.subtractingSaturated) }
        let delays = starts.map { $0.subtractingSaturated(dueTimes.following($0.subtractingSaturated(halfMinute))) }
        return delays.filter { $0 >= -halfMinute }.max() ?? halfMinute
    }
}
