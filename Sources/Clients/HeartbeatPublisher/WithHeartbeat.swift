import PhiBasics
import PhiZeroMQ

/// Publishes a node's heartbeats while `body` runs.
///
/// ```swift
/// try await withHeartbeat(group: "edge", node: "edge-1") { _ in try await serve() }
/// ```
///
/// If the body returns, the node says goodbye. If it throws, the node reports a failure, with the error's type as the reason.
///
/// - Parameters:
///   - endpoints: By default, the node finds its detectors as the command `phi` does.
///   - labels: Describe the node, such as its address.
///   - pulseTimeout: As in `HeartbeatPublisher.Configuration`.
///   - cancellation: What the node says if the task is cancelled.
///   - body: It gets the publisher, for calls such as `pulse()` and `setLabels(_:)`.
/// - Throws: What the body throws, and what `HeartbeatPublisher.init` throws.
public func withHeartbeat<Result>(
    group: String, node: String, to endpoints: [Endpoint]? = nil, every interval: Duration = .seconds(1),
    labels: [String: String] = [:], pulseTimeout: Duration? = nil,
    onCancellation cancellation: HeartbeatPublisher.Cancellation = .leave,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (HeartbeatPublisher) async throws -> Result
) async throws -> Result {
    let publisher = try HeartbeatPublisher(
        group: group, node: node, to: endpoints, every: interval, labels: labels, pulseTimeout: pulseTimeout)
    return try await publisher.live(onCancellation: cancellation) { try await body(publisher) }
}

extension HeartbeatPublisher {
    /// What a node says when its task is cancelled. The task cannot tell a planned stop from the failure of a sibling task.
    public enum Cancellation: Sendable {
        /// The node says goodbye, unless its `pulseTimeout` had expired.
        case leave
        /// The node reports a failure.
        case fail
    }

    /// Runs the node's work, and then ends the node in the way that the work has ended.
    package func live<Result>(
        onCancellation cancellation: @autoclosure () -> Cancellation, isolation: isolated (any Actor)? = #isolation,
        _ work: () async throws -> Result
    ) async throws -> Result {
        do {
            let result = try await withTaskCancellationHandler(operation: work, onCancel: noteRequestToStop)
            await end(as: Task.isCancelled ? cancellation() : .leave)
            return result
        } catch {
            // Libraries have errors of their own for cancellation.
            if error is CancellationError || Task.isCancelled {
                await end(as: cancellation())
            } else {
                await fail(reason: Self.reason(for: error))
            }
            throw error
        }
    }

    private func end(as cancellation: Cancellation) async {
        switch cancellation {
        case .leave: await leave()
        case .fail: await fail(reason: "its task was cancelled")
        }
    }

    /// The type of an error, and its case. Its values are left out, because they may hold secrets.
    static func reason(for error: any Error) -> String {
        let name = String(describing: type(of: error))
        let mirror = Mirror(reflecting: error)
        guard mirror.displayStyle == .enum else { return name }
        guard let payload = mirror.children.first else { return "\(name): \(error)" }
        return "\(name): \(payload.label ?? "")"
    }
}
