import PhiClient
import ServiceLifecycle

/// Handles the events of a detector while a `ServiceGroup` runs.
///
/// ```swift
/// let alerts = EventHandler(PhiEvents(level: "suspect")) { event in
///     if case .transition(let change) = event, change.to == .suspected { try await page(change.explanation) }
/// }
/// ```
public struct EventHandler: Service {
    private let events: PhiEvents
    private let handle: @Sendable (PhiEvents.Element) async throws -> Void

    /// - Parameters:
    ///   - events: What to receive.
    ///   - handle: Called for one event after the other. An error that it throws ends the group.
    public init(_ events: PhiEvents, _ handle: @escaping @Sendable (PhiEvents.Element) async throws -> Void) {
        (self.events, self.handle) = (events, handle)
    }

    /// Returns when the group shuts down, after the event that is being handled.
    ///
    /// - Throws: What handling an event throws, and what `PhiEvents` throws.
    public func run() async throws {
        for try await event in events.cancelOnGracefulShutdown() { try await handle(event) }
    }
}
