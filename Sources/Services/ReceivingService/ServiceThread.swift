import PhiEventLoop
import PhiZeroMQ

/// The thread of a service: it runs until the service shuts down, or until an error ends it.
package final class ServiceThread: Sendable {
    private let stopping: WakeUp
    private let failure = ThreadFailure()
    private let thread: SocketThread

    /// Starts the thread, which becomes the owner of `resource`.
    /// - Parameter stopping: Makes `body` return.
    package init<Resource: ~Copyable>(
        name: String, owning resource: consuming sending Resource, until stopping: WakeUp,
        _ body: @escaping @Sendable (inout Resource) throws -> Void
    ) throws(ZeroMQError) {
        self.stopping = stopping
        thread = try SocketThread(name: name, owning: resource) { [failure] resource in
            var resource = resource
            failure.catching { try body(&resource) }
        }
    }

    deinit { stopping.signal() }

    /// Waits until the task is cancelled, the service group shuts down, or the thread has failed, and then stops the service.
    /// - Throws: The error that ended the thread before that.
    package func run(stoppingWith stop: () -> Void) async throws {
        await failure.waitOrShutDown()
        stop()
        if let error = failure.error { throw error }
    }

    /// Returns when the thread has ended.
    package func stop() {
        stopping.signal()
        thread.join()
    }
}
