import PhiAccrual
import PhiEventLoop
import PhiZeroMQ
import Synchronization

/// The calls that wait for the detector loop, and what the HTTP server and that loop must know of each other.
final class CallInbox: Sendable {
    struct Entry: Sendable {
        let call: HeartbeatCall
        /// Nil unless the client waits for the detector.
        var ticket: Ticket?
    }
    /// What the detector has made of calls.
    enum Change: Sendable {
        case admit(NodeKey), forget(NodeKey)
        case answer(PingAnswer)
    }
    private struct State {
        var entries: [Entry] = []
        /// The nodes whose calls the detector has accepted. Their further calls need not wait for it.
        var admitted: Set<NodeKey> = []
        var readUntil: Instant?
    }
    /// Wakes the detector loop. It is apart from the calls, so that one wake-up can serve many.
    let wakeUp: WakeUp
    private let state = Mutex(State())
    private let clients = WaitingClients<PingOutcome>()

    /// Only a loop that hangs lets so many calls wait.
    private static let maxPending = 20_000

    init() throws(ZeroMQError) { wakeUp = try WakeUp() }

    /// - Returns: Nil if the outcome is passed to `answer` later.
    fileprivate func send(
        _ call: HeartbeatCall, isLoopStalled: () -> Bool, answer: @escaping @Sendable (PingOutcome) -> Void
    ) -> PingOutcome? {
        let outcome: PingOutcome? = state.withLock { state in
            guard state.entries.count < Self.maxPending else { return .noAnswer }
            guard state.admitted.contains(call.node.key) else { return nil }
            state.entries.append(Entry(call: call))
            return .accepted
        }
        if let outcome { return outcome }
        guard !isLoopStalled() else { return .noAnswer }
        let ticket = clients.add(answer)
        state.withLock { $0.entries.append(Entry(call: call, ticket: ticket)) }
        return nil
    }

    var isEmpty: Bool { state.withLock { $0.entries.isEmpty } }

    func drain() -> [Entry] {
        wakeUp.clear()
        return state.withLock { exchange(&$0.entries, with: []) }
    }

    /// All calls that reached the machine before this instant were sent to this inbox; nil before the first call.
    var readUntil: Instant? { state.withLock { $0.readUntil } }
    fileprivate func noteRead(until instant: Instant) { state.withLock { $0.readUntil = instant } }

    func apply(_ change: Change) {
        switch change {
        case .admit(let key): state.withLock { _ = $0.admitted.insert(key) }
        case .forget(let key): state.withLock { _ = $0.admitted.remove(key) }
        case .answer(let answer): clients.answer(answer.ticket, with: answer.outcome)
        }
    }

    /// The service has stopped.
    func close() { clients.close(with: .noAnswer) }
}

extension ServiceMonitor {
    /// Passes a call to the detector. Only the call of a node that the detector has not accepted yet waits for the detector.
    /// Call `wakeForCalls` after one or several calls.
    ///
    /// - Returns: Nil if the call waits. Another thread then passes its outcome to `answer`.
    package func send(_ call: HeartbeatCall, answer: @escaping @Sendable (PingOutcome) -> Void) -> PingOutcome? {
        links.calls.send(call, isLoopStalled: { links.turn.listening == .stalled }, answer: answer)
    }

    package func wakeForCalls() { links.calls.wakeUp.signal() }

    /// All calls that reached the machine before this instant were passed on. From the first call on, report that many times a second.
    package func noteCallsRead(until instant: Instant) { links.calls.noteRead(until: instant) }

    /// The time on the service's clock.
    package var now: Instant { links.now }
}
