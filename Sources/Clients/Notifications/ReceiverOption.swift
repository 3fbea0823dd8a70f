import PhiAccrual
import PhiCivilTime
import PhiEvents
import PhiPlatform

/// One key of a receiver in the configuration. The configuration reads the YAML and the files, and the option checks the value.
///
/// A secret in the wrong place is still a secret, so no error repeats a value.
package struct ReceiverOption: Sendable {
    package struct Invalid: Error {
        /// Nil if it is enough to say what the option expects.
        package let sentence: String?

        package init(_ sentence: String? = nil) { self.sentence = sentence }
    }
    package typealias Setter<Value> = @Sendable (inout Receiver, Value) throws -> Void

    /// How its value is written.
    package enum Form: Sendable {
        case text(Setter<String>)
        /// A text, or `file:PATH` for the contents of a file.
        case secret(Setter<String>)
        /// The path of a file. The setter gets the contents.
        case secretFile(Setter<String>)
        /// The path of a file that must be readable. The setter gets the path.
        case path(Setter<String>)
        /// One text, or a list of texts.
        case list(Setter<[String]>)
        case mapping(Setter<[String: String]>)
    }

    package let key: String
    /// The end of the sentence “KEY must be …”.
    package let expectation: String
    package let form: Form
    /// Its value in a printed configuration; nil if it has none, or a secret one.
    package let printed: @Sendable (Receiver) -> String?

    init(
        _ key: String, expecting expectation: String, _ form: Form,
        printed: @escaping @Sendable (Receiver) -> String? = { _ in nil }
    ) {
        self.key = key
        self.expectation = expectation
        self.form = form
        self.printed = printed
    }
}

// MARK: Options that several kinds have

extension ReceiverOption {
    static let name = Self(
        "name", expecting: "a name", .text { $0.name = try validName($1, of: "name") }, printed: { $0.name })

    static let group = Self(
        "group", expecting: "a name or a pattern, or a list of them",
        .list { receiver, texts in
            guard !texts.isEmpty else { throw Invalid() }
            for name in NameList(texts).included { _ = try validName(name, of: "group") }
            receiver.group = NameList(texts).text
        }, printed: { $0.group })

    static let node = Self(
        "node", expecting: "a name or a pattern such as db/db-1 or 'db-*', or a list of them",
        .list { receiver, texts in
            guard let names = try? NodeSelection(groups: [], nodes: texts).names.text else { throw Invalid() }
            receiver.node = names
        }, printed: { $0.node })

    static let labels = Self(
        "labels", expecting: "a mapping from names to values, such as {team: storage}", .mapping { $0.labels = $1 },
        printed: { text(of: $0.labels) })

    static let timeout = Self(
        "timeout", expecting: "a duration such as 30s",
        .text { $0.timeout = try duration($1, of: "timeout", upTo: .seconds(600)) }, printed: { $0.timeout.notation })

    static let reminders = Self(
        "repeat", expecting: "a duration such as 4h, or off",
        .text { receiver, text in
            receiver.reminderInterval =
                text.asSwitch == false ? nil : try duration(text, of: "repeat", upTo: .seconds(30 * 86_400))
        }, printed: { $0.reminderInterval?.notation })

    static let zone = Self(
        "timezone", expecting: "a time zone that this machine knows, such as Europe/Berlin, UTC, local, or +01:00",
        .text { $0.zone = try CivilZone(named: $1).name }, printed: { $0.zone == CivilZone.local.name ? nil : $0.zone })

    static let caFile = Self(
        "ca_file", expecting: "the path of a file", .path { $0.caFile = $1 }, printed: { $0.caFile })

    static let bearerToken = Self(
        "secret_file", expecting: "the path of a file",
        .secretFile { receiver, token in
            guard token.isToken else { throw Invalid("secret_file must hold a token: one word of ASCII") }
            receiver.secret = Array(token.utf8)
        })

    static func every(upTo longest: Duration) -> Self {
        Self(
            "every", expecting: "a duration such as 30s",
            .text { $0.every = try duration($1, of: "every", upTo: longest) },
            printed: { $0.every.notation })
    }

    /// The URL to which the requests go.
    static func url(
        _ key: String,
        expecting expectation: String = "a URL that begins with http:// or https://, in quotes and without blanks"
    ) -> Self {
        Self(
            key, expecting: expectation,
            .secret { receiver, text in
                guard URLParts(text)?.isHTTP == true else { throw Invalid() }
                receiver.target = text
            })
    }

    /// Nil if there are no labels.
    static func text(of labels: [String: String]) -> String? {
        labels.isEmpty ? nil : labels.map { "\($0)=\($1)" }.sorted().joined(separator: ",")
    }

    private static func validName(_ text: String, of key: String) throws -> String {
        if let reason = NodeIdentity.invalidity(ofName: text) { throw Invalid("\(key) is invalid: \(reason)") }
        return text
    }

    private static func duration(_ text: String, of key: String, upTo longest: Duration) throws -> Duration {
        guard let duration = try? Duration(parsing: text) else { throw Invalid() }
        guard duration >= .milliseconds(100), duration <= longest else {
            throw Invalid("\(key) must be from 100ms to \(longest.notation), found \(duration.notation)")
        }
        return duration
    }
}

extension String {
    /// Whether it is one word of ASCII, and no URL.
    var isToken: Bool { utf8.allSatisfy { (0x21...0x7E).contains($0) } && !contains("://") }
}
