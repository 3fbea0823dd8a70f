import HeartbeatPublisher
import Logging
import ServiceLifecycle

/// A node that belongs to a `ServiceGroup`. It says goodbye when the group shuts down gracefully, and reports a failure otherwise.
///
/// ```swift
/// let node = try HeartbeatPublisher(group: "edge", node: "edge-1")
/// try await ServiceGroup(services: [server, node], gracefulShutdownSignals: [.sigterm], logger: logger).run()
/// ```
///
/// Heartbeats begin with the publisher, not with `run()`. Services shut down in the reverse order, so a node that comes last in the list is the
/// first to leave. A group does not tell its services what another one has thrown. To report that error, use `run(_:onCancellation:)`.
extension HeartbeatPublisher: Service {
    /// Returns when the group shuts down or the task is cancelled, and the node has ended. Outside a group, a cancellation is a goodbye.
    public func run() async {
        logByDefault(to: hook(for: Logger(label: "phi")))
        try? await gracefulShutdown()
        if Self.usualCancellation == .fail {
            await fail(reason: "its ServiceGroup ended without a graceful shutdown")
        } else {
            noteRequestToStop()
            await leave()
        }
    }

    /// Runs a service or a whole `ServiceGroup`, and then ends the node as `withHeartbeat` does. So a thrown error is the reason of the failure.
    ///
    /// - Parameter cancellation: By default, a cancellation is a failure if the caller itself runs in a group, and otherwise a goodbye.
    /// - Throws: What the service throws.
    public func run(_ service: some Service, onCancellation cancellation: Cancellation? = nil) async throws {
        logByDefault(to: hook(for: Logger(label: "phi")))
        try await live(onCancellation: cancellation ?? Self.usualCancellation) { try await service.run() }
    }

    /// Sends the node's messages to this logger. By default, a node that runs as a service uses a logger with the label `phi`.
    public func log(to logger: Logger) { log(to: hook(for: logger)) }

    /// A group cancels its services when one of them has failed.
    private static var usualCancellation: Cancellation {
        Task.isInServiceGroup && !Task.isShuttingDownGracefully ? .fail : .leave
    }

    private func hook(for logger: Logger) -> @Sendable (LogMessage) -> Void {
        { [identity] message in
            logger.log(
                level: message.isWarning ? .warning : .info, "\(message.text)", metadata: ["node": "\(identity)"])
        }
    }
}
