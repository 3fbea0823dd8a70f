import Notifications
import PhiAccrual

extension ConfigurationKey {
    static let notify = ConfigurationKey(
        "notify",
        ValueCodec(
            parse: { builder, value, path in
                var reader = ReceiverReader(secretsMayBeHidden: builder.secretsMayBeHidden)
                let receivers = reader.receivers(in: value)
                builder.problems += reader.problems
                if reader.problems.isEmpty { builder.set(path, \.notify, receivers, at: value.location) }
            },
            print: { text, path in text.add(path, mappings: text.configuration.notify.map(\.withoutSecrets)) },
            isEqual: { $0.notify == $1.notify }),
        reload: .applied(\.notify) { new, _ in
            "notify now lists \(new.isEmpty ? "no receiver" : new.map(\.name).joined(separator: ", "))"
        },
        meaning: "The [receivers](notifications.md) that get the incidents.", default: "none")
}

extension ServiceConfiguration {
    package var notifyWarnings: [String] { state == nil ? notify.warningsWithoutState : [] }
}

extension Receiver {
    /// For a printed configuration.
    fileprivate var withoutSecrets: [(key: String, value: String)] {
        func text(_ labels: [String: String]) -> String? {
            labels.isEmpty ? nil : labels.map { "\($0)=\($1)" }.sorted().joined(separator: ",")
        }
        let values: [(String, String?)] = [
            (kind.rawValue, "(hidden)"), ("name", name), ("group", group), ("labels", text(labels)),
            ("alert_labels", text(alertLabels)), ("every", kind.keys.contains("every") ? every.notation : nil),
            ("timeout", timeout.notation), ("ca_file", caFile),
        ]
        return values.compactMap { key, value in value.map { (key, $0) } }
    }
}
