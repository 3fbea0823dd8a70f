import PhiCurl
import PhiDurableFiles
import PhiEvents

/// The messages that a receiver gets in one attempt.
struct Delivery: Hashable, Sendable {
    let receiver: Receiver
    let origin: Origin
    /// Empty for a receiver that gets no incidents.
    var messages: [Message]
    /// Whether `--test-notify` has made it up.
    var isTest = false

    /// A hash of all that it says. So a retry has the same id, and the same id never stands for other contents.
    var id: String {
        let contents = messages.flatMap { message in
            let incident = String(decoding: (try? WireJSON.encode(message.incident)) ?? [], as: UTF8.self)
            return [message.step.rawValue, "\(message.time)", incident]
        }
        return fingerprint([origin.scope, origin.page ?? ""] + contents)
    }

    /// The address of its incident on the live page, or of the list of incidents if it has several.
    var link: String? {
        guard !isTest else { return origin.page }
        guard messages.count == 1 || !isReminder else { return origin.page }
        return messages.count == 1 ? origin.link(to: messages[0].incident) : origin.linkToHistory
    }

    var linkForPeople: String? { origin.isPageLocal ? nil : link }
    var isReminder: Bool { messages.first?.isReminder == true }

    func request(at time: Timestamp) -> Request { receiver.kind.channel.request(for: self, at: time) }
}

/// A delivery in the format of its receiver.
struct Request: Hashable, Sendable {
    enum Transport: Hashable, Sendable {
        case http, shell
        case smtp(MailEnvelope)
    }

    var transport = Transport.http
    /// A URL, or a line for the shell.
    var target: String
    /// The headers of HTTP, or the variables of a command.
    var fields: [String: String] = [:]
    /// Nil for GET.
    var body: [UInt8]?

    init(to target: String) { self.target = target }

    mutating func setJSON(_ value: some Encodable) {
        fields["Content-Type"] = "application/json"
        body = (try? WireJSON.encode(value)) ?? []
    }

    mutating func setBearerToken(_ token: [UInt8]?) {
        fields["Authorization"] = token.map { "Bearer \(String(decoding: $0, as: UTF8.self))" }
    }
}
