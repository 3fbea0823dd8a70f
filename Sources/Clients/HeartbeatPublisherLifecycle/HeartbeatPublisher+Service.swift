import HeartbeatPublisher
import ServiceLifecycle

/// A node that belongs to a `ServiceGroup`: it says goodbye when the group shuts down.
///
/// ```swift
/// let node = try HeartbeatPublisher(group: "edge", node: "edge-1", to: ["tcp://detector:7710"], every: .seconds(1))
/// try await ServiceGroup(services: [server, node], gracefulShutdownSignals: [.sigterm], logger: logger).run()
/// ```
///
/// Heartbeats begin with the publisher, not with `run()`. Services shut down in the reverse order, so a node that comes last in the list is the
/// first to leave.
extension HeartbeatPublisher: Service {
    /// Returns when the group shuts down or the task is cancelled, and the goodbye has been sent.
    public func run() async {
        try? await gracefulShutdown()
        await leave()
    }
}
