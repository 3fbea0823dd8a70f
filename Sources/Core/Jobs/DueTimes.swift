import PhiBasics

/// When the runs of a job are due. Times are Unix nanoseconds, and lengths are nanoseconds.
enum DueTimes {
    /// At the times of a cron expression.
    case schedule(CronSchedule, CivilZone)
    /// One interval after the last successful run.
    case interval(Int64)

    private static let second: Int64 = 1_000_000_000
    private static let minute = 60 * second

    /// When the next run is due if one ends now.
    func due(afterRunAt now: Int64) -> Int64 {
        let next = following(now)
        return now >= earliestEnd(ofRunDueAt: next) ? following(next) : next
    }

    /// The first due time after `now`, given an earlier one.
    func firstDue(after now: Int64, from due: Int64) -> Int64 {
        guard due <= now else { return due }
        guard case .interval(let interval) = self else { return following(now) }
        return now.addingSaturated(interval - now.subtractingSaturated(due) % interval)
    }

    /// The due time after this one.
    func following(_ due: Int64) -> Int64 {
        switch self {
        case .interval(let interval): return due.addingSaturated(interval)
        case .schedule(let schedule, let zone):
            let start = schedule.nextStart(after: due.dividedRoundingDown(by: Self.second).quotient, in: zone)
            guard let start, start < .max / Self.second else { return .max }
            return max(start, .min / Self.second) * Self.second
        }
    }

    /// A ping before this time belongs to an earlier run, or is from a run by hand.
    func earliestEnd(ofRunDueAt due: Int64) -> Int64 {
        switch self {
        // The clock of the job's machine may be a little ahead.
        case .schedule: due.subtractingSaturated(min(5 * Self.minute, gap(after: due) / 60))
        case .interval(let interval):
            due.subtractingSaturated(Int64(saturating: (1 - LearnedInterval.usualGaps.lowerBound) * Double(interval)))
        }
    }

    /// A ping that comes later than this after its due time belongs to the next run. So no learned margin is longer.
    func maxMargin(after due: Int64) -> Int64 {
        guard case .interval(let interval) = self else { return gap(after: due) }
        return Int64(saturating: (LearnedInterval.usualGaps.upperBound - 1) * Double(interval))
    }

    /// The margin that a job has before any of its runs was seen.
    func firstMargin(after due: Int64) -> Int64 { min(gap(after: due) / 2, 12 * 60 * Self.minute) }

    /// The time by which even the most punctual job may be later than usual: five minutes for retries, and more for rare runs, where
    /// a false alarm costs more than a few minutes do.
    func minSlack(after due: Int64) -> Int64 {
        let gap = gap(after: due)
        // Without a schedule, the slack must cover the hour by which a job moves when summer time ends.
        let longest = if case .interval = self { 72 * Self.minute } else { 45 * Self.minute }
        return max(min(Self.second, gap / 2), min(5 * Self.minute, gap / 4), min(longest, gap / 20))
    }

    func gap(after due: Int64) -> Int64 { following(due).subtractingSaturated(due) }

    /// By how many whole hours the last runs have all missed the schedule, as they do in another time zone; nil if they have not.
    func hoursOff(_ runs: [JobRun]) -> Int? {
        let starts = runs.suffix(3).map { $0.time.subtractingSaturated($0.duration ?? 0) }
        guard case .schedule = self, let first = starts.first, let last = starts.last,
            last.subtractingSaturated(first) > 30 * Self.minute
        else { return nil }
        func fits(_ start: Int64, hours: Int) -> Bool {
            let shifted = start.subtractingSaturated(Int64(hours) * 60 * Self.minute)
            return following(shifted.subtractingSaturated(20 * Self.minute)) <= shifted.addingSaturated(Self.minute)
        }
        guard !starts.contains(where: { fits($0, hours: 0) }) else { return nil }
        return (1...14).flatMap { [$0, -$0] }.first { hours in starts.allSatisfy { fits($0, hours: hours) } }
    }
}
