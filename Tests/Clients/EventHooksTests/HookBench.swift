import Foundation
import PhiAccrual
import PhiChildProcesses
import PhiEventHooks
import PhiEvents
import PhiTestSupport
import Synchronization
import Testing

/// Hooks whose commands end, and whose timers fire, when a test says so.
final class HookBench: Sendable {
    /// A command that has started.
    struct Call: Sendable {
        let input: String
        let environment: [String: String]
        let isAfterFailure: Bool
        fileprivate let ending = Mailbox<TimedCommand.Ending>()

        var id: String? { environment["PHI_EVENT_ID"] }
        var attempt: String? { environment["PHI_EVENT_ATTEMPT"] }
        func succeed() { ending.put(.exited(0)) }
        func fail() { ending.put(.exited(1)) }
    }
    struct Timer: Sendable {
        let delay: Duration
        let fire: @Sendable () -> Void
    }

    let path = temporaryPath()
    let hooks: EventHooks
    let (calls, timers) = (Mailbox<Call>(), Mailbox<Timer>())
    let notes = Mailbox<String>()
    /// The nodes that the detector has paused.
    let paused = Mailbox<String>()

    /// - Parameter cursor: What an earlier watcher left in the file.
    init(
        jobs: Int = 4, retries: Int = 0, hasAfterFailure: Bool = false, gathering: Duration? = nil,
        cursor: String? = nil, hearsOfRecoveries: Bool = true
    ) throws {
        try cursor?.write(toFile: path, atomically: false, encoding: .utf8)
        let (calls, timers, notes) = (calls, timers, notes)
        func command(isAfterFailure: Bool) -> HookPlan.Command {
            { input, environment in
                let call = Call(
                    input: String(decoding: input, as: UTF8.self), environment: environment,
                    isAfterFailure: isAfterFailure)
                guard calls.put(call) else { return .exited(0) }
                return (try? call.ending.next()) ?? .overtime(testTimeout)
            }
        }
        var plan = HookPlan(
            command: command(isAfterFailure: false), jobs: jobs, retries: retries,
            afterFailure: hasAfterFailure ? command(isAfterFailure: true) : nil, gathering: gathering)
        plan.hearsOfRecoveries = hearsOfRecoveries
        plan.inquiry = { [paused] suspicions in
            suspicions.map { suspicion in paused.all.contains(suspicion.node) ? .suspended : .holds }
        }
        let file = try CursorFile(path: path)
        hooks = EventHooks(
            plan, record: try file.read(), in: file, schedule: { timers.put(Timer(delay: $0, fire: $1)) },
            note: { notes.put($0) })
    }
    deinit { for suffix in ["", ".new", ".lock"] { remove(path + suffix) } }

    /// What a crash would leave now.
    var cursor: String { get throws { try String(contentsOfFile: path, encoding: .utf8) } }

    func receive(_ sequence: UInt64, of node: String, epoch: UInt64 = 7, isWanted: Bool = true) throws {
        let json = """
            {"at":"2026-01-02T03:04:05Z","code":"restarted","epoch":\(epoch),"explanation":"Why.","group":"edge",\
            "key":null,"kind":"notice","node":"\(node)","numbers":{},"prev":0,"scope":null,"sequence":\(sequence)}
            """
        let message = try WireJSON.decode(EventMessage.self, from: json.utf8)
        hooks.receive(message, json: Array("{\"sequence\":\(sequence)}".utf8), isWanted: isWanted)
        hooks.noteAllRead()
    }

    /// Further events may follow at once.
    func receive(_ sequence: UInt64, of node: String, to verdict: Verdict, cause: String? = nil, isWanted: Bool) throws
    {
        var change = TransitionMessage(about: try NodeIdentity(group: "edge", name: node), level: "evict")
        change.place = EventPosition(epoch: 7, sequence: sequence, previous: 0, at: Timestamp(unixNanoseconds: 0))
        change.to = verdict
        change.cause = cause
        hooks.receive(.transition(change), json: Array("\(sequence)".utf8), isWanted: isWanted)
    }

    /// The next commands that start, in order of their events.
    func started(_ count: Int) throws -> [Call] {
        try (0..<count).map { _ in try calls.next() }.sorted { $0.id ?? "" < $1.id ?? "" }
    }

    /// Stops the hooks. Commands that the test has not seen succeed.
    /// - Returns: Those commands.
    @discardableResult
    func stop() -> [Call] {
        for call in calls.close() { call.succeed() }
        hooks.stop()
        return calls.all
    }
}

/// Values from other threads.
final class Mailbox<Value: Sendable>: Sendable {
    private let state = Mutex((values: [Value](), isOpen: true))
    private let arrivals = DispatchSemaphore(value: 0)

    /// Those that `next` has not returned.
    var all: [Value] { state.withLock { $0.values } }

    /// - Returns: Whether it is still open.
    @discardableResult
    func put(_ value: Value) -> Bool {
        defer { arrivals.signal() }
        return state.withLock { state in
            state.values.append(value)
            return state.isOpen
        }
    }

    func next() throws -> Value {
        let result = arrivals.wait(timeout: .now() + .seconds(Int(testTimeout.components.seconds)))
        try #require(result == .success, "no \(Value.self) came")
        return state.withLock { $0.values.removeFirst() }
    }

    func close() -> [Value] {
        state.withLock { state in
            state.isOpen = false
            return state.values
        }
    }
}
