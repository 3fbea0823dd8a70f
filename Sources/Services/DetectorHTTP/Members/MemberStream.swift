import NIOCore
import PhiDetectorService
import PhiEvents
import PhiRoles
import Synchronization

/// The messages of one listener of `/api/v1/events?view=members`. The server runs the libraries' `Membership` for it, so the listener
/// needs rules of its own only between two connections. The stream ends when the listener is gone, or its rights have changed.
final class MemberStream: Sendable {
    private let broadcasts: MemberBroadcasts
    private let listener: MemberTables.Listener
    private let messages: MemberBroadcasts.Messages
    private let address: String?
    private let rights: Rights?
    private let presentSender: @Sendable () throws -> AccessRules.Holder?
    /// Nil once they are sent.
    private let firstMessages = Mutex<ByteBuffer?>(nil)

    /// Reads the first page, so that a refusal can still be the status of the response.
    init(
        _ options: StreamOptions, from broadcasts: MemberBroadcasts, at address: String?,
        sender: @escaping @Sendable () throws -> AccessRules.Holder?
    ) async throws {
        self.broadcasts = broadcasts
        self.address = address
        rights = try sender()?.rights
        presentSender = sender
        let interest = MemberTables.Interest(
            nodes: options.filter.nodes, level: options.filter.levels.first, keepsMembers: options.keepsMembers,
            rights: rights)
        (listener, messages) = broadcasts.add(interest)
        let first = try await nextMessages()
        firstMessages.withLock { $0 = first }
    }

    /// A response to `HEAD`, or one that is refused, never runs.
    deinit { broadcasts.remove(listener) }

    func run(_ send: EventStream.Send) async throws {
        defer { broadcasts.remove(listener) }
        if let first = firstMessages.withLock({ $0.take() }) { try await send(first) }
        while let next = try await nextMessages() { try await send(next) }
    }

    /// Nil at the end of the stream.
    private func nextMessages() async throws -> ByteBuffer? {
        try Task.checkCancellation()
        let sender = try presentSender()
        guard sender?.rights == rights else { throw CancellationError() }
        try broadcasts.ready(listener, as: sender, at: address)
        return try await messages.first { _ in true }
    }
}
