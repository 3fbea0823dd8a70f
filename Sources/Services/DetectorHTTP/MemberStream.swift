import NIOCore
import PhiAccrual
import PhiClient
import PhiDetectorService
import PhiHeartbeatProtocol
import PhiRoles
import Synchronization

/// The messages of one listener of `/api/v1/events?view=members`. The server runs the libraries' `Membership` for it, so the listener
/// needs no rules of its own. The stream ends when the listener is gone, or its rights have changed.
struct MemberStream: Sendable {
    /// The number of entries in the tables of all listeners.
    final class Usage: Sendable {
        fileprivate let entries = Atomic<Int>(0)
    }
    private var membership: Membership
    /// This listener's part of `usage`.
    private var entries = 0
    private let usage: Usage
    private let detector: ServedDetector
    private let address: String?
    private let rights: Rights?
    private let presentSender: @Sendable () throws -> AccessRules.Holder?
    private var unsent: [MemberChange] = []
    private var hasMore = false

    /// A member takes two entries.
    private static let maxEntries = 500_000
    /// Changes gather for this time, so that a busy fleet does not cause a request for each event.
    private static let period = Duration.milliseconds(100)

    /// Reads the first page, so that a refusal can still be the status of the response.
    init(
        _ filter: EventFilter, of detector: ServedDetector, sharing usage: Usage, at address: String?,
        sender: @escaping @Sendable () throws -> AccessRules.Holder?
    ) async throws {
        membership = Membership(of: filter.nodes, level: filter.levels.first)
        self.usage = usage
        self.detector = detector
        self.address = address
        rights = try sender()?.rights
        presentSender = sender
        try await readPage()
    }

    mutating func run(_ send: EventStream.Send) async throws {
        defer { usage.entries.subtract(entries, ordering: .relaxed) }
        while reserveEntries() {
            try await send(messages(of: unsent))
            try await Task.sleep(for: hasMore ? Self.period / 10 : Self.period)
            try await readPage()
        }
        try await send(
            messages(of: [.stale("The detector follows too many members for its HTTP listeners: select a group.")]))
    }

    /// Returns false if the tables have grown, and there is no room for that.
    private mutating func reserveEntries() -> Bool {
        let growth = membership.size - entries
        entries = membership.size
        let total = usage.entries.add(growth, ordering: .relaxed).newValue
        return growth <= 0 || total <= Self.maxEntries
    }

    /// Waits for news, but at most until the next beacon.
    private mutating func readPage() async throws {
        let sender = try presentSender()
        guard sender?.rights == rights, let monitor = detector.monitor else { throw CancellationError() }
        hasMore = false
        switch await monitor.answer(.members(membership.query), of: sender, at: address) {
        case .success(let answer):
            let page = try MembersPage(answer: answer)
            hasMore = page.header.more
            unsent = membership.apply(page)
        case .failure(let error):
            guard error.code == .busy || error.code == .refused else { throw error }
            unsent = membership.noteSilence(error.message)
        case nil:
            unsent = membership.noteSilence("The detector is stalled, and suspects no node at present.")
        }
    }

    /// Without a change, a comment shows that the connection still works.
    private func messages(of changes: [MemberChange]) throws -> ByteBuffer {
        guard !changes.isEmpty else { return ByteBuffer(staticString: ":\n\n") }
        var messages = ByteBuffer()
        for change in changes { messages.write(event: nil, json: try WireJSON.encode(MemberLine(change))) }
        return messages
    }
}

extension MembersPage {
    /// - Parameter answer: The field `ok` of a reply.
    fileprivate init(answer: [UInt8]) throws {
        let reply = try EventsReply(Array(#"{"id":0,"ok":"#.utf8) + answer + "}".utf8).answered()
        let header = try WireJSON.decode(ControlReply<Header>.self, from: reply.frameJSON).ok.answered()
        self.init(header, eventsOf: reply)
    }
}
