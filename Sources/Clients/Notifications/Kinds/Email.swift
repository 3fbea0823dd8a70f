import PhiCurl
import PhiEvents
import PhiPlatformFoundation

extension Receiver.Kind {
    package static let email = Self(Email())
}

/// An SMTP server, and the people to whom it sends the mails.
struct Email: Channel {
    private typealias Invalid = ReceiverOption.Invalid
    private static let maxRecipients = 50

    let traits = Traits(memory: .log, batching: .summaries, rateLimit: .init(interval: .seconds(10), burst: 10))
    let head = ReceiverOption(
        "email",
        expecting: "the URL of a mail server, such as 'smtp://mail.example.org:587' or 'smtps://mail.example.org'",
        .secret { receiver, text in
            guard let url = URLParts(text), ["smtp", "smtps"].contains(url.scheme), !url.hasQuery else {
                throw Invalid()
            }
            guard !url.hasLogin else {
                throw Invalid("the URL of email cannot have a login: use user and password_file")
            }
            receiver.target = text
        })
    let options: [ReceiverOption] = [
        ReceiverOption(
            "from", expecting: "an address such as phi@example.org or 'Phi <phi@example.org>'",
            .text { $0.settings["from"] = [try Mailbox.valid($1)] }, printed: { $0.settings["from"]?.first }),
        ReceiverOption(
            "to",
            expecting: "an address, or a list of at most \(maxRecipients) such as [ops@example.org, db@example.org]",
            .list { receiver, addresses in
                guard (1...maxRecipients).contains(addresses.count) else { throw Invalid() }
                receiver.settings["to"] = try addresses.map(Mailbox.valid)
            }, printed: { $0.settings["to"]?.joined(separator: ", ") }),
        ReceiverOption(
            "user", expecting: "a name in one line",
            .text { receiver, name in
                guard name.escapingControls == name else { throw Invalid() }
                receiver.settings["user"] = [name]
            }),
        ReceiverOption(
            "password_file", expecting: "the path of a file",
            .secretFile { receiver, password in
                guard !password.utf8.contains(where: { $0 < 0x20 }) else {
                    throw Invalid("password_file must hold one line")
                }
                receiver.secret = Array(password.utf8)
            }),
        ReceiverOption(
            "starttls", expecting: "auto, required, or off",
            .text { receiver, word in
                guard let meaning = wordsOfStartTLS[word.lowercased()] else { throw Invalid() }
                receiver.settings["starttls"] = [meaning]
            }, printed: { $0.settings["starttls"]?.first }),
        .caFile,
    ]
    private static let wordsOfStartTLS = [
        "auto": "auto", "required": "required", "on": "required", "true": "required", "yes": "required", "off": "off",
        "false": "off", "no": "off",
    ]

    func complete(_ receiver: inout Receiver) throws(ReceiverOption.Invalid) {
        for key in ["from", "to"] where receiver.settings[key] == nil {
            throw Invalid(
                "email needs '\(key)', as in {email: 'smtp://localhost', from: phi@example.org, to: ops@example.org}")
        }
        guard receiver.settings["user"] == nil || receiver.secret != nil else {
            throw Invalid("user needs password_file")
        }
        guard receiver.settings["starttls"] != ["off"] || !Self.mustProtectPassword(of: receiver) else {
            throw Invalid("starttls cannot be off, because a password is sent without TLS only to this machine")
        }
    }

    /// The recipients remember the mails, whichever server has brought them.
    func account(of receiver: Receiver) -> String? {
        Self.mailboxes("to", of: receiver).map(\.address).sorted().joined(separator: ",")
    }

    func request(for delivery: Delivery, at time: Timestamp) -> Request {
        let receiver = delivery.receiver
        let sender = Self.mailboxes("from", of: receiver).first ?? Mailbox(address: "phi@localhost")
        let recipients = Self.mailboxes("to", of: receiver)
        var envelope = MailEnvelope(sender: sender.address, recipients: recipients.map(\.address))
        envelope.startTLS = Self.startTLS(of: receiver)
        if let password = receiver.secret {
            let user = receiver.settings["user"]?.first ?? sender.address
            envelope.login = .init(user: user, password: String(decoding: password, as: UTF8.self))
        }
        var request = Request(to: receiver.target)
        request.transport = .smtp(envelope)
        request.body = Mail(delivery, from: sender, to: recipients, at: time).bytes
        return request
    }

    private static func mailboxes(_ key: String, of receiver: Receiver) -> [Mailbox] {
        (receiver.settings[key] ?? []).compactMap(Mailbox.init(parsing:))
    }

    private static func mustProtectPassword(of receiver: Receiver) -> Bool {
        let url = URLParts(receiver.target)
        return receiver.secret != nil && url?.scheme != "smtps" && url?.isLoopback != true
    }

    private static func startTLS(of receiver: Receiver) -> MailEnvelope.StartTLS {
        let setting = receiver.settings["starttls"]?.first
        if mustProtectPassword(of: receiver) || setting == "required" { return .required }
        // The relay of a machine usually offers TLS with a certificate that no one can verify.
        let isLocalRelay =
            URLParts(receiver.target)?.isLoopback == true && receiver.secret == nil && receiver.caFile == nil
        return setting == "off" || isLocalRelay ? .never : .ifOffered
    }
}

/// An address, and the name of its owner.
private struct Mailbox {
    var name = ""
    let address: String

    init(address: String) { self.address = address }

    /// Nil unless the text is `ADDRESS` or `NAME <ADDRESS>`, with an address in ASCII that needs no quotes.
    init?(parsing text: String) {
        let named = text.wholeMatch(of: /\x22?([^<>\x22]*?)\x22? *<([^<>]*)>/)  // the name may be in quotes
        name = String(named?.1 ?? "")
        address = named.map { String($0.2) } ?? text
        let isPlain = address.utf8.allSatisfy { $0.isLetterOrDigit || "@.!#$%&'*+-/=?^_`{|}~".utf8.contains($0) }
        let parts = address.split(separator: "@", omittingEmptySubsequences: false)
        guard isPlain, parts.count == 2, !parts.contains(""), text.utf8.count <= 254, name.escapingControls == name
        else {
            return nil
        }
    }

    static func valid(_ text: String) throws -> String {
        guard Mailbox(parsing: text) != nil else { throw ReceiverOption.Invalid() }
        return text
    }

    var domain: Substring { address.drop { $0 != "@" }.dropFirst() }

    var header: String {
        guard !name.isEmpty else { return address }
        let needsEncoding = !name.utf8.allSatisfy { $0.isLetterOrDigit || $0 == UInt8(ascii: " ") }
        return "\(needsEncoding ? name.encodedWords.joined(separator: "\r\n ") : name) <\(address)>"
    }
}

/// A delivery as the text of a mail.
///
/// The texts of nodes appear only in the subject and the body, and are encoded unless they are plain ASCII. So they cannot add a header.
///
/// Sources: RFC 5322 (headers and threads), RFC 2047 (encoded words), RFC 3834 (`Auto-Submitted`).
private struct Mail {
    private var lines: [String] = []

    init(_ delivery: Delivery, from sender: Mailbox, to recipients: [Mailbox], at time: Timestamp) {
        let text = Text(delivery, size: .long)
        let threads = Set(delivery.messages.map(\.thread))
        lines = [
            "Date: \(Self.date(time))",
            "From: \(sender.header)",
            "To: \(recipients.map(\.header).joined(separator: ",\r\n "))",
            "Subject: \(Self.header(Self.subject(of: delivery, text)))",
            "Message-ID: <\(delivery.id)@\(sender.domain)>",
        ]
        if threads.count == 1, case let thread?? = threads.first {
            lines.append("In-Reply-To: <\(thread)@\(sender.domain)>")
            lines.append("References: <\(thread)@\(sender.domain)>")
        }
        lines += ["Auto-Submitted: auto-generated", "MIME-Version: 1.0", "Content-Type: text/plain; charset=utf-8"]
        addBody(text.body.split(separator: "\n").map(String.init))
    }

    var bytes: [UInt8] { Array((lines.joined(separator: "\r\n") + "\r\n").utf8) }

    private mutating func addBody(_ body: [String]) {
        if body.allSatisfy(Self.isPlain) {
            lines += ["Content-Transfer-Encoding: 7bit", ""] + body
        } else {
            let data = Data((body.joined(separator: "\r\n") + "\r\n").utf8)
            lines += [
                "Content-Transfer-Encoding: base64", "", data.base64EncodedString(options: .lineLength76Characters),
            ]
        }
    }

    /// All mails about an open incident have the same base subject, because some mail programs find a thread by it. They ignore `Re:` and
    /// words in brackets at the beginning (RFC 5256, section 2.1).
    private static func subject(of delivery: Delivery, _ text: Text) -> String {
        let sender = "[\(delivery.origin.scope)]"
        guard delivery.messages.count == 1 else { return "\(sender) \(text.headline)" }
        let message = delivery.messages[0]
        let reply = message.thread == nil ? "" : "Re: "
        let step = message.step == .opened && message.phase == .firing ? "" : "[\(message.word)] "
        return "\(reply)\(step)\(sender) \(delivery.isTest ? "A test of Phi" : message.incident.title)"
    }

    private static func isPlain(_ line: String) -> Bool {
        line.utf8.count <= 900 && line.utf8.allSatisfy { (0x20..<0x7F).contains($0) }
    }

    private static func header(_ text: String) -> String {
        isPlain(text) && !text.contains("=?") ? text : text.encodedWords.joined(separator: "\r\n ")
    }

    /// Such as `31 Jan 2026 23:59:59 +0000`.
    private static func date(_ time: Timestamp) -> String {
        "\(HeaderDate(unixNanoseconds: time.unixNanoseconds)) +0000"
    }
}
