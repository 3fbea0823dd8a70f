import PhiClient
import ServiceLifecycle

/// Handles the events of a detector, or the changes of members, while a `ServiceGroup` runs.
///
/// ```swift
/// let alerts = EventHandler(PhiEvents(level: "suspect")) { event in
///     if case .transition(let change) = event, change.to == .suspected { try await page(change.explanation) }
/// }
/// ```
public struct EventHandler: Service {
    private let loop: @Sendable () async throws -> Void

    /// - Parameters:
    ///   - events: What to receive.
    ///   - handle: Called for one event after the other. An error that it throws ends the group.
    public init(_ events: PhiEvents, _ handle: @escaping @Sendable (PhiEvents.Element) async throws -> Void) {
        loop = { for try await event in events.cancelOnGracefulShutdown() { try await handle(event) } }
    }

    /// - Parameters:
    ///   - members: Whose changes to receive.
    ///   - handle: Called for one change after the other. An error that it throws ends the group.
    @_disfavoredOverload  // so that `.init(level:)` as the first argument means `PhiEvents`
    public init(_ members: PhiMembers, _ handle: @escaping @Sendable (MemberChange) async throws -> Void) {
        loop = { for try await change in members.cancelOnGracefulShutdown() { try await handle(change) } }
    }

    /// Returns when the group shuts down, after the event that is being handled.
    ///
    /// - Throws: What handling an event throws, and what `PhiEvents` or `PhiMembers` throws.
    public func run() async throws {
        try await loop()
    }
}
