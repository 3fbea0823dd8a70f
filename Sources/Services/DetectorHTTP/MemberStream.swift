import NIOCore
import PhiAccrual
import PhiClient
import PhiDetectorService
import PhiEvents
import PhiRequests
import PhiRoles
import Synchronization

/// The messages of one listener of `/api/v1/events?view=members`. The server runs the libraries' `Membership` for it, so the listener
/// needs rules of its own only between two connections. The stream ends when the listener is gone, or its rights have changed.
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
    /// Whether the listener keeps its members from one connection to the next.
    private let keepsMembers: Bool
    private var unsent: [MemberLine] = []
    private var hasMore = false

    /// A member takes two entries.
    private static let maxEntries = 500_000
    /// Changes gather for this time, so that a busy fleet does not cause a request for each event.
    private static let period = Duration.milliseconds(100)

    /// Reads the first page, so that a refusal can still be the status of the response.
    init(
        _ options: StreamOptions, of detector: ServedDetector, sharing usage: Usage, at address: String?,
        sender: @escaping @Sendable () throws -> AccessRules.Holder?
    ) async throws {
        membership = Membership(of: options.filter.nodes, level: options.filter.levels.first)
        keepsMembers = options.keepsMembers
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
        let reason = "The detector follows too many members for its HTTP listeners: select a group."
        try await send(messages(of: lines(for: [.stale(reason)])))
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
            let changes = membership.apply(page)
            unsent =
                keepsMembers ? KeptMemberLines.lines(for: changes, after: page, in: membership) : lines(for: changes)
        case .failure(let error):
            guard error.code == .busy || error.code == .refused else { throw error }
            let changes = membership.noteSilence(error.message)
            unsent = lines(for: changes)
        case nil:
            let changes = membership.noteSilence("The detector is stalled, and suspects no node at present.")
            unsent = lines(for: changes)
        }
    }

    private func lines(for changes: [MemberChange]) -> [MemberLine] {
        changes.map { MemberLine($0, after: membership.lastHeader) }
    }

    /// Without a line, a comment shows that the connection still works.
    private func messages(of lines: [MemberLine]) throws -> ByteBuffer {
        guard !lines.isEmpty else { return ByteBuffer(staticString: ":\n\n") }
        var messages = ByteBuffer()
        for line in lines { messages.write(event: nil, json: try WireJSON.encode(line)) }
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
