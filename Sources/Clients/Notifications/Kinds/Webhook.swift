import PhiCSodium
import PhiEvents
import PhiPlatformFoundation

extension Receiver.Kind {
    package static let webhook = Self(Webhook())
}

/// A program's own endpoint.
///
/// Source: Standard Webhooks 1.0.0.
struct Webhook: Channel {
    let traits = Traits(
        memory: .steps, batching: .none, rateLimit: .init(interval: .milliseconds(100), burst: 50),
        getsEachChange: true,
        deduplicates: true)
    let head = ReceiverOption.url("webhook")
    let options: [ReceiverOption] = [
        ReceiverOption("secret_file", expecting: "the path of a file", .secretFile { $0.secret = try signingKey($1) }),
        .caFile,
    ]

    private static func signingKey(_ text: String) throws -> [UInt8] {
        let encoded = String(text.trimmingPrefix("whsec_"))
        let padded = encoded + String(repeating: "=", count: (4 - encoded.utf8.count % 4) % 4)
        guard let key = Data(base64Encoded: padded), key.count >= 24 else {
            throw ReceiverOption.Invalid(
                "secret_file must hold whsec_ and at least 24 bytes in Base64: make it with 'echo whsec_$(openssl rand -base64 32)'"
            )
        }
        return Array(key)
    }

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        let message = delivery.messages[0]
        let id = "\(message.incident.id)-\(message.step.rawValue)-\(delivery.id.prefix(12))"
        let seconds = "\(time.unixNanoseconds / 1_000_000_000)"
        var request = Request(to: delivery.receiver.target)
        request.setJSON(WebhookEvent(delivery))
        request.fields["webhook-id"] = id
        request.fields["webhook-timestamp"] = seconds
        if let key = delivery.receiver.secret {
            request.fields["webhook-signature"] = Self.signature(
                of: request.body ?? [], id: id, seconds: seconds, key: key)
        }
        return request
    }

    func outcome(of answer: HTTPAnswer) -> Outcome { answer.status == 410 ? .gone : answer.usualOutcome }

    static func signature(of body: [UInt8], id: String, seconds: String, key: [UInt8]) -> String {
        let signed = Array("\(id).\(seconds).".utf8) + body
        var state = crypto_auth_hmacsha256_state()
        var code = [UInt8](repeating: 0, count: Int(crypto_auth_hmacsha256_BYTES))
        crypto_auth_hmacsha256_init(&state, key, key.count)
        crypto_auth_hmacsha256_update(&state, signed, UInt64(signed.count))
        crypto_auth_hmacsha256_final(&state, &code)
        return "v1,\(Data(code).base64EncodedString())"
    }
}

/// The body of a webhook. It has nothing that differs between two attempts.
struct WebhookEvent: Encodable {
    let type: String
    private let timestamp: Timestamp
    private let scope: String
    private let agent: String?
    private let url: String?
    private let data: Incident
    /// All that a reminder is about. `data` is the first of them.
    private let incidents: [Incident]?

    /// - Parameter delivery: Of one message, or a reminder.
    init(_ delivery: Delivery) {
        let message = delivery.messages[0]
        type = "incident.\(delivery.isReminder ? "reminder" : message.step.rawValue)"
        incidents = delivery.isReminder ? delivery.messages.map(\.incident) : nil
        timestamp = message.time
        scope = delivery.origin.scope
        agent = delivery.origin.agent
        url = delivery.link
        data = message.incident
    }
}
