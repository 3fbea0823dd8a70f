import NIOCore
import PhiAccrual
import PhiPlatform
import Synchronization

/// Tells the detector until when the server has read all calls, so that no node is blamed for the time that its call has waited.
///
/// A call can wait in two places. The thread may be busy: then this type's timer is late too, or finds the loop in the same turn.
/// Or the call's connection has not been accepted yet: `AcceptQueue` follows that. The timer starts with the first call, so that other
/// detectors stay asleep.
final class CallProgress: ChannelInboundHandler, Sendable {
    typealias InboundIn = any Channel

    private struct State {
        var listener: (any Channel)?
        var isRunning = false
        var accepted = 0
        /// The turn of the loop in which the timer last fired.
        var lastTurn: Int?
        var queue = AcceptQueue()
    }
    private let detector: ServedDetector
    private let turns: LoopTurns
    private let state = Mutex(State())

    /// The detector tolerates a delay of three such intervals, and a little more.
    private static let interval = TimeAmount.milliseconds(40)

    init(of detector: ServedDetector, turns: LoopTurns) {
        self.detector = detector
        self.turns = turns
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let listener = context.channel
        state.withLock { $0.listener = listener }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        state.withLock { $0.accepted += 1 }
        context.fireChannelRead(data)
    }

    var acceptedConnections: Int { state.withLock(\.accepted) }

    /// Starts the timer, unless it runs.
    func begin() {
        let listener = state.withLock { state -> (any Channel)? in
            guard !state.isRunning, let listener = state.listener else { return nil }
            state.isRunning = true
            return listener
        }
        listener?.eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.interval) { [self] task in
            guard let listener, listener.isActive else { return task.cancel() }
            let turn = turns.count
            let hasReadSockets = state.withLock { exchange(&$0.lastTurn, with: turn) != turn }
            guard hasReadSockets, let monitor = detector.monitor else { return }
            let now = monitor.now
            listener.tcpTimes.whenComplete { [self] times in
                let waiting = (try? times.get())?.waitingConnections ?? 0
                let readUntil = state.withLock { $0.queue.note(waiting: waiting, accepted: $0.accepted, at: now) }
                monitor.noteCallsRead(until: readUntil)
            }
        }
    }
}

/// Until when all connections were accepted and read. Pure.
///
/// The kernel's queue of connections is followed like a queue of bytes: each connection has the next position in it.
struct AcceptQueue {
    private var queues: SystemQueues?

    /// - Parameters:
    ///   - waiting: The number of connections in the kernel's queue.
    ///   - accepted: The number of connections that were accepted so far.
    /// - Returns: Until when everything was read. That is as far as connections had been accepted at the last call.
    mutating func note(waiting: Int, accepted: Int, at now: Instant) -> Instant {
        if queues == nil { queues = SystemQueues(at: now) }
        let readUntil = queues?.readUntil ?? now
        let unread = UnreadBytes(connection: 0, positions: UInt64(accepted)..<UInt64(accepted + waiting))
        queues?.note(waiting > 0 ? [unread] : [], at: now)
        return readUntil
    }
}
