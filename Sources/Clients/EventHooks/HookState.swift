import PhiAccrual
import PhiClient
import PhiEvents

/// What `EventHooks` knows of its events: which wait, which are done, and which still hold.
///
/// A command that never hears of recoveries cannot undo what it has done. So it gets a suspicion only while that holds, and only while
/// the watcher can tell: it has read all that its source has, and the source can judge. Each suspicion that holds gets its command.
struct HookState {
    var queue: KeyedSerialQueue<FeedTopic, HookRun>
    var cursor: EventCursor?
    /// These two are as in `WatchRecord`.
    var hasGap: Bool
    var outage: DetectorOutage?
    /// As in `HookPlan`.
    let hearsOfRecoveries: Bool
    /// Counts the event logs. The numbers of an earlier one mean other events, so the cursor must not get them.
    var log = 0
    var persisted: UInt64 = 0
    var standings = Standings()
    /// Whether the source has no further event at present.
    var hasReadAll = false
    /// Whether the source is unreachable, or cannot judge.
    var hasTrouble = false
    /// The subject of the events of `DetectorAlarm`.
    var detector: FeedTopic?
    /// Waiting for others that come soon.
    var gathered: [Hook] = []
    /// Of commands that an earlier watcher did not finish, until all their events are there.
    var interrupted: [Hook] = []
    /// Their suspicions are suspended, or their standing is unknown.
    var postponed: [HookRun] = []
    var tally = HookTally()
    var isStopping = false
    /// Why the file is behind the cursor.
    var writeError: CursorError?
    var willWriteAgain = false

    var isUpToDate: Bool { hasReadAll && !hasTrouble }

    /// - Parameter sequence: The next event. A cursor for another log begins before it.
    mutating func cursor(ofEpoch epoch: UInt64, before sequence: UInt64) -> EventCursor {
        if let cursor, cursor.epoch == epoch { return cursor }
        forgetLog()
        return EventCursor(epoch: epoch, through: sequence - min(1, sequence))
    }

    mutating func forgetLog() {
        cursor = nil
        log += 1
    }

    /// A command that hears of recoveries does not wait for a watcher that cannot catch up.
    mutating func dequeueReady() -> (subject: FeedTopic, work: HookRun)? {
        if isStopping { return nil }
        if isUpToDate || hearsOfRecoveries && (hasTrouble || queue.isFull) { return queue.begin() }
        return detector.flatMap { queue.begin(of: $0) }
    }

    /// Finishes or postpones the events that the command must not get now.
    /// - Parameter notes: Gets a sentence on those events.
    /// - Returns: The other events; nil if there are none.
    mutating func admit(_ run: HookRun, notes: inout [String]) -> HookRun? {
        guard !hearsOfRecoveries, !run.isFailure else { return run }
        let parts = Dictionary(grouping: run.hooks) { hook in
            let found = hook.suspicion == nil ? .holds : standing(of: hook) ?? .holds
            return found == .unknown ? Standing.suspended : found
        }
        if let over = run.with(parts[.over] ?? []) {
            notes.append("no command for \(over.description), because the suspicion is over")
            tally.skipped += over.hooks.count
            finish(over)
        }
        if var suspended = run.with(parts[.suspended] ?? []) {
            let isUnknown = suspended.hooks.contains { $0.answer == .unknown }
            let delay = isUnknown ? "until the detector can judge" : "while its node is paused or heard"
            if suspended.hooks.contains(where: { $0.delay != delay }) {
                notes.append("the command for \(suspended.description) waits \(delay)")
            }
            for index in suspended.hooks.indices {
                suspended.hooks[index].delay = delay
                suspended.hooks[index].answer = .holds
            }
            postponed.append(suspended)
        }
        return run.with(parts[.holds] ?? [])
    }

    private func standing(of hook: Hook) -> Standing? {
        let byEvents = standings.standing(of: hook.message, numbered: hook.number)
        return byEvents == .over || hook.answer == .holds ? byEvents : hook.answer
    }

    /// Nil for notices, if the events differ in that, and if the watcher is too far behind to tell.
    func holds(_ run: HookRun, wasUpToDate: Bool) -> Bool? {
        let answers = run.hooks.map { hook -> Bool? in
            guard let standing = standing(of: hook), standing != .unknown else { return nil }
            guard standing == .holds else { return false }
            return wasUpToDate || hook.log == nil ? true : nil
        }
        return Set(answers).count == 1 ? answers[0] : nil
    }

    /// - Returns: How often the run was started, with this time.
    mutating func start(_ run: HookRun) -> Int {
        let events = run.events(ofLog: log)
        return (events.isEmpty ? nil : cursor?.start(events)) ?? run.failures + 1
    }

    mutating func finish(_ run: HookRun) {
        let (first, events) = (run.hooks[0], run.events(ofLog: log))
        if !events.isEmpty { cursor?.finish(events) }
        for hook in run.hooks { standings.release(hook.message) }
        guard first.log == nil, case .transition(let message) = first.message, message.place.epoch == outage?.epoch
        else { return }
        if message.to == .suspected { outage?.isReported = true } else { outage = nil }
    }
}

/// What has become of the commands, for the log.
struct HookTally {
    var run = 0
    var failed = 0
    var skipped = 0
    var notStarted = 0
    /// Number of commands that failed and will be repeated.
    var repeating = 0
    var wasFull = false
    var lastLagNote: ContinuousClock.Instant?

    var summary: String {
        var parts = ["\(counted(run, "command")) run, \(failed) failed"]
        if skipped > 0 { parts.append("\(counted(skipped, "suspicion")) skipped") }
        if notStarted > 0 { parts.append("no command started for \(counted(notStarted, "event"))") }
        return parts.joined(separator: "; ")
    }
}
