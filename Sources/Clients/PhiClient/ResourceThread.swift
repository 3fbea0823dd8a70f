import PhiEventLoop
import PhiZeroMQ
import Synchronization

/// A thread that owns a resource whose calls wait, such as a socket, and runs jobs on it, one after the other. Tasks await their results
/// without blocking a thread of Swift's pool.
final class ResourceThread<Resource: ~Copyable>: Sendable {
    /// The argument is nil if the thread has ended.
    private typealias Job = @Sendable (inout Resource?) -> Void

    private let jobs: Mailbox<Job>
    private let stopping: WakeUp
    private let hasEnded: EndedFlag
    private final class EndedFlag: Sendable { let value = Atomic<Bool>(false) }

    /// - Parameter stopping: Ends the thread once it is signalled. The resource's calls should end then, too.
    init(name: String, owning resource: consuming sending Resource, until stopping: WakeUp) throws(ZeroMQError) {
        let (jobs, hasEnded) = (try Mailbox<Job>(), EndedFlag())
        (self.jobs, self.stopping, self.hasEnded) = (jobs, stopping, hasEnded)
        _ = try SocketThread(name: name, owning: resource) { resource in
            var resource: Resource? = consume resource
            var loop = EventLoop(until: stopping)
            loop.add(jobs)
            // Waiting fails only for sockets, and this loop has none.
            while (try? loop.wait(until: nil)) != nil, !loop.isStopped {
                for job in jobs.drain() { job(&resource) }
            }
            resource = nil
            hasEnded.value.store(true, ordering: .sequentiallyConsistent)
            Self.refuse(jobs)
        }
    }

    deinit { stopping.signal() }

    /// Runs a job on the thread.
    ///
    /// - Returns: Nil if the thread has ended, or is stopped before the job begins.
    /// - Throws: `CancellationError` as soon as the task is cancelled. The job then goes on without it, or never begins.
    func run<Result: Sendable>(
        _ body: @escaping @Sendable (inout Resource) throws -> sending Result
    ) async throws -> Result? {
        let outcome = FirstOutcome<Result?>()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                guard outcome.isAwaited(by: continuation) else { return }
                submit({ resource in outcome.isPending ? try body(&resource) : nil }, then: outcome.set)
            }
        } onCancel: {
            outcome.set(.failure(CancellationError()))
        }
    }

    private func submit<Result: Sendable>(
        _ body: @escaping @Sendable (inout Resource) throws -> sending Result?,
        then finish: @escaping @Sendable (Swift.Result<Result?, any Error>) -> Void
    ) {
        jobs.put { resource in
            guard var present = resource.take() else { return finish(.success(nil)) }
            let result = Swift.Result { try body(&present) }
            resource = consume present
            finish(result)
        }
        // The thread looks for jobs a last time after it said that it has ended.
        if hasEnded.value.load(ordering: .sequentiallyConsistent) { Self.refuse(jobs) }
    }

    private static func refuse(_ jobs: Mailbox<Job>) {
        var none: Resource?
        for job in jobs.drain() { job(&none) }
    }
}

/// What a task awaits: a result or a cancellation, whichever comes first.
private final class FirstOutcome<Value: Sendable>: Sendable {
    private enum State {
        case pending(CheckedContinuation<Value, any Error>?)
        case set(Result<Value, any Error>)
    }
    private let state = Mutex(State.pending(nil))

    var isPending: Bool { state.withLock { if case .pending = $0 { true } else { false } } }

    /// - Returns: False if there is an outcome already. The continuation then has it.
    func isAwaited(by continuation: CheckedContinuation<Value, any Error>) -> Bool {
        let outcome: Result<Value, any Error>? = state.withLock { state in
            if case .set(let outcome) = state { return outcome }
            state = .pending(continuation)
            return nil
        }
        if let outcome { continuation.resume(with: outcome) }
        return outcome == nil
    }

    /// Only the first outcome counts.
    func set(_ outcome: Result<Value, any Error>) {
        let continuation: CheckedContinuation<Value, any Error>? = state.withLock { state in
            guard case .pending(let continuation) = state else { return nil }
            state = .set(outcome)
            return continuation
        }
        continuation?.resume(with: outcome)
    }
}
