import PhiNotifications

/// A value of `--notify`. Its receivers are added to those that are configured already.
package enum NotifyArgument: Sendable {
    /// Such as `slack=URL`, or a mapping in YAML.
    case receiver(String)
    case file(name: String, contents: [UInt8])

    /// Whether the text is meant as a receiver, even if it is a wrong one. An error must not repeat it as the name of a file.
    package static func isReceiver(_ text: String) -> Bool {
        let kind = text.prefix { $0 != "=" }
        return text.hasPrefix("{") || text.contains("://") || text.contains("=") && kind.allSatisfy(\.isLetter)
    }
}

extension ConfigurationBuilder {
    mutating func parse(_ argument: NotifyArgument) {
        earlierReceivers = configuration.notify
        defer { earlierReceivers = [] }
        switch argument {
        case .file(let name, let contents):
            let document = try? RawValue(file: contents, named: name)
            // An error about such a file would quote its secret.
            if case .text? = document?.content {
                return report(
                    .line(1, of: name),
                    "the file is no configuration: if it has a receiver's URL, write KIND=file:\(name)")
            }
            parse(contents, named: name)
            guard problems.isEmpty, configuration.notify.count == earlierReceivers.count else { return }
            report(
                .line(1, of: name),
                "the file has no receiver: add, for example, notify: [{alertmanager: 'http://localhost:9093'}]")
        case .receiver(let text):
            do {
                let value = try Self.mapping(text, at: .option("--notify"))
                ConfigurationKey.notify.codec.parse(&self, value, ConfigurationKey.notify.path)
            } catch { problems.append(error.problem) }
        }
    }

    private static func mapping(_ text: String, at location: SourceLocation) throws(UnreadableYAML) -> RawValue {
        let form =
            "write a receiver as KIND=VALUE, such as slack=URL, ntfy=URL, or webhook=URL, or as '{slack: URL, repeat: 4h}'"
        if text.hasPrefix("{") {
            do { return try RawValue(yaml: text) { _ in location } } catch {
                throw UnreadableYAML(location, "\(error.problem.sentence); \(form)")
            }
        }
        let kind = text.prefix { $0.isLetter }
        guard text.dropFirst(kind.count).hasPrefix("=") else { throw UnreadableYAML(location, form) }
        let value = RawValue(content: .text(String(text.dropFirst(kind.count + 1))), location: location)
        return RawValue(
            content: .mapping([.init(key: String(kind), location: location, value: value)]), location: location)
    }
}
