import PhiEvents
import PhiRequests
import PhiRoles

/// Where the one reply to a request goes. The transport that received the request makes it; nothing else knows how the
/// client is reached.
///
/// The event publisher calls it on its thread. It must return at once, also if the client is gone or does not read.
struct ReplySink: Sendable {
    /// Receives the answer's JSON, or the reason for a refusal.
    private let receive: @Sendable (Result<[UInt8], ControlError>) -> Void

    init(_ receive: @escaping @Sendable (Result<[UInt8], ControlError>) -> Void) { self.receive = receive }

    func put(_ reply: Result<[UInt8], ControlError>) { receive(reply) }
}

/// A reply on its way to its sink. It passes through the event publisher, because what led to it is persisted and
/// published first.
struct Reply: Sendable {
    enum Content: Sendable {
        /// Encodes the answer. Runs on the event publisher's thread: a long one must not delay heartbeats.
        case answer(@Sendable () throws -> [UInt8])
        case refusal(ControlError)
    }
    let content: Content
    let sink: ReplySink

    func deliver() {
        switch content {
        case .answer(let encode):
            do { sink.put(.success(try encode())) } catch {
                sink.put(.failure(ControlError(.refused, "the answer cannot be written as JSON: \(error)")))
            }
        case .refusal(let error): sink.put(.failure(error))
        }
    }
}

extension Reply {
    init(_ json: [UInt8], to sink: ReplySink) { self.init(content: .answer { json }, sink: sink) }
    init(_ error: ControlError, to sink: ReplySink) { self.init(content: .refusal(error), sink: sink) }
    init(encoding answer: some Encodable & Sendable, to sink: ReplySink) {
        self.init(content: .answer { try WireJSON.encode(answer) }, sink: sink)
    }
}

/// A request as a transport received it: what it asks or why it is invalid, and where the reply goes.
struct ReceivedRequest: Sendable {
    var request: Result<ControlRequest, ControlError>
    let sink: ReplySink
    /// The client's address; nil for a local socket.
    let address: String?
    /// Nil if the service uses no keys.
    let sender: AccessRules.Holder?
    /// The file that has the rights of the sender.
    var role = Role.operators
}
