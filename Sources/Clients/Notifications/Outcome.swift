import HeartbeatProtocol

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
        case 300..<400: .unavailable("\(answer), a redirect: configure the final URL")
        case 401, 403: .rejected("\(quoted): check the secret")
        case 404, 405: .rejected("\(quoted): check the URL")
        default: .rejected(quoted)
        }
    }

    /// For a receiver that has hit its rate limit, and does not say for how long.
    private static let usualRest = Duration.seconds(5)
}

/// The lines of an SMTP server during one mail.
struct SMTPAnswer {
    /// These codes are no refusal of a mail that was sent: an unknown command such as EHLO, and the end of the connection.
    private static let harmlessCodes = ["500", "502", "421"]

    /// The lines that refuse something, such as `550 5.1.1 no such user`.
    private let refusals: [String]

    init(_ bytes: [UInt8]) {
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        refusals = lines.filter { (400..<600).contains(Int($0.prefix(3)) ?? 0) }.map(String.init)
    }

    /// Nil if the server has refused nothing.
    ///
    /// - Parameter wasSent: Whether the server has taken the mail for at least one recipient.
    func outcome(wasSent: Bool, of receiver: Receiver) -> Outcome? {
        let refusals = wasSent ? refusals.filter { !Self.harmlessCodes.contains(String($0.prefix(3))) } : refusals
        guard let last = refusals.last else { return nil }
        func quoted(_ line: String) -> String { Quotation.of(line, hidingSecretsOf: receiver) }
        guard wasSent else { return .rejected("it answered \(quoted(last))") }
        // The recipients who have the mail get it again, with the same Message-ID.
        if let temporary = refusals.first(where: { $0.hasPrefix("4") }) {
            return .rejected("it put off a recipient: \(quoted(temporary))")
        }
        return .acceptedInPart("it refused a recipient: \(quoted(last))")
    }
}
