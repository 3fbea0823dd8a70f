import Foundation
import Notifications
import PhiAccrual
import Platform

/// Reads the value of `notify`, with the files that it names.
///
/// A secret in the wrong place is still a secret, so its messages repeat no URL, command, or unknown key.
struct ReceiverReader {
    private(set) var problems: [ConfigurationProblem] = []
    private let secretsMayBeHidden: Bool

    private static let kinds = Receiver.Kind.allCases.map(\.rawValue)
    private static let example = "{ntfy: 'https://ntfy.sh/TOPIC'}"
    private static let pagerDutyURL = "https://events.pagerduty.com/v2/enqueue"
    private static let maxFileSize = 8192

    // A literal is compiled each time it is evaluated, and each group may have receivers.
    private nonisolated(unsafe) static let keyForm = /[A-Za-z_-]{1,16}/
    private nonisolated(unsafe) static let labelForm = /[A-Za-z_][A-Za-z0-9_]*/
    private nonisolated(unsafe) static let urlForm =
        /https?:\/\/(?:[^\/?#]*@)?(?:[^\/?#:\[\]@]+|\[[0-9A-Fa-f:.]+\])(?::([0-9]+))?(\/[^?#]*)?(?:\?[^#]*)?/

    private struct Mistake: Error {
        let sentence: String
        var isUnreadableFile = false
        init(_ sentence: String) { self.sentence = sentence }
    }

    init(secretsMayBeHidden: Bool) { self.secretsMayBeHidden = secretsMayBeHidden }

    mutating func receivers(in value: RawValue) -> [Receiver] {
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
        guard items.count <= Receiver.maxCount else {
            report(value.location, "notify has \(items.count) receivers: the maximum is \(Receiver.maxCount)")
            return []
        }
        var receivers: [Receiver] = []
        for item in items {
            guard var receiver = receiver(in: item) else { continue }
            let (base, taken) = (receiver.name, Set(receivers.map(\.name)))
            if taken.contains(base), base != receiver.kind.rawValue {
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

    private mutating func attempt(at location: SourceLocation, _ body: () throws -> Void) {
        do { try body() } catch let mistake as Mistake {
            if !(mistake.isUnreadableFile && secretsMayBeHidden) { report(location, mistake.sentence) }
        } catch { report(location, "\(error)") }
    }

    private mutating func receiver(in item: RawValue) -> Receiver? {
        guard case .mapping(let entries) = item.content else {
            report(item.location, "each receiver must be a mapping, such as \(Self.example)")
            return nil
        }
        let heads = entries.filter { Self.kinds.contains($0.key) }
        guard heads.count == 1, let head = heads.first, let kind = Receiver.Kind(rawValue: head.key) else {
            let guess = entries.compactMap { $0.key.nearest(in: Self.kinds) }.first.map { ": did you mean \"\($0)\"?" }
            report(
                heads.last?.location ?? item.location,
                heads.isEmpty
                    ? "a receiver needs one of the keys \(Self.kinds.joined(separator: ", "))\(guess ?? "")"
                    : "\(heads.map(\.key).joined(separator: " and ")) are in one receiver: begin each with its own '-'")
            return nil
        }
        var receiver = Receiver(kind, kind == .pagerduty ? Self.pagerDutyURL : "")
        for entry in entries {
            guard entry.key == head.key || kind.keys.contains(entry.key) else {
                let key = entry.key.wholeMatch(of: Self.keyForm) == nil ? "" : " \"\(entry.key)\""
                report(entry.location, "unknown key\(key) of \(kind): \(entry.key.suggestion(from: kind.keys))")
                continue
            }
            attempt(at: entry.value.isNothing ? entry.location : entry.value.location) {
                try Self.set(entry.key, of: &receiver, to: entry.value)
            }
        }
        return receiver
    }

    /// A key without a value is a mistake: a template that lacks a variable must not switch off a signature or a filter.
    private static func set(_ key: String, of receiver: inout Receiver, to value: RawValue) throws {
        switch key {
        case "labels": return receiver.labels = try labels(in: value, key)
        case "alert_labels": return receiver.alertLabels = try alertLabels(in: value)
        default: break
        }
        guard case .text(let text) = value.content, !text.allSatisfy(\.isWhitespace), !text.utf8.contains(0) else {
            throw Mistake("\(key) must be \(receiver.kind.expectation(of: key))")
        }
        switch key {
        case "name", "group":
            if let reason = NodeIdentity.invalidity(ofName: text) { throw Mistake("\(key) is invalid: \(reason)") }
            if key == "name" { receiver.name = text } else { receiver.group = text }
        case "every":
            let longest = receiver.kind == .alive ? Duration.seconds(86_400) : Receiver.alertLifetime / 4
            receiver.every = try duration(text, key, upTo: longest)
        case "timeout": receiver.timeout = try duration(text, key, upTo: .seconds(600))
        case "ca_file":
            _ = try contents(of: text, key, isWhole: false)
            receiver.caFile = text.expandingHome
        case "secret_file":
            let secret = try contents(of: text, key)
            receiver.secret = receiver.kind == .webhook ? try signingKey(secret) : try token(secret, key)
        case "exec": receiver.target = text
        case "pagerduty": receiver.secret = try token(try resolved(text, key), key)
        default: receiver.target = try url(try resolved(text, key), key, of: receiver.kind)
        }
    }

    // MARK: Values

    /// `file:PATH` stands for the contents of that file.
    private static func resolved(_ text: String, _ key: String) throws -> String {
        text.hasPrefix("file:") ? try contents(of: String(text.dropFirst(5)), key) : text
    }

    /// Without the white space around them.
    private static func contents(of path: String, _ key: String, isWhole: Bool = true) throws -> String {
        guard let text = readText(of: path.expandingHome, size: maxFileSize) else {
            var mistake = Mistake("cannot read the file of \(key): \(lastErrorText)")
            mistake.isUnreadableFile = true
            throw mistake
        }
        let trimmed = text.trimmedSetting
        guard !trimmed.isEmpty else { throw Mistake("the file of \(key) is empty") }
        // The text may be shorter than its bytes.
        guard !isWhole || max(text.utf8.count, FileStatus(of: path.expandingHome)?.size ?? 0) < maxFileSize else {
            throw Mistake("the file of \(key) is too large: it must be smaller than 8 KiB")
        }
        return trimmed
    }

    private static func url(_ text: String, _ key: String, of kind: Receiver.Kind) throws -> String {
        guard text.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }), let match = text.wholeMatch(of: urlForm),
            UInt16(match.1 ?? "1") ?? 0 > 0, kind != .ntfy || match.2?.contains(where: { $0 != "/" }) == true
        else { throw Mistake("\(key) must be \(kind.expectation(of: key))") }
        return kind == .ntfy && text.hasSuffix("/") ? String(text.dropLast()) : text
    }

    private static func token(_ text: String, _ key: String) throws -> [UInt8] {
        guard text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }), !text.contains("://") else {
            throw Mistake(
                key == "pagerduty"
                    ? "pagerduty must be \(Receiver.Kind.pagerduty.expectation(of: key)); another address goes into 'url'"
                    : "\(key) must hold a token: one word of ASCII")
        }
        return Array(text.utf8)
    }

    private static func signingKey(_ text: String) throws -> [UInt8] {
        let encoded = String(text.trimmingPrefix("whsec_"))
        let padded = encoded + String(repeating: "=", count: (4 - encoded.utf8.count % 4) % 4)
        guard let key = Data(base64Encoded: padded), key.count >= 24 else {
            throw Mistake(
                "secret_file must hold whsec_ and at least 24 bytes in Base64: make it with 'echo whsec_$(openssl rand -base64 32)'"
            )
        }
        return Array(key)
    }

    private static func duration(_ text: String, _ key: String, upTo longest: Duration) throws -> Duration {
        guard let duration = try? Duration(parsing: text) else {
            throw Mistake("\(key) must be a duration such as 30s")
        }
        guard duration >= .milliseconds(100), duration <= longest else {
            throw Mistake("\(key) must be from 100ms to \(longest.notation), found \(duration.notation)")
        }
        return duration
    }

    private static func labels(in value: RawValue, _ key: String) throws -> [String: String] {
        let mistake = Mistake("\(key) must be a mapping from names to values, such as {team: storage}")
        guard case .mapping(let entries) = value.content else { throw mistake }
        return try entries.reduce(into: [:]) { labels, entry in
            guard case .text(let text) = entry.value.content, !entry.key.isEmpty else { throw mistake }
            labels[entry.key] = text
        }
    }

    private static func alertLabels(in value: RawValue) throws -> [String: String] {
        let labels = try labels(in: value, "alert_labels")
        for name in labels.keys.sorted() {
            guard !Receiver.reservedAlertLabels.contains(name) else {
                throw Mistake("alert_labels cannot set \(name), which tells alerts apart")
            }
            guard name.wholeMatch(of: labelForm) != nil else {
                throw Mistake("Alertmanager refuses the label \"\(name.escapingControls)\": use letters, digits, and _")
            }
        }
        return labels
    }
}

extension Receiver.Kind {
    /// What a receiver of this kind may have beside the key of its kind.
    var keys: [String] {
        let own: [String] =
            switch self {
            case .alertmanager: ["secret_file", "ca_file", "every", "alert_labels"]
            case .webhook, .ntfy: ["secret_file", "ca_file"]
            case .slack: ["ca_file"]
            case .pagerduty: ["url", "ca_file"]
            case .exec: []
            case .alive: ["secret_file", "ca_file", "every"]
            }
        return ["name"] + (self == .alive ? [] : ["labels", "group"]) + own + ["timeout"]
    }

    fileprivate func expectation(of key: String) -> String {
        switch key {
        case "alertmanager": "a URL such as 'http://localhost:9093'"
        case "ntfy": "the URL of a topic, such as 'https://ntfy.sh/TOPIC'"
        case "pagerduty": "the routing key of an integration"
        case "exec": "a line for the shell"
        case rawValue, "url": "a URL that begins with http:// or https://, in quotes and without blanks"
        case "every", "timeout": "a duration such as 30s"
        case "secret_file", "ca_file": "the path of a file"
        default: "a name"
        }
    }
}
