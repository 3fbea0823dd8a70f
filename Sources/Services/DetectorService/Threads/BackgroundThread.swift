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

/// Runs the `BackgroundJob`s of one thread, and sends their mail.
struct BackgroundJobs {
    private let links: ServiceLinks
    private let whatIf = BackgroundThread()
    private let arrivals = BackgroundThread()

    init(_ links: ServiceLinks) { self.links = links }

    func start(_ job: BackgroundJob) {
        guard job.kind != .answer else {
            Task.detached { [links] in links.send(job.run()) }
            return
        }
        do {
            try (job.kind == .whatIf ? whatIf : arrivals).run(job.run) { [links] in links.send($0) }
        } catch { links.send(job.refuse(error)) }
    }
}
