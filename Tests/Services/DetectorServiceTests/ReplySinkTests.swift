import PhiEvents
import PhiRequests
import Synchronization
import Testing

@testable import PhiDetectorService

@Suite struct `A reply sink` {
    private final class Received: Sendable {
        private let replies = Mutex<[Result<[UInt8], ControlError>]>([])
        var sink: ReplySink { ReplySink { [self] reply in replies.withLock { $0.append(reply) } } }
        var all: [Result<[UInt8], ControlError>] { replies.withLock { $0 } }
    }

    @Test func `receives an answer as JSON, without an id, when the reply is delivered`() throws {
        let received = Received()
        guard
            case .answered(.reply(let reply)) = Feed.Input.answer(ForgetAnswer(node: "a/b"), to: received.sink)
        else {
            Issue.record("an answer is no reply")
            return
        }
        #expect(received.all.isEmpty)
        reply.deliver()
        #expect(received.all == [.success(try WireJSON.encode(ForgetAnswer(node: "a/b")))])
    }

    @Test func `receives a refusal with its reason`() throws {
        let (received, error) = (Received(), ControlError(.refused, "ask again later"))
        guard case .answered(.reply(let reply)) = Feed.Input.refusal(error, to: received.sink) else {
            Issue.record("a refusal is no reply")
            return
        }
        reply.deliver()
        #expect(received.all == [.failure(error)])
    }
}
