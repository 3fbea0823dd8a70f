import PhiEventLoop
import PhiEvents
import PhiPlatform
import Synchronization

/// Runs one long job at a time, such as a replay, which must block neither a thread of the service nor one of Swift's pool.
final class BackgroundThread: Sendable {
    private let isRunning = Atomic(false)

    /// - Parameter deliver: Called when the next job can start.
    /// - Throws: `busy` while another one runs.
    func run<Value>(_ job: @escaping @Sendable () -> Value, then deliver: @escaping @Sendable (Value) -> Void)
        throws(ControlError)
    {
        guard !isRunning.exchange(true, ordering: .relaxed) else {
            throw ControlError(.busy, "another request of this kind is running: try again in some seconds")
        }
        do {
            _ = try SocketThread(name: "phi-background") { [self] in
                lowerPriorityOfCurrentThread()
                let value = job()
                isRunning.store(false, ordering: .relaxed)
                deliver(value)
            }
        } catch {
            isRunning.store(false, ordering: .relaxed)
            throw ControlError(.busy, "\(error)")
        }
    }
}
