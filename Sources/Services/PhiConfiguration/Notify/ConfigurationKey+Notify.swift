import PhiAccrual
import PhiNotifications

extension ConfigurationKey {
    static let notify = ConfigurationKey(
        "notify",
        ValueCodec(
            parse: { builder, value, path in
                let variables = value.variableReferences.map { ConfigurationProblem($0, RawValue.adviceOnVariables) }
                guard variables.isEmpty else { return builder.problems += variables }
                var reader = ReceiverReader(secretsMayBeHidden: builder.secretsMayBeHidden)
                let receivers = reader.receivers(in: value, after: builder.earlierReceivers)
                builder.problems += reader.problems
                if reader.problems.isEmpty { builder.set(path, \.notify, receivers, at: value.location) }
            },
            print: { text, path in text.add(path, mappings: text.configuration.notify.map(\.withoutSecrets)) },
            isEqual: { $0.notify == $1.notify }),
        reload: .applied(\.notify) { new, _ in
            "notify now lists \(new.isEmpty ? "no receiver" : new.map(\.name).joined(separator: ", "))"
        },
        meaning: "The [receivers](notifications.md) that get the incidents.", default: "none")

    static let externalURL = ConfigurationKey(
        "external_url",
        .text(
            \.externalURL, expected: "auto, off, or the URL of the live page, such as 'https://ops.example.org/phi/'",
            parse: { text in
                guard let url = ExternalURL(text) else { throw Unexpected() }
                return url
            }, notation: \.description),
        reload: .applied(\.externalURL) { new, _ in "external_url is now \(new)" },
        meaning:
            "The URL under which people reach the live page. Messages link to their incidents there. `auto`: the address of `http`, unless it works only on this machine. `off`: no links."
    )
}

extension Receiver {
    /// For a printed configuration.
    fileprivate var withoutSecrets: [(key: String, value: String)] {
        let others = kind.options.compactMap { option in option.printed(self).map { (key: option.key, value: $0) } }
        return [(kind.name, "(hidden)")] + others
    }
}
