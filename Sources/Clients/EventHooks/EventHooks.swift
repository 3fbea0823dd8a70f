import Dispatch
import PhiChildProcesses
import PhiClient
import PhiEvents
import PhiPlatform
import Synchronization

/// Runs a command for each event: sequentially for the same node, in parallel for different nodes.
///
/// If commands are slower than events, up to `backlog` events are queued, and then the caller of `receive` blocks. The feed
/// is no longer read, ZeroMQ drops what exceeds its queue, and the subscriber later fetches the missing events by
/// sequence number. A command that never hears of recoveries blocks no one, because `HookState` needs the newest events for it.
///
/// An `EventCursor` says which events are done. With a file for it, a watcher that starts again goes on there. Commands also run
/// while the file cannot be written: a repeated page is better than none.
package final class EventHooks: Sendable {
    /// Does work after a delay, and returns at once.
    package typealias Schedule = @Sendable (_ delay: Duration, _ work: @escaping @Sendable () -> Void) -> Void

    private let plan: HookPlan
    private let file: CursorFile?
    private let schedule: Schedule
    private let note: @Sendable (String) -> Void
    private let state: Mutex<HookState>
    private let room = DispatchSemaphore(value: 0)
    private let running = DispatchGroup()

    /// Maximum number of queued events. Further events stay in the feed.
    private static let backlog = 1000
    /// Time before the first repetition. It doubles with each further one.
    private static let firstBackoff: Duration = .seconds(1)
    private static let maxBackoff: Duration = .seconds(60)
    /// Time after which a postponed suspicion is examined again.
    private static let postponement: Duration = .seconds(3)
    /// Time after which a failed write of the cursor is repeated, unless an event comes first.
    private static let writeInterval: Duration = .seconds(10)

    /// Waits for at most a hundred years: timers accept no more than three hundred.
    package static let systemSchedule: Schedule = { delay, work in
        let nanoseconds = Int(min(delay, .seconds(3_155_760_000)).nanoseconds)
        DispatchQueue.global().asyncAfter(deadline: .now() + .nanoseconds(nanoseconds), execute: work)
    }

    /// - Parameters:
    ///   - record: The contents of `file`.
    ///   - note: Receives messages for people. It must not block.
    package init(
        _ plan: HookPlan, record: WatchRecord?, in file: CursorFile?, schedule: @escaping Schedule = systemSchedule,
        note: @escaping @Sendable (String) -> Void
    ) {
        (self.plan, self.file, self.schedule, self.note) = (plan, file, schedule, note)
        state = Mutex(
            HookState(
                queue: KeyedSerialQueue(atOnce: plan.jobs, capacity: Self.backlog), cursor: record?.cursor,
                hasGap: record?.hasGap ?? false, outage: record?.outage, hearsOfRecoveries: plan.hearsOfRecoveries))
    }

    // MARK: Events

    /// Queues the command for this event, if it is wanted. Blocks while the queue is full; call it from one thread only.
    package func receive(_ message: EventMessage, json: [UInt8], isWanted: Bool) {
        state.withLock { $0.hasReadAll = false }
        if isWanted, plan.hearsOfRecoveries { waitForRoom() }
        let place = message.place
        state.withLock { state in
            var cursor = state.cursor(ofEpoch: place.epoch, before: place.sequence)
            let isOpen = cursor.receive(place.sequence, isWanted: isWanted)
            state.cursor = cursor
            if cursor.through >= state.persisted + UInt64(Self.backlog) { persist(&state) }
            let number = state.standings.note(message, isFollowed: isOpen)
            guard isOpen else { return }
            guard !state.isStopping else { return state.tally.notStarted += 1 }
            let hook = Hook(message: message, json: json, log: state.log, number: number)
            queue(hook, interrupted: cursor.interrupted(with: place.sequence), in: &state)
        }
        startReady()
    }

    /// Queues the command for an event of `DetectorAlarm` at once. A loss that is not wanted goes to the command for failures.
    package func receive(ofDetector message: TransitionMessage, isWanted: Bool) {
        let event = EventMessage.transition(message)
        state.withLock { state in
            guard !state.isStopping else { return }
            let number = state.standings.note(event, isFollowed: true)
            let hook = Hook(message: event, json: event.json, log: nil, number: number)
            let run = HookRun(hooks: [hook], isFailure: !isWanted)
            state.detector = event.subject
            if message.to == .suspected { state.outage = DetectorOutage(epoch: message.place.epoch) }
            if isWanted || message.to == .suspected && plan.afterFailure != nil {
                add(run, to: &state)
            } else {
                state.finish(run)
            }
            persist(&state)
        }
        startReady()
    }

    /// The source has no further event at present.
    package func noteAllRead() {
        if !state.withLock({ exchange(&$0.hasReadAll, with: true) }) { startReady() }
    }

    /// - Parameter hasTrouble: Whether the source is unreachable, or cannot judge.
    package func note(hasTrouble: Bool) {
        let isNews = state.withLock { state in
            if hasTrouble { state.hasReadAll = false }
            return exchange(&state.hasTrouble, with: hasTrouble) != hasTrouble
        }
        if isNews { startReady() }
    }

    /// The detector lacks the events after the cursor, and this watcher ends for that.
    package func noteGap() { state.withLock { $0.hasGap = true } }

    /// The detector lost events that it had published. Its state follows, with numbers that were used before.
    package func forgetEvents() { state.withLock { $0.forgetLog() } }

    /// Everything up to this event was received.
    package func receive(through sequence: UInt64, epoch: UInt64) {
        state.withLock { state in
            var cursor = state.cursor(ofEpoch: epoch, before: sequence + 1)
            cursor.receive(through: sequence)
            (state.cursor, state.hasGap) = (cursor, false)
            state.hasReadAll = true
            // What else an interrupted command got is not wanted any more.
            let rest = state.interrupted
            state.interrupted = []
            for hook in rest { add(HookRun(hooks: [hook]), to: &state) }
            persist(&state)
        }
        startReady()
    }

    private func queue(_ hook: Hook, interrupted: EventCursor.Run?, in state: inout HookState) {
        if let interrupted {
            state.interrupted.append(hook)
            let hooks = state.interrupted.filter { interrupted.events.contains($0.message.place.sequence) }
            guard hooks.count == interrupted.events.count else { return }
            state.interrupted.removeAll { interrupted.events.contains($0.message.place.sequence) }
            return add(HookRun(hooks: hooks), to: &state)
        }
        guard let gathering = plan.gathering else { return add(HookRun(hooks: [hook]), to: &state) }
        state.gathered.append(hook)
        if state.gathered.count == 1 {
            schedule(gathering) { [self] in
                self.state.withLock { addGathered(to: &$0) }
                startReady()
            }
        }
        if state.gathered.count >= Self.backlog { addGathered(to: &state) }
    }

    private func addGathered(to state: inout HookState) {
        guard !state.gathered.isEmpty, !state.isStopping else { return }
        let run = HookRun(hooks: state.gathered)
        state.gathered = []
        add(run, to: &state)
    }

    private func add(_ run: HookRun, to state: inout HookState) { state.queue.add(run, of: subject(of: run)) }

    /// Gathered events have one command at a time. The loss of the detector waits for none of them.
    private func subject(of run: HookRun) -> FeedTopic {
        let first = run.hooks[0]
        let isGathered = plan.gathering != nil && first.log != nil
        return isGathered ? FeedTopic(level: nil, group: nil, node: nil) : first.message.subject
    }

    private func waitForRoom() {
        while state.withLock({ $0.queue.isFull && !$0.isStopping }) {
            let isNews = state.withLock { state in
                defer { state.tally.wasFull = true }
                return !state.tally.wasFull
            }
            if isNews {
                note(
                    "the commands of --exec are slower than events: \(Self.backlog) events are queued, "
                        + "and no more are read for now"
                )
            }
            room.wait()
        }
    }

    // MARK: Commands

    private func startReady() {
        var notes: [String] = []
        let (beginning, wasUpToDate) = state.withLock { state in
            let wasFull = state.queue.isFull
            var beginning: [(subject: FeedTopic, run: HookRun)] = []
            while let next = state.dequeueReady() {
                if let run = admit(next.work, of: next.subject, in: &state, notes: &notes) {
                    beginning.append((next.subject, run))
                }
            }
            if !notes.isEmpty { persist(&state) }
            if wasFull, !state.queue.isFull { room.signal() }
            for _ in beginning { running.enter() }
            return (beginning, state.isUpToDate)
        }
        notes.forEach(note)
        for (subject, run) in beginning {
            noteLag(of: run)
            // Waiting for a process blocks a thread, and the threads of Swift's pool must not block.
            let work: @Sendable () -> Void = { [self] in
                prepare(run, of: subject, wasUpToDate: wasUpToDate)
                startReady()
                running.leave()
            }
            if let thread = SystemThread.start(name: "phi-hook", work).thread {
                thread.detach()
            } else {
                // The system is at its limit on threads. A late command is better than a lost one.
                DispatchQueue.global().async(execute: work)
            }
        }
    }

    /// The subscriber cannot see this lag, because it has passed the events on.
    private func noteLag(of run: HookRun) {
        let now = ContinuousClock.now
        guard run.failures == 0, !run.isFailure, run.hooks[0].delay == nil, now - run.created >= FeedLag.reportedFrom
        else { return }
        let isDue = state.withLock { state in
            if let last = state.tally.lastLagNote, now - last < FeedLag.reportInterval { return false }
            state.tally.lastLagNote = now
            return true
        }
        if isDue {
            note(
                "the commands are \((now - run.created).components.seconds) s behind their events: --jobs or --gather may help"
            )
        }
    }

    /// Nil if no command is left to run. The next work of the subject may then begin.
    private func admit(_ run: HookRun, of subject: FeedTopic, in state: inout HookState, notes: inout [String])
        -> HookRun?
    {
        let hasTimer = !state.postponed.isEmpty
        let admitted = state.admit(run, notes: &notes)
        if admitted == nil { state.queue.end(of: subject) }
        guard !hasTimer, !state.postponed.isEmpty else { return admitted }
        schedule(Self.postponement) { [self] in
            self.state.withLock { state in
                for run in exchange(&state.postponed, with: []) { add(run, to: &state) }
            }
            startReady()
        }
        return admitted
    }

    /// Asks what the events do not say, and runs the command for what is left.
    private func prepare(_ queued: HookRun, of subject: FeedTopic, wasUpToDate: Bool) {
        var asked = queued
        let doubtful = asked.hooks.indices.filter { asked.hooks[$0].suspicion != nil && asked.hooks[$0].log != nil }
        if wasUpToDate, !doubtful.isEmpty {
            let answers = plan.inquiry(doubtful.compactMap { asked.hooks[$0].suspicion })
            for (index, answer) in zip(doubtful, answers) { asked.hooks[index].answer = answer }
        }
        var notes: [String] = []
        let start = state.withLock { state -> (run: HookRun, environment: [String: String])? in
            defer { persist(&state) }
            guard let run = admit(asked, of: subject, in: &state, notes: &notes) else { return nil }
            let holds = state.holds(run, wasUpToDate: wasUpToDate)
            let attempt = state.start(run)
            return (run, EventMessage.environment(ofAll: run.hooks.map(\.message), attempt: attempt, holds: holds))
        }
        notes.forEach(note)
        if let start { perform(start.run, with: start.environment, of: subject) }
    }

    private func perform(_ run: HookRun, with environment: [String: String], of subject: FeedTopic) {
        let input = run.input(isGathered: plan.gathering != nil)
        let ending = ((run.isFailure ? plan.afterFailure : nil) ?? plan.command)(input, environment)
        let isOver = state.withLock { state in
            state.tally.run += 1
            return ending.isGood || run.failures >= plan.retries
        }
        if !ending.isGood { note("command for \(run.description) \(ending)") }
        guard isOver else { return repeatLater(run, of: subject) }
        if !ending.isGood, !run.isFailure, let afterFailure = plan.afterFailure {
            let ending = afterFailure(input, environment)
            if !ending.isGood { note("command of --on-failure for \(run.description) \(ending)") }
        }
        state.withLock { state in
            if !ending.isGood { state.tally.failed += 1 }
            state.queue.end(of: subject)
            state.finish(run)
            persist(&state)
        }
    }

    /// Until then, commands for other nodes may run.
    private func repeatLater(_ run: HookRun, of subject: FeedTopic) {
        var run = run
        run.failures += 1
        let pause = min(Self.maxBackoff, Self.firstBackoff * (1 << min(10, run.failures - 1) as Int))
        state.withLock { state in
            state.queue.suspend(subject)
            state.tally.repeating += 1
        }
        schedule(pause) { [self, run] in
            state.withLock { state in
                state.queue.retry(run, of: subject)
                state.tally.repeating -= 1
            }
            startReady()
        }
    }

    private func persist(_ state: inout HookState) {
        guard let file, let cursor = state.cursor else { return }
        state.persisted = cursor.through
        do {
            try file.write(WatchRecord(cursor: cursor, hasGap: state.hasGap, outage: state.outage))
            if state.writeError.take() != nil { note("the cursor file \(file.path) is up to date again") }
        } catch {
            if exchange(&state.writeError, with: error) == nil, !state.isStopping {
                note("\(error); commands go on, but the next watcher may repeat them")
            }
            guard !exchange(&state.willWriteAgain, with: true) else { return }
            schedule(Self.writeInterval) { [self] in
                self.state.withLock { state in
                    state.willWriteAgain = false
                    if state.writeError != nil, !state.isStopping { persist(&state) }
                }
            }
        }
    }

    // MARK: End

    /// Starts no more commands, and waits for the running ones.
    package func stop() {
        let count = state.withLock { state in
            state.isStopping = true
            state.tally.notStarted += state.queue.waiting + state.gathered.count + state.interrupted.count
            state.tally.notStarted += exchange(&state.postponed, with: []).count
            state.queue.clear()
            return state.queue.running
        }
        room.signal()
        if count > 0 { note("waiting for \(counted(count, "running command")) to end") }
        running.wait()
        state.withLock { state in
            persist(&state)
            // The next watcher repeats them, if there is a file that says so.
            if file == nil { state.tally.failed += state.tally.repeating }
        }
    }

    /// Why the file is behind the commands that have run.
    package var cursorError: CursorError? { state.withLock { $0.writeError } }

    package var hasFailures: Bool { state.withLock { $0.tally.failed > 0 } }

    package var summary: String { state.withLock { $0.tally.summary } }
}
