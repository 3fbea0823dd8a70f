import PhiBasics
import PhiBinaryCoding

/// A node that sends a ping for each run: when its next run is due, and by when that run must have ended.
///
/// A job is no lossy link. It repeats a ping that does not get through, and its runs keep to the wall clock. So all of its times are
/// Unix nanoseconds, which mean the same after a pause or a restart of the detector. It has one deadline:
///
/// - Between runs, that is the due time plus a margin. The due time comes from a schedule, else from a stated interval, else from
///   the learned one. The margin is the stated grace, or is learned from how late the runs end.
/// - After a start, it is that start plus the time that a run may take, which is also stated or learned.
/// - If runs overlap, the earliest of their deadlines counts.
///
/// Only a successful run moves the due time. Beyond that, one pause and one downtime of the detector may each excuse a run.
package struct Job: Hashable, Sendable {
    private enum Excuse: UInt8 {
        case pause = 1
        case downtime = 2
    }

    /// When its last successful run ended, or else when it became known.
    package private(set) var since: Int64
    /// Nil while no schedule or interval is known.
    package private(set) var due: Int64?
    private(set) var margin: Int64 = 0
    private(set) var open = OpenRuns()
    private(set) var finished = FinishedRuns()
    /// Whether a run has failed since the last successful one.
    package private(set) var hasFailed = false
    package private(set) var hasSucceeded = false
    /// By how much excuses have moved the due time since then.
    package private(set) var postponement: Int64 = 0
    private var usedExcuses: UInt8 = 0
    /// The interval, or the longest gap of the schedule, at which `lateness` was learned.
    package private(set) var period: Int64?

    private(set) var announced = AnnouncedTerms()
    private var configured = JobTerms()
    private var learned = LearnedInterval()
    private(set) var lateness = RecentDelays()
    private var lateRuns = LateRuns()
    private(set) var durations = RecentDelays()
    private(set) var rests = RegularRests()
    private(set) var log = RunLog()

    /// Stands in for an unknown interval where nothing may last for ever. A monthly job runs again before it has passed.
    package static let longestInterval: Int64 = 32 * day
    private static let day: Int64 = 86_400_000_000_000
    static let minute: Int64 = 60_000_000_000
    /// A run that is late by more than so many margins may have been repeated by hand.
    private static let marginsOfLateRun: Int64 = 3
    /// After so many runs, a change of the interval is news.
    private static let runsOfSettledInterval = 16

    package init(at now: Int64) { since = now }

    var isExcusedByDowntime: Bool { usedExcuses & Excuse.downtime.rawValue != 0 }
    package var terms: JobTerms { announced.terms.overriding(configured) }

    var dueTimes: DueTimes? {
        let terms = terms
        if let schedule = terms.schedule { return .schedule(schedule, terms.zone?.zone ?? .utc) }
        return (terms.every ?? learned.interval).map(DueTimes.interval)
    }

    /// Nil while neither a due time is known nor a run is open.
    package var deadline: Int64? { awaitedRun?.deadline ?? due?.addingSaturated(margin) }

    /// The open run that gives the job its deadline; nil if the due time does.
    var awaitedRun: OpenRuns.Run? {
        guard let run = open.firstToExpire else { return nil }
        return hasBegunDueRun || run.deadline <= due?.addingSaturated(margin) ?? .max ? run : nil
    }

    /// A run that began before the last success is not the one that is due.
    package var hasBegunDueRun: Bool { open.runs.contains { $0.lastStart >= since } }

    // MARK: Terms

    package mutating func configure(_ terms: JobTerms, at now: Int64) {
        guard terms != configured else { return }
        changeTerms(at: now) { $0.configured = terms }
    }

    private mutating func announce(_ terms: JobTerms, at now: Int64) {
        changeTerms(at: now) { $0.announced.announce(terms) }
    }

    /// A new schedule applies from now on. A new interval counts from the last successful run.
    private mutating func changeTerms(at now: Int64, _ change: (inout Job) -> Void) {
        let before = terms
        change(&self)
        let after = terms
        guard after != before else { return }
        let isRescheduled = after.schedule != before.schedule || after.zone?.name != before.zone?.name
        if isRescheduled {
            beginLearning(at: currentPeriod)
        } else if after.schedule == nil {
            followInterval()
        }
        if isRescheduled || after.schedule == nil && after.every != before.every {
            due = dueTimes?.following(after.schedule == nil ? since.addingSaturated(postponement) : now)
        }
        updateDeadlines()
    }

    private var currentPeriod: Int64? {
        if let schedule = terms.schedule { return schedule.longestGap * 1_000_000_000 }
        return terms.every ?? learned.interval
    }

    /// How punctual the job is at another interval remains to be seen.
    private mutating func followInterval() {
        let interval = currentPeriod
        if let interval, let period, (0.8...1.25).contains(Double(interval) / Double(period)) { return }
        beginLearning(at: interval)
    }

    private mutating func beginLearning(at period: Int64?) {
        self.period = period
        lateness = RecentDelays()
        rests = RegularRests()
    }

    private mutating func updateDeadlines() {
        if let due, let dueTimes {
            let learned = lateness.limit(
                guess: dueTimes.firstMargin(after: due), minSlack: dueTimes.minSlack(after: due))
            margin = terms.grace ?? min(learned, dueTimes.maxMargin(after: due))
        }
        updateDeadlinesOfRuns()
    }

    private mutating func updateDeadlinesOfRuns() {
        guard !open.runs.isEmpty else { return }
        let job = self
        open.updateDeadlines(job.deadline(of:))
    }

    private func deadline(of run: OpenRuns.Run) -> Int64 {
        let end = run.firstStart.addingSaturated(maxDuration)
        // A grace is a promise of time after the due time, which an early start does not shorten.
        guard terms.maxDuration == nil, let grace = terms.grace, let due,
            run.firstStart >= dueTimes?.earliestEnd(ofRunDueAt: due) ?? due
        else { return end }
        return max(end, due.addingSaturated(grace))
    }

    /// How long a run may take.
    var maxDuration: Int64 {
        if let stated = terms.maxDuration { return stated }
        let gap = nextGap ?? Self.day
        let minSlack = DueTimes.interval(gap).minSlack(after: 0)
        // As in Healthchecks, a grace also limits a run. But a job that is known to take longer is not blamed for each run.
        guard let grace = terms.grace else { return durations.limit(guess: min(gap, Self.day), minSlack: minSlack) }
        return durations.usual?.upperBound ?? 0 <= grace ? grace : durations.limit(guess: grace, minSlack: minSlack)
    }

    // MARK: Runs

    mutating func start(_ details: PingDetails, at now: Int64) {
        announce(details.terms, at: now)
        if let earlier = open.start(details.runID, at: now), now.subtractingSaturated(earlier) > burstGap / 10 {
            log.append(JobRun(time: earlier, status: .unfinished))
        }
        updateDeadlinesOfRuns()
    }

    /// - Returns: How long the run took; nil if it was not open.
    private mutating func endRun(_ id: UInt64?, at now: Int64) -> Int64? {
        finished.insert(id, at: now)
        return open.end(id, at: now)
    }

    /// A later run has ended already, and decides about the job. So this one is only closed and logged.
    mutating func endOvertakenRun(_ details: PingDetails, as status: JobRun.Status, at time: Int64) {
        guard !finished.contains(details.runID, at: time) else { return }
        finished.insert(details.runID, at: time)
        _ = open.remove { $0.id != nil && $0.id == details.runID }
        log.insert(JobRun(time: time, status: status, reason: details.reason, output: details.output))
    }

    /// The due time stays, so that later levels escalate if the job goes on failing.
    mutating func fail(_ details: PingDetails, at now: Int64) {
        let duration = endRun(details.runID, at: now)
        announce(details.terms, at: now)
        log.append(
            JobRun(time: now, duration: duration, status: .failed, reason: details.reason, output: details.output))
        hasFailed = true
    }

    /// A goodbye ends all open runs, and the suspicion that a failed run has caused.
    package mutating func leave() {
        abandonRuns { _ in true }
        hasFailed = false
    }

    /// - Parameter isDisturbed: Whether the job is paused, or had said goodbye. The run then says nothing about its habits.
    mutating func succeed(_ details: PingDetails, at now: Int64, isDisturbed: Bool) -> JobFinding? {
        let duration = endRun(details.runID, at: now)
        // An overdue run was reported, unless the job is paused. In both cases, this success ends the trouble.
        abandonRuns { $0.deadline < now }
        let gap = max(0, now.subtractingSaturated(since))
        if duration == nil, gap <= burstGap, log.runs.last?.status == .succeeded {
            log.extendLast(to: now, output: details.output)
        } else {
            log.append(JobRun(time: now, duration: duration, status: .succeeded, output: details.output))
        }
        if let duration, !isDisturbed { durations.append(duration) }
        // A job without an interval must learn one even if the detector restarts between all its runs.
        let isExcused = usedExcuses & (due == nil ? Excuse.pause.rawValue : .max) != 0
        let isTypical = !isDisturbed && !hasFailed && !isExcused
        let finding = isTypical ? learn(fromRunAt: now, gap: gap) : nil
        if log.runs.last?.pings == 1 {
            let hasOtherTiming = configured.hasTiming || learned.interval != nil
            changeTerms(at: now) { job in
                job.announced.countRun(hasOtherTiming: hasOtherTiming)
                job.announced.announce(details.terms)
            }
        } else {
            announce(details.terms, at: now)
        }
        hasFailed = false
        hasSucceeded = true
        beginSilence(at: now)
        return finding
    }

    /// Pings that follow each other within this time are one run.
    private var burstGap: Int64 { min(15 * Self.minute, (nextGap ?? 0) / 4) }
    /// The time between the run that is due and the one after it.
    var nextGap: Int64? { due.flatMap { dueTimes?.gap(after: $0) } }

    private mutating func abandonRuns(where isOver: (OpenRuns.Run) -> Bool) {
        for run in open.remove(where: isOver) { log.append(JobRun(time: run.lastStart, status: .unfinished)) }
    }

    private mutating func learn(fromRunAt now: Int64, gap: Int64) -> JobFinding? {
        let hasSchedule = terms.schedule != nil
        guard hasSucceeded || hasSchedule else { return nil }
        var finding: JobFinding?
        if let due, let dueTimes {
            let late = now.subtractingSaturated(due)
            if late >= dueTimes.maxMargin(after: due) || hasSchedule && hasMissedRun(at: now) {
                // A job that has only become slower has no usual run between its long gaps.
                if case .interval(let interval) = dueTimes, wasLastRunOnTime {
                    finding = rests.noteRest(endingAt: now, interval: interval).map(JobFinding.restsRegularly)
                }
            } else if now >= dueTimes.earliestEnd(ofRunDueAt: due) {
                learn(lateness: late, at: now)
            }
        }
        guard hasSucceeded else { return nil }
        let before = period
        let wasSettled = lateness.count >= Self.runsOfSettledInterval
        let isReplaced = learned.observe(gap)
        guard !terms.hasTiming else { return finding }
        followInterval()
        guard let before, let period, period != before, isReplaced || wasSettled else { return finding }
        return .intervalChanged(from: before, to: period)
    }

    private mutating func learn(lateness late: Int64, at now: Int64) {
        let recurs = late > margin && lateRuns.note(endAt: now)
        if late / Self.marginsOfLateRun <= margin {
            lateness.append(late)
        } else if recurs {
            // It also stands for the earlier ones, which were left out.
            for _ in 0..<2 { lateness.append(late) }
        }
    }

    /// Whether the run before the one that was just logged came after a usual gap.
    private var wasLastRunOnTime: Bool {
        guard let period, let earlier = log.runs.dropLast(2).last else { return false }
        return Double(since.subtractingSaturated(earlier.time)) <= LearnedInterval.usualGaps.upperBound * Double(period)
    }

    private mutating func beginSilence(at now: Int64) {
        since = now
        postponement = 0
        usedExcuses = 0
        due = dueTimes?.due(afterRunAt: now)
        updateDeadlines()
    }

    // MARK: Times in which no run counts

    /// A pause excuses the runs that would have ended in it, once in a silence. Otherwise the job gets the time that it had left when
    /// the pause began: a window in every night must not hide a job that has stopped. A run that has begun is never excused, because
    /// the detector has listened, and knows that the run has not ended.
    /// - Parameter timeout: That of the first level.
    package mutating func endPause(from start: Int64, to end: Int64, timeout: Int64) {
        guard !hasBegunDueRun else { return }
        let isOverdue = since.addingSaturated(timeout) <= end
        let coversRun = usualEnd.map { start <= $0.lowerBound && $0.lowerBound <= end } ?? false
        let beganInTime = start <= usualEnd?.upperBound ?? .max
        if coversRun || isOverdue && beganInTime, use(.pause) { return excuseRuns(until: end) }
        if isOverdue { postpone(by: max(0, end.subtractingSaturated(max(start, since)))) }
    }

    /// A downtime of the detector excuses a run whose ping it has probably lost, once in a silence.
    /// - Parameter listeningAgain: When pings could arrive again. The downtime lasts longer, until nodes can have reconnected, but a job
    ///   connects for each ping.
    package mutating func endDowntime(from start: Int64, to end: Int64, listeningAgain: Int64) {
        let lost = open.runs.filter { $0.mayHaveEnded(from: start, to: end, usual: durations.usual) }
        let isDueRunLost =
            hasBegunDueRun
            ? lost.contains { $0.lastStart >= since } : mayHaveRun(from: start, to: end, listeningAgain: listeningAgain)
        guard isDueRunLost || !lost.isEmpty, use(.downtime) else { return }
        abandonRuns(where: lost.contains)
        if isDueRunLost { excuseRuns(until: end) }
    }

    /// If the wall clock was set back before the last run, the job would otherwise have no deadline until it is there again.
    package mutating func followClockSetBack(to now: Int64) {
        if now < since { beginSilence(at: now) }
        open.followClockSetBack(to: now)
        updateDeadlinesOfRuns()
    }

    private mutating func use(_ excuse: Excuse) -> Bool {
        defer { usedExcuses |= excuse.rawValue }
        return usedExcuses & excuse.rawValue == 0
    }

    private mutating func excuseRuns(until end: Int64) {
        guard let former = due, let dueTimes else { return postpone(by: max(0, end.subtractingSaturated(since))) }
        // The excused run may have been due just after the end, and early.
        let isEarly = former > end && dueTimes.earliestEnd(ofRunDueAt: former) <= end
        let next = isEarly ? dueTimes.following(former) : dueTimes.firstDue(after: end, from: former)
        postponement = postponement.addingSaturated(next.subtractingSaturated(former))
        due = next
        updateDeadlines()
    }

    private mutating func postpone(by time: Int64) {
        postponement = postponement.addingSaturated(time)
        margin = margin.addingSaturated(time)
    }
}

// MARK: Stored bytes

extension Job: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writeInSharedLayout(to: &writer)
        writer.write(finished)
    }

    func writeInSharedLayout(to writer: inout BinaryWriter) {
        for time in [since, margin, postponement] { writer.write(time) }
        writer.write(due)
        writer.write(period)
        writer.write(open)
        writer.write(hasFailed)
        writer.write(hasSucceeded)
        writer.write(usedExcuses)
        writer.write(announced)
        writer.write(configured)
        writer.write(learned)
        writer.write(lateness)
        writer.write(lateRuns)
        writer.write(durations)
        writer.write(rests)
        writer.write(log)
    }

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(at: try reader.integer())
        margin = try reader.integer(in: 0...(.max))
        postponement = try reader.integer()
        due = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        period = try reader.optionalTime()
        open = try reader.state()
        hasFailed = try reader.bool()
        hasSucceeded = try reader.bool()
        usedExcuses = try reader.integer()
        announced = try reader.state()
        configured = try reader.state()
        learned = try reader.state()
        lateness = try reader.state()
        lateRuns = try reader.state()
        durations = try reader.state()
        rests = try reader.state()
        log = try reader.state()
        if reader.layout >= JobLayout.finishedRuns { finished = try reader.state() }
    }
}
