import EventLoop
import HeartbeatProtocol
import Platform
import Synchronization

/// Runs one replay of recent inputs at a time. A replay takes seconds, for which it must not block a thread of Swift's pool.
final class ReplayThread: Sendable {
    private let isRunning = Atomic(false)

    /// - Parameter deliver: Called when the next replay can start.
    /// - Throws: `busy` while another one runs.
    func run<Value>(_ replay: @escaping @Sendable () -> Value, then deliver: @escaping @Sendable (Value) -> Void)
        throws(ControlError)
    {
        guard !isRunning.exchange(true, ordering: .relaxed) else {
            throw ControlError(.busy, "another request is replaying the recent heartbeats: try again in some seconds")
        }
        do {
            _ = try SocketThread(name: "phi-replay") { [self] in
                lowerPriorityOfCurrentThread()
                let value = replay()
                isRunning.store(false, ordering: .relaxed)
                deliver(value)
            }
        } catch {
            isRunning.store(false, ordering: .relaxed)
            throw ControlError(.busy, "\(error)")
        }
    }
}
