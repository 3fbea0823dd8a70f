import PhiAccrual
import PhiNotifications
import PhiPlainText
import PhiPlatform

/// Reads the value of `notify`, with the files that it names. Each kind of receiver lists its own options.
///
/// A secret in the wrong place is still a secret, so its messages repeat no URL, command, or unknown key.
struct ReceiverReader {
    private typealias Invalid = ReceiverOption.Invalid
    private struct UnreadableFile: Error { let sentence: String }

    private(set) var problems: [ConfigurationProblem] = []
    private let secretsMayBeHidden: Bool

    private static let kinds = Receiver.Kind.allCases.map(\.name)
    private static let example = "{ntfy: 'https://ntfy.sh/TOPIC'}"
    private static let maxFileSize = 8192
    // A literal is compiled each time it is evaluated, and each group may have receivers.
    private nonisolated(unsafe) static let keyForm = /[A-Za-z_-]{1,16}/

    init(secretsMayBeHidden: Bool) { self.secretsMayBeHidden = secretsMayBeHidden }

    mutating func receivers(in value: RawValue, after earlier: [Receiver]) -> [Receiver] {
        let items: [RawValue]
        switch value.content {
        case .list(let list): items = list
        case .mapping: items = [value]
        case .nothing: items = []
        case .text(let text) where text.asSwitch == false: items = []
        case .text:
            report(value.location, "notify must be a list of receivers, such as [\(Self.example)]")
            return []
        }
        guard earlier.count + items.count <= Receiver.maxCount else {
            report(
                value.location,
                "notify has \(earlier.count + items.count) receivers: the maximum is \(Receiver.maxCount)")
            return []
        }
        var receivers = earlier
        for item in items {
            guard var receiver = receiver(in: item) else { continue }
            let (base, taken) = (receiver.name, Set(receivers.map(\.name)))
            if taken.contains(base), base != receiver.kind.name {
                report(item.location, "two receivers are called \(base): give each its own name")
            }
            for number in 2...taken.count + 2 where taken.contains(receiver.name) {
                receiver.name = "\(base)-\(number)"
            }
            receivers.append(receiver)
        }
        return receivers
    }

    private mutating func report(_ location: SourceLocation, _ sentence: String) {
        problems.append(ConfigurationProblem(location, sentence))
    }

    private mutating func receiver(in item: RawValue) -> Receiver? {
        guard case .mapping(let entries) = item.content else {
            report(item.location, "each receiver must be a mapping, such as \(Self.example)")
            return nil
        }
        let heads = entries.filter { Self.kinds.contains($0.key) }
        guard heads.count == 1, let kind = Receiver.Kind.allCases.first(where: { $0.name == heads[0].key }) else {
            let guess = entries.compactMap { $0.key.nearest(in: Self.kinds) }.first.map { ": did you mean \"\($0)\"?" }
            report(
                heads.last?.location ?? item.location,
                heads.isEmpty
                    ? "a receiver needs one of the keys \(Self.kinds.joined(separator: ", "))\(guess ?? "")"
                    : "\(heads.map(\.key).joined(separator: " and ")) are in one receiver: begin each with its own '-'")
            return nil
        }
        var receiver = Receiver(kind, "")
        let options = kind.options
        var isWhole = true
        for entry in entries {
            guard let option = options.first(where: { $0.key == entry.key }) else {
                let key = entry.key.wholeMatch(of: Self.keyForm) == nil ? "" : " \"\(entry.key)\""
                let suggestion = entry.key.suggestion(from: options.dropFirst().map(\.key))
                report(entry.location, "unknown key\(key) of \(kind): \(suggestion)")
                isWhole = false
                continue
            }
            let location = entry.value.isNothing ? entry.location : entry.value.location
            if !set(option, of: &receiver, to: entry.value, at: location) { isWhole = false }
        }
        do { if isWhole { try receiver.complete() } } catch {
            report(item.location, error.sentence ?? "\(kind) is invalid")
        }
        return receiver
    }

    /// - Returns: Whether it was set.
    private mutating func set(
        _ option: ReceiverOption, of receiver: inout Receiver, to value: RawValue, at location: SourceLocation
    )
        -> Bool
    {
        do {
            try Self.apply(option, to: &receiver, value)
            return true
        } catch let file as UnreadableFile {
            if !secretsMayBeHidden { report(location, file.sentence) }
        } catch {
            report(location, (error as? Invalid)?.sentence ?? "\(option.key) must be \(option.expectation)")
        }
        return false
    }

    private static func apply(_ option: ReceiverOption, to receiver: inout Receiver, _ value: RawValue) throws {
        func file(_ written: some StringProtocol) -> String { value.location.input(String(written).expandingHome) }
        switch option.form {
        case .text(let set): try set(&receiver, try text(in: value))
        case .secret(let set):
            let written = try text(in: value)
            try set(
                &receiver,
                written.hasPrefix("file:") ? try contents(of: file(written.dropFirst(5)), option.key) : written)
        case .secretFile(let set): try set(&receiver, try contents(of: file(try text(in: value)), option.key))
        case .path(let set):
            let path = file(try text(in: value))
            _ = try contents(of: path, option.key, isWhole: false)
            try set(&receiver, path)
        case .list(let set): try set(&receiver, try (value.items ?? [value]).map(text))
        case .mapping(let set): try set(&receiver, try mapping(in: value))
        }
    }

    /// A key without a value is a mistake: a template that lacks a variable must not switch off a signature or a filter.
    private static func text(in value: RawValue) throws -> String {
        guard case .text(let text) = value.content, !text.allSatisfy(\.isWhitespace), !text.utf8.contains(0) else {
            throw Invalid()
        }
        return text
    }

    private static func mapping(in value: RawValue) throws -> [String: String] {
        guard case .mapping(let entries) = value.content else { throw Invalid() }
        return try entries.reduce(into: [:]) { labels, entry in
            guard case .text(let text) = entry.value.content, !entry.key.isEmpty else { throw Invalid() }
            labels[entry.key] = text
        }
    }

    /// Without the white space around them.
    private static func contents(of path: String, _ key: String, isWhole: Bool = true) throws -> String {
        guard let text = readText(of: path, size: maxFileSize) else {
            let isForbidden = errno == EACCES
            let sentence = "cannot read the file of \(key): \(lastErrorText)"
            // The name of a file that exists is no misplaced secret, and systemd has not hidden that file.
            if isForbidden, FileStatus(of: path) != nil {
                throw Invalid("\(sentence); \(adviceOnReading(secretIn: path.escapingControls))")
            }
            throw UnreadableFile(sentence: sentence)
        }
        let trimmed = text.trimmedSetting
        guard !trimmed.isEmpty else { throw Invalid("the file of \(key) is empty") }
        // The text may be shorter than its bytes.
        guard !isWhole || max(text.utf8.count, FileStatus(of: path)?.size ?? 0) < maxFileSize else {
            throw Invalid("the file of \(key) is too large: it must be smaller than 8 KiB")
        }
        guard !isWhole || !trimmed.isGarbled else {
            throw Invalid("the file of \(key) is not UTF-8: \(TextEncoding.remedy)")
        }
        return trimmed
    }
}
