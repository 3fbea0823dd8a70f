import PhiEvents
import PhiRequests
import Synchronization
import Testing

@testable import PhiDetectorService

/// Where a client waits for the reply to one request. A detector that dies sends none.
final class Inbox: Sendable {
    private let content = Mutex<Result<[UInt8], ControlError>?>(nil)

    var reply: Result<[UInt8], ControlError>? { content.withLock { $0 } }

    var sink: ReplySink {
        ReplySink { [self] reply in
            let earlier = content.withLock { content in
                defer { content = reply }
                return content
            }
            if earlier != nil { Issue.record("a request was answered twice") }
        }
    }

    /// The reply as the control socket sends it.
    var json: [UInt8]? { reply.flatMap { try? ControlReply<Int>.json(id: 1, $0) } }

    /// Nil until the reply has come.
    func answer<Answer: Decodable>(_ type: Answer.Type) throws -> Answer? {
        try reply.map { try WireJSON.decode(type, from: $0.get()) }
    }

    /// Nil until the reply to `members` has come.
    func page() throws -> MembersPage? {
        guard let json else { return nil }
        let reply = try #require(EventsReply(json))
        let header = try #require(try WireJSON.decode(ControlReply<MembersPage.Header>.self, from: reply.frameJSON).ok)
        return MembersPage(header, eventsOf: reply)
    }
}
