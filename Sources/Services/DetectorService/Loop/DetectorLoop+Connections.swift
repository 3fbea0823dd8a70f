import EventLoop
import PhiAccrual
import Platform
import ReceivingService
import ZeroMQ

/// Asks the system what waits in the queue of a connection. Tests replace it, since they cannot hold up the thread of libzmq.
struct SystemQueueReader: Sendable {
    var unreadBytes: @Sendable (_ descriptor: Int32) -> Range<UInt64>?

    static let system = SystemQueueReader(unreadBytes: TCPConnection.unreadBytes)
}

extension DetectorLoop {
    /// What waits in the system's queues of the largest connections.
    var unreadBytes: [UnreadBytes] {
        largestConnections.compactMap { descriptor in
            queueReader.unreadBytes(descriptor).map { UnreadBytes(connection: descriptor, positions: $0) }
        }
    }

    /// Reads which connections opened and closed. The detector is given a closed connection in the next turn, after
    /// everything that was sent through it has been received.
    mutating func updateConnections(isDrained: Bool) throws(ZeroMQError) {
        var changes: [Connections.Change] = []
        // Bounded, so that heartbeats get their turn.
        for _ in 0..<1000 {
            guard let event = try sockets.connectionEvent() else { break }
            switch event {
            case .changed(let change): changes.append(change)
            case .failedHandshake: audit.refuseHandshakeWithoutKey()
            case .refused(let code):
                refusalLog.refused(
                    for: code, at: MonotonicClock.now, alternative: "let nodes share connections", logger: logger)
            }
        }
        let closed = connections.update(after: changes, isDrained: isDrained, watchedBy: &detector)
        guard !closed.isEmpty else { return }
        let now = MonotonicClock.now
        let isReliable = selfObservation.listening(at: now) == .yes
        for var connection in closed {
            connection.isReliable = isReliable
            detector.apply(.closing(connection, at: now), into: &events)
        }
    }
}
