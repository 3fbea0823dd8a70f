import PhiEvents

/// How a delivery ended. Its texts have no secret of the receiver.
enum Outcome: Hashable, Sendable {
    case accepted
    /// The messages have reached only some of their people, and a retry would not reach the others.
    case acceptedInPart(String)
    /// The attempt has failed, and the cause may be the receiver or the message.
    case rejected(String)
    /// The receiver cannot be reached, or asks for a rest. Another message would fare no better.
    case unavailable(String, retryAfter: Duration? = nil)
    /// The receiver asks for no more messages.
    case gone

    var failure: String? {
        switch self {
        case .accepted: nil
        case .acceptedInPart(let reason), .rejected(let reason), .unavailable(let reason, _): reason
        case .gone: "it answered with status 410, so it gets nothing until a reload or a restart"
        }
    }
}

struct HTTPAnswer {
    let status: Int
    var retryAfter: Duration?
    /// The beginning of its body, as `Quotation` gives it.
    var body = ""

    /// Only 2xx is success.
    var usualOutcome: Outcome {
        let answer = "it answered with status \(status)"
        let quoted = body.isEmpty ? answer : "\(answer) (\(body))"
        if (200..<300).contains(status) { return .accepted }
        if status == 429 || retryAfter != nil { return .unavailable(quoted, retryAfter: retryAfter ?? Self.usualRest) }
        return switch status {
        case 300..<400: .rejected("\(answer), a redirect: configure the final URL")
        case 401, 403: .rejected("\(quoted): check the secret")
        case 404, 405: .rejected("\(quoted): check the URL")
        default: .rejected(quoted)
        }
    }

    /// For a receiver that has hit its rate limit, and does not say for how long.
    private static let usualRest = Duration.seconds(5)
}

/// The replies of an SMTP server during one mail.
struct SMTPAnswer {
    /// The last line of each reply, such as `550 5.1.1 no such user`.
    private let replies: [String]
    /// Whether the server offers a login, but neither PLAIN nor LOGIN.
    let lacksPlainLogin: Bool

    init(_ bytes: [UInt8]) {
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        let offer = lines.map { $0.dropFirst(4).uppercased().split(separator: " ") }.last { $0.first == "AUTH" }
        lacksPlainLogin = offer.map { !$0.contains("PLAIN") && !$0.contains("LOGIN") } ?? false
        replies = lines.filter { Int($0.prefix(3)) != nil && $0.dropFirst(3).first != "-" }.map(String.init)
    }

    var lastRefusal: String? { replies.last { $0.hasPrefix("4") || $0.hasPrefix("5") } }

    /// The recipients that did not get a mail which was sent, each with its reply. The replies to them come right before 354, with
    /// which the server asks for the text (RFC 5321, section 3.3).
    func refusals(of recipients: [String]) -> [(recipient: String, reply: String)] {
        let beforeText = replies.prefix { !$0.hasPrefix("354") }
        return zip(recipients, beforeText.suffix(recipients.count)).filter { !$1.hasPrefix("2") }
    }
}
