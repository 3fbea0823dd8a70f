import HeartbeatProtocol
import PhiAccrual
import Roles

/// A URL that takes pings, in Phi's own form or in that of another service. `docs/reference/pings.md` describes them.
struct PingURL: Sendable {
    enum Dialect: String, CaseIterable, Sendable {
        case native = "/beat/"
        case healthchecks = "/ping/"
        case kuma = "/api/push/"

        init?(of target: String?) {
            guard let dialect = Self.allCases.first(where: { target?.utf8.starts(with: $0.rawValue.utf8) == true })
            else { return nil }
            self = dialect
        }
    }
    /// What a request asks for.
    struct Request: Hashable, Sendable {
        /// Nil for what is accepted, and no sign of life.
        var ping: Ping?
        /// Whether the client wants to know that its node is new.
        var asksToCreate = false
    }
    private enum Suffix: Equatable {
        case success, leave, ignored
        case failure(status: UInt8?)
    }

    let dialect: Dialect
    private let segments: [Substring]
    /// With its question mark.
    private let query: String

    /// How many bytes are kept of the beginning of a body, and how many of its end. The beginning has Alertmanager's status, and the
    /// end has the error of a failed run.
    static let keptBytes = 1024

    /// Nil for all other paths.
    init?(_ target: String?) {
        guard let target, let dialect = Dialect(of: target) else { return nil }
        var path = Substring(target.utf8.dropFirst(dialect.rawValue.utf8.count).prefix { $0 != UInt8(ascii: "?") })
        var query = String(target[path.endIndex...])
        // Clients append their suffix, and perhaps another query, to a whole URL: `?every=1d/fail?create=1`.
        for name in dialect == .kuma ? ["every"] : ["every", "create", "rid"] {
            guard let start = query.firstRange(of: "?\(name)=") ?? query.firstRange(of: "&\(name)=") else { continue }
            let value = query[start.upperBound...].prefix { $0 != "&" }
            let suffix = value.prefix { $0 != "?" }.drop { $0 != "/" }
            path += suffix
            query.replaceSubrange(
                value.startIndex..<value.endIndex, with: value.replacing("?", with: "&").replacing(suffix, with: ""))
        }
        (self.dialect, segments, self.query) = (
            dialect, path.split(separator: "/", omittingEmptySubsequences: false).dropLast(path.hasSuffix("/") ? 1 : 0),
            query
        )
    }

    /// Nil in the native form.
    var secret: String? { dialect == .native ? nil : String(segments.first ?? "") }

    /// - Parameters:
    ///   - target: What `secret` stands for.
    ///   - agent: The header `User-Agent`.
    func request(for target: PingTarget?, body: [UInt8], agent: String?) throws -> Request {
        var rest = segments.dropFirst(secret == nil ? 0 : 1)
        let node = try node(in: &rest, for: target)
        // The other services ignore what they do not know.
        let known: Set<Substring> =
            dialect == .kuma ? ["every", "label", "ping"] : ["every", "label", "rid", "create"]
        var parameters = try Parameters(of: query) {
            dialect == .native || known.contains($0) && query.contains($0 + "=")
        }
        let interval = try Self.interval(parameters.text("every"))
        let labels = try labels(parameters.all("label").filter { dialect == .native || $0.contains("=") })
        var (suffix, text) = (try suffix(rest), String(decoding: body, as: UTF8.self))
        if dialect == .kuma {
            (suffix, text) = try push(&parameters)
        } else if let run = try parameters.text("rid"), run.wholeMatch(of: Self.uuid) == nil {
            throw ControlError(.malformed, "invalid uuid format")
        }
        if suffix == .success, agent?.hasPrefix("Alertmanager/") == true, Self.isResolved(text) {
            (suffix, text) = (.failure(status: nil), "the alert has ended in Alertmanager")
        }
        var request = Request(asksToCreate: try parameters.text("create") == "1")
        if dialect == .native { try parameters.finish() }
        let announcement = try NodeAnnouncement(identity: node, labels: labels)
        switch suffix {
        case .ignored: break
        case .success, .leave:
            request.ping = Ping(suffix == .leave ? .leaving : .alive, of: announcement, interval: interval)
        case .failure(let status):
            let reason = FailureReason.summary(status.map { "exit status \($0)" }, output: text) ?? "no reason given"
            request.ping = Ping(.failed, of: announcement, interval: interval, reason: reason)
        }
        return request
    }

    // A literal is compiled each time it is evaluated. Threads can share one that has no closures.
    private nonisolated(unsafe) static let uuid = /[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}/

    private func node(in rest: inout ArraySlice<Substring>, for target: PingTarget?) throws -> NodeIdentity {
        if let target, let name = target.node { return try NodeIdentity(group: target.group, name: name) }
        if let target {
            guard dialect == .healthchecks, let slug = rest.popFirst() else {
                throw ControlError(.unknownNode, "the secret stands for a group: write /ping/SECRET/NODE")
            }
            guard slug.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || "-_".contains($0)) }) else {
                throw ControlError(.malformed, "invalid url format")
            }
            return try NodeIdentity(group: target.group, name: String(slug))
        }
        guard let group = rest.popFirst(), let name = rest.popFirst() else {
            throw ControlError(.malformed, "the path needs a group and a node: write, for example, /beat/jobs/backup")
        }
        guard let group = Parameters.decoded(group, plus: "+"), let name = Parameters.decoded(name, plus: "+") else {
            throw ControlError(.malformed, "the name is not UTF-8, or has a % without two hexadecimal digits")
        }
        return try NodeIdentity(group: group, name: name)
    }

    private func suffix(_ rest: ArraySlice<Substring>) throws(ControlError) -> Suffix {
        let text = rest.joined(separator: "/")
        switch text {
        case "": return .success
        case _ where dialect == .kuma: throw ControlError(.unknownNode, "the path has more than a token")
        case "fail": return .failure(status: nil)
        case "start", "log": return .ignored
        case "leave": return .leave
        default:
            if text.allSatisfy(\.isNumber), let status = UInt8(text) {
                return status == 0 ? .success : .failure(status: status)
            }
            throw ControlError(
                .malformed,
                dialect == .healthchecks
                    ? "invalid url format"
                    : "invalid suffix \"/\(text.escapingControls)\": after /beat/GROUP/NODE, write nothing, /0 to /255, /fail, /start, /log, or /leave"
            )
        }
    }

    private static func interval(_ text: String?) throws(ControlError) -> Int64 {
        guard let text else { return 0 }
        guard let time = try? Duration(parsing: text), time >= .milliseconds(1),
            Float(time.nanoseconds.seconds) <= HeartbeatFrame.longestInterval
        else {
            throw ControlError(
                .malformed,
                "invalid every \"\(text.escapingControls)\": write a duration with its unit, from 1ms to 366d, such as 5m or 1d"
            )
        }
        return time.nanoseconds
    }

    private func labels(_ texts: [String]) throws(ControlError) -> [String: String] {
        // A failure must not pass for a success with a longer label.
        let last = query.split(separator: "&").last?.trimmingPrefix("?").prefix { $0 != "?" } ?? ""
        if last.hasPrefix("label="), let slash = last.lastIndex(of: "/"), last.last != "/",
            (try? suffix([last[slash...].dropFirst()])) != nil
        {
            throw ControlError(
                .malformed, "the last label ends like a suffix: put every=… last, or write its slash as %2F")
        }
        var labels: [String: String] = [:]
        for text in texts {
            let label = try LabelPattern(text)
            guard let value = label.value else {
                throw ControlError(
                    .malformed,
                    "the label \"\(text.escapingControls)\" has no value: write, for example, label=team=storage")
            }
            labels[label.name] = value
        }
        return labels
    }

    /// As in Uptime Kuma, any status but `up` is a failure.
    private func push(_ parameters: inout Parameters) throws(ControlError) -> (Suffix, message: String) {
        if let time = try parameters.text("ping").flatMap(Double.init), time < 0 || time > 1e11 {
            throw ControlError(.malformed, "invalid ping: expected 0 to 100000000000 ms")
        }
        let isUp = freeTexts("status").allSatisfy(["", "up"].contains)
        return (isUp ? .success : .failure(status: nil), freeTexts("msg").joined(separator: " "))
    }

    /// The values of a parameter that is free text. No text may cost the ping.
    private func freeTexts(_ name: String) -> [String] {
        query.dropFirst().split(separator: "&").filter { $0.hasPrefix(name + "=") }.map {
            Parameters.decodedFreely($0.dropFirst(name.count + 1))
        }
    }

    /// Whether a webhook of Alertmanager reports the end of its alerts. Their common status comes before that of each.
    private static func isResolved(_ body: String) -> Bool {
        body.firstRange(of: #""status":""#).map { body[$0.upperBound...].hasPrefix("resolved") } ?? false
    }
}
