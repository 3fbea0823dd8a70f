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
/// sequence number.
///
/// An `EventCursor` says which events are done. With a file for it, a watcher that starts again goes on there. Commands also run
/// while the file cannot be written: a repeated page is better than none.
package final class EventHooks: Sendable {
    /// Does work after a delay, and returns at once.
    package typealias Schedule = @Sendable (_ delay: Duration, _ work: @escaping @Sendable () -> Void) -> Void

    fileprivate struct Hook: Sendable {
        var message: EventMessage
        var json: [UInt8]
        /// `State.log` when it was received; nil for an event of `DetectorAlarm`, which is in no log.
        var log: Int?
    }
    /// The events of one command.
    fileprivate struct Run: Sendable {
        var hooks: [Hook]
        let created = ContinuousClock.now
        var failures = 0
        /// Whether it is for `HookPlan.afterFailure`.
        var isFailure = false
        func events(ofLog log: Int) -> [UInt64] { hooks.filter { $0.log == log }.map(\.message.place.sequence) }
    }
    fileprivate struct State {
        var queue: KeyedSerialQueue<FeedTopic, Run>
        var cursor: EventCursor?
        /// These two are as in `WatchRecord`.
        var hasGap: Bool
        var outage: DetectorOutage?
        /// Counts the event logs. The numbers of an earlier one mean other events, so the cursor must not get them.
        var log = 0
        var persisted: UInt64 = 0
        /// Waiting for others that come soon.
        var gathered: [Hook] = []
        /// Of commands that an earlier watcher did not finish, until all their events are there.
        var interrupted: [Hook] = []
        /// Number of commands that failed and will be repeated.
        var repeating = 0
        var isStopping = false
        /// Why the file is behind the cursor.
        var writeError: CursorError?
        var willWriteAgain = false
        var wasFull = false
        var lastLagNote: ContinuousClock.Instant?
        var run = 0
        var failed = 0
        var notStarted = 0
    }
    private let plan: HookPlan
    private let file: CursorFile?
    private let schedule: Schedule
    private let note: @Sendable (String) -> Void
    private let state: Mutex<State>
    private let room = DispatchSemaphore(value: 0)
    private let running = DispatchGroup()

    /// Maximum number of queued events. Further events stay in the feed.
    private static let backlog = 1000
    /// Time before the first repetition. It doubles with each further one.
    private static let firstBackoff: Duration = .seconds(1)
    private static let maxBackoff: Duration = .seconds(60)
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
            State(
                queue: KeyedSerialQueue(atOnce: plan.jobs, capacity: Self.backlog), cursor: record?.cursor,
                hasGap: record?.hasGap ?? false, outage: record?.outage))
    }

    // MARK: Events

    /// Queues the command for this event, if it is wanted. Blocks while the queue is full; call it from one thread only.
    package func receive(_ message: EventMessage, json: [UInt8], isWanted: Bool) {
        if isWanted { waitForRoom() }
        let place = message.place
        state.withLock { state in
            var cursor = state.cursor(ofEpoch: place.epoch, before: place.sequence)
            let isOpen = cursor.receive(place.sequence, isWanted: isWanted)
            state.cursor = cursor
            if cursor.through >= state.persisted + UInt64(Self.backlog) { persist(&state) }
            guard isOpen else { return }
            guard !state.isStopping else { return state.notStarted += 1 }
            let hook = Hook(message: message, json: json, log: state.log)
            queue(hook, interrupted: cursor.interrupted(with: place.sequence), in: &state)
        }
        startReady()
    }

    /// Queues the command for an event of `DetectorAlarm` at once. A loss that is not wanted goes to the command for failures.
    package func receive(ofDetector message: TransitionMessage, isWanted: Bool) {
        let event = EventMessage.transition(message)
        let run = Run(hooks: [Hook(message: event, json: event.json, log: nil)], isFailure: !isWanted)
        state.withLock { state in
            guard !state.isStopping else { return }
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
            // What else an interrupted command got is not wanted any more.
            let rest = state.interrupted
            state.interrupted = []
            for hook in rest { add(Run(hooks: [hook]), to: &state) }
            persist(&state)
        }
        startReady()
    }

    private func queue(_ hook: Hook, interrupted: EventCursor.Run?, in state: inout State) {
        if let interrupted {
            state.interrupted.append(hook)
            let hooks = state.interrupted.filter { interrupted.events.contains($0.message.place.sequence) }
            guard hooks.count == interrupted.events.count else { return }
            state.interrupted.removeAll { interrupted.events.contains($0.message.place.sequence) }
            return add(Run(hooks: hooks), to: &state)
        }
        guard let gathering = plan.gathering else { return add(Run(hooks: [hook]), to: &state) }
        state.gathered.append(hook)
        if state.gathered.count == 1 {
            schedule(gathering) { [self] in
                self.state.withLock { addGathered(to: &$0) }
                startReady()
            }
        }
        if state.gathered.count >= Self.backlog { addGathered(to: &state) }
    }

    private func addGathered(to state: inout State) {
        guard !state.gathered.isEmpty, !state.isStopping else { return }
        let run = Run(hooks: state.gathered)
        state.gathered = []
        add(run, to: &state)
    }

    private func add(_ run: Run, to state: inout State) { state.queue.add(run, of: subject(of: run)) }

    /// Gathered events have one command at a time.
    private func subject(of run: Run) -> FeedTopic {
        plan.gathering == nil ? run.hooks[0].message.subject : FeedTopic(level: nil, group: nil, node: nil)
    }

    private func waitForRoom() {
        while state.withLock({ $0.queue.isFull && !$0.isStopping }) {
            let isNews = state.withLock { state in
                defer { state.wasFull = true }
                return !state.wasFull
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
        let beginning = state.withLock { state in
            let wasFull = state.queue.isFull
            var beginning: [(subject: FeedTopic, run: Run, attempt: Int)] = []
            while !state.isStopping, let next = state.queue.begin() {
                beginning.append((next.subject, next.work, state.start(next.work)))
            }
            if !beginning.isEmpty { persist(&state) }
            if wasFull, !state.queue.isFull { room.signal() }
            for _ in beginning { running.enter() }
            return beginning
        }
        for (subject, run, attempt) in beginning {
            noteLag(of: run)
            // Waiting for a process blocks a thread, and the threads of Swift's pool must not block.
            let work: @Sendable () -> Void = { [self] in
                perform(run, attempt: attempt, of: subject)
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
    private func noteLag(of run: Run) {
        let now = ContinuousClock.now
        guard run.failures == 0, !run.isFailure, now - run.created >= FeedLag.reportedFrom else { return }
        let isDue = state.withLock { state in
            if let last = state.lastLagNote, now - last < FeedLag.reportInterval { return false }
            state.lastLagNote = now
            return true
        }
        if isDue {
            note(
                "the commands are \((now - run.created).components.seconds) s behind their events: --jobs or --gather may help"
            )
        }
    }

    private func perform(_ run: Run, attempt: Int, of subject: FeedTopic) {
        let environment = EventMessage.environment(ofAll: run.hooks.map(\.message), attempt: attempt)
        let ending = ((run.isFailure ? plan.afterFailure : nil) ?? plan.command)(input(of: run), environment)
        let isOver = state.withLock { state in
            state.run += 1
            return ending.isGood || run.failures >= plan.retries
        }
        if !ending.isGood { note("command for \(run.description) \(ending)") }
        guard isOver else { return repeatLater(run, of: subject) }
        if !ending.isGood, !run.isFailure, let afterFailure = plan.afterFailure {
            let ending = afterFailure(input(of: run), environment)
            if !ending.isGood { note("command of --on-failure for \(run.description) \(ending)") }
        }
        state.withLock { state in
            if !ending.isGood { state.failed += 1 }
            state.queue.end(of: subject)
            state.finish(run)
            persist(&state)
        }
    }

    /// Until then, commands for other nodes may run.
    private func repeatLater(_ run: Run, of subject: FeedTopic) {
        var run = run
        run.failures += 1
        let pause = min(Self.maxBackoff, Self.firstBackoff * (1 << min(10, run.failures - 1) as Int))
        state.withLock { state in
            state.queue.suspend(subject)
            state.repeating += 1
        }
        schedule(pause) { [self, run] in
            state.withLock { state in
                state.queue.retry(run, of: subject)
                state.repeating -= 1
            }
            startReady()
        }
    }

    /// One event as a JSON object; gathered ones as an array.
    private func input(of run: Run) -> [UInt8] {
        let newline = [UInt8(ascii: "\n")]
        guard plan.gathering != nil else { return run.hooks[0].json + newline }
        return [UInt8(ascii: "[")] + run.hooks.map(\.json).joined(separator: [UInt8(ascii: ",")])
            + [UInt8(ascii: "]")] + newline
    }

    private func persist(_ state: inout State) {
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
            state.notStarted += state.queue.waiting + state.gathered.count + state.interrupted.count
            state.queue.clear()
            return state.queue.running
        }
        room.signal()
        if count > 0 { note("waiting for \(counted(count, "running command")) to end") }
        running.wait()
        state.withLock { state in
            persist(&state)
            // The next watcher repeats them, if there is a file that says so.
            if file == nil { state.failed += state.repeating }
        }
    }

    /// Why the file is behind the commands that have run.
    package var cursorError: CursorError? { state.withLock { $0.writeError } }

    package var hasFailures: Bool { state.withLock { $0.failed > 0 } }

    package var summary: String {
        state.withLock { state in
            let commands = "\(counted(state.run, "command")) run, \(state.failed) failed"
            let others = "no command started for \(counted(state.notStarted, "event"))"
            return state.notStarted == 0 ? commands : "\(commands); \(others)"
        }
    }
}

extension EventHooks.State {
    /// - Parameter sequence: The next event. A cursor for another log begins before it.
    fileprivate mutating func cursor(ofEpoch epoch: UInt64, before sequence: UInt64) -> EventCursor {
        if let cursor, cursor.epoch == epoch { return cursor }
        forgetLog()
        return EventCursor(epoch: epoch, through: sequence - min(1, sequence))
    }

    fileprivate mutating func forgetLog() {
        cursor = nil
        log += 1
    }

    /// - Returns: How often the run was started, with this time.
    fileprivate mutating func start(_ run: EventHooks.Run) -> Int {
        let events = run.events(ofLog: log)
        return (events.isEmpty ? nil : cursor?.start(events)) ?? run.failures + 1
    }

    fileprivate mutating func finish(_ run: EventHooks.Run) {
        let (first, events) = (run.hooks[0], run.events(ofLog: log))
        if !events.isEmpty { cursor?.finish(events) }
        guard first.log == nil, case .transition(let message) = first.message, message.place.epoch == outage?.epoch
        else { return }
        if message.to == .suspected { outage?.isReported = true } else { outage = nil }
    }
}

extension EventHooks.Run {
    /// For messages: `event 17 of edge/edge-1`.
    fileprivate var description: String {
        let first = hooks[0].message
        guard hooks.count > 1 else { return "event \(first.place.sequence)\(first.scope)" }
        return "\(hooks.count) events from event \(first.place.sequence) on"
    }
}

extension EventMessage {
    fileprivate var scopeName: (group: String?, node: String?) {
        switch self {
        case .transition(let transition): (transition.group, transition.node)
        case .notice(let notice): (notice.group, notice.node)
        }
    }
    /// “ of” and the node or the group that the event is about; empty if it is about neither.
    fileprivate var scope: String {
        let names = [scopeName.group, scopeName.node].compactMap { $0?.escapingControls }
        return names.isEmpty ? "" : " of \(names.joined(separator: "/"))"
    }
    /// The node or group that the event is about, at any level.
    fileprivate var subject: FeedTopic { FeedTopic(level: nil, group: scopeName.group, node: scopeName.node) }
}
