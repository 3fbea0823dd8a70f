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
    /// Wakes the detector loop. It is apart from the calls, so that one wake-up can serve many.
    let wakeUp: WakeUp
    private let entries = Mutex<[Entry]>([])
    /// The nodes whose calls the detector has accepted. Their further calls need not wait for it.
    private let admitted = Mutex<Set<NodeKey>>([])
    private let clients = WaitingClients<PingOutcome>()
    private let progress = Mutex<Instant?>(nil)

    /// Only a loop that hangs lets so many calls wait.
    private static let maxPending = 20_000

    init() throws(ZeroMQError) { wakeUp = try WakeUp() }

    /// - Returns: Nil if the outcome is passed to `answer` later.
    fileprivate func send(
        _ call: HeartbeatCall, isLoopStalled: () -> Bool, answer: @escaping @Sendable (PingOutcome) -> Void
    ) -> PingOutcome? {
        guard entries.withLock(\.count) < Self.maxPending else { return .noAnswer }
        if admitted.withLock({ $0.contains(call.node.key) }) {
            entries.withLock { $0.append(Entry(call: call)) }
            return .accepted
        }
        guard !isLoopStalled() else { return .noAnswer }
        let ticket = clients.add(answer)
        entries.withLock { $0.append(Entry(call: call, ticket: ticket)) }
        return nil
    }

    var isEmpty: Bool { entries.withLock(\.isEmpty) }

    func drain() -> [Entry] {
        wakeUp.clear()
        return entries.withLock { exchange(&$0, with: []) }
    }

    /// All calls that reached the machine before this instant were sent to this inbox; nil before the first call.
    var readUntil: Instant? { progress.withLock { $0 } }
    fileprivate func noteRead(until instant: Instant) { progress.withLock { $0 = instant } }

    func admit(_ key: NodeKey) { admitted.withLock { _ = $0.insert(key) } }
    func forget(_ key: NodeKey) { admitted.withLock { _ = $0.remove(key) } }
    func answer(_ ticket: Ticket, with outcome: PingOutcome) { clients.answer(ticket, with: outcome) }

    /// The service has stopped.
    func close() { clients.close(with: .noAnswer) }
}

extension ServiceMonitor {
    /// Passes a call to the detector. Only the call of a node that the detector has not accepted yet waits for the detector.
    /// Call `wakeForCalls` after one or several calls.
    ///
    /// - Returns: Nil if the call waits. Another thread then passes its outcome to `answer`.
    package func send(_ call: HeartbeatCall, answer: @escaping @Sendable (PingOutcome) -> Void) -> PingOutcome? {
        links.calls.send(call, isLoopStalled: { links.report.turn(at: now).listening == .stalled }, answer: answer)
    }

    package func wakeForCalls() { links.calls.wakeUp.signal() }

    /// All calls that reached the machine before this instant were passed on. From the first call on, report that many times a second.
    package func noteCallsRead(until instant: Instant) { links.calls.noteRead(until: instant) }

    /// The time on the service's clock.
    package var now: Instant { links.now }
}
