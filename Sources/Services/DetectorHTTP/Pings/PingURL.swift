import PhiAccrual
import PhiEvents
import PhiPlainText
import PhiRoles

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
        /// What is wrong with its parameters; nil if nothing is. The ping counts without those.
        var problem: String?
    }
    private enum Suffix: Equatable {
        case success, start, leave, ignored
        case failure(status: UInt8?)

        init?(_ text: some StringProtocol) {
            switch text {
            case "": self = .success
            case "fail": self = .failure(status: nil)
            case "start": self = .start
            case "log": self = .ignored
            case "leave": self = .leave
            default:
                guard text.allSatisfy(\.isNumber), let status = UInt8(text) else { return nil }
                self = status == 0 ? .success : .failure(status: status)
            }
        }
    }

    let dialect: Dialect
    private let segments: [Substring]
    /// With its question mark.
    private let query: String

    /// How many bytes are kept of the beginning of a body, and how many of its end. The beginning has Alertmanager's status, and the
    /// end has the error of a failed run.
    static let keptBytes = 1024

    private static let namesWithoutSlash = ["every", "grace", "max_duration", "create", "rid"]

    /// Nil for all other paths.
    init?(_ target: String?) {
        guard let target, let dialect = Dialect(of: target) else { return nil }
        var path = Substring(target.utf8.dropFirst(dialect.rawValue.utf8.count).prefix { $0 != UInt8(ascii: "?") })
        var query = String(target[path.endIndex...])
        // A question mark after a space is a field of a schedule, and begins no further query.
        query = query.replacing("+?", with: "+%3F").replacing("%20?", with: "%20%3F")
        var names = PingQuery.names(in: dialect)
        // A misspelled parameter must not hide the exit status that follows it.
        let lastName = String(query.dropFirst().split(separator: "&").last?.prefix { $0 != "=" } ?? "")
        let hasOwnSuffix = path.split(separator: "/").count > 2
        if dialect == .native, !hasOwnSuffix, !(names + ["label"]).contains(lastName) { names.append(lastName) }
        // Clients append their suffix, and perhaps another query, to a whole URL: `?every=1d/fail?create=1`.
        for name in names {
            guard let start = query.firstRange(of: "?\(name)=") ?? query.firstRange(of: "&\(name)=") else { continue }
            let value = query[start.upperBound...].prefix { $0 != "&" }
            let own = value.prefix { $0 != "?" }
            var suffix = own.drop { $0 != "/" }
            if !Self.namesWithoutSlash.contains(name) {
                // The others may have slashes of their own. At the end of the URL, `*/3` is an exit status: a failure must not pass for a step.
                suffix = own[(own.lastIndex(of: "/") ?? own.endIndex)...]
                let endsURL = own.endIndex == query.endIndex || own != value
                if !endsURL || dialect == .native && hasOwnSuffix || Suffix(suffix.dropFirst()) == nil { suffix = "" }
            }
            path += suffix
            let further = value[own.endIndex...].replacing("?", with: "&")
            query.replaceSubrange(value.startIndex..<value.endIndex, with: String(own.dropLast(suffix.count) + further))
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
        var parameters = PingQuery(query, in: dialect)
        if rest.isEmpty { try refuseHiddenSuffix() }
        var (suffix, text) = (
            try suffix(rest), String(fileBytes: body, keepingLineEnds: true)
        )
        if dialect == .kuma { (suffix, text) = try push() }
        if suffix == .success, agent?.hasPrefix("Alertmanager/") == true {
            (suffix, text) =
                Self.isResolved(text) ? (.failure(status: nil), "the alert has ended in Alertmanager") : (.success, "")
        }
        let announcement = try parameters.announcement(of: node)
        let interval = parameters.interval
        var request = Request(asksToCreate: parameters.asksToCreate, problem: parameters.problems.first)
        switch suffix {
        case .ignored: break
        case .success: request.ping = Ping(.alive, of: announcement, interval: interval, output: text)
        case .start: request.ping = Ping(.started, of: announcement, interval: interval)
        case .leave: request.ping = Ping(.leaving, of: announcement, interval: interval)
        case .failure(let status):
            let reason = FailureReason.summary(status.map { "exit status \($0)" }, output: text) ?? "no reason given"
            request.ping = Ping(.failed, of: announcement, interval: interval, reason: reason, output: text)
        }
        request.ping?.options = parameters.options
        return request
    }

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
        return try NodeIdentity(takenFrom: &rest, example: "/beat/jobs/backup")
    }

    private func suffix(_ rest: ArraySlice<Substring>) throws(ControlError) -> Suffix {
        let text = rest.joined(separator: "/")
        guard dialect != .kuma || text.isEmpty else {
            throw ControlError(.unknownNode, "the path has more than a token")
        }
        if let suffix = Suffix(text) { return suffix }
        throw ControlError(
            .malformed,
            dialect == .healthchecks
                ? "invalid url format"
                : "invalid suffix \"/\(text.escapingControls)\": after /beat/GROUP/NODE, write nothing, /0 to /255, /fail, /start, /log, or /leave"
        )
    }

    /// A failure must not pass for a success with a longer label, or with a parameter that has no value.
    private func refuseHiddenSuffix() throws(ControlError) {
        let last = query.split(separator: "&").last?.trimmingPrefix("?").prefix { $0 != "?" } ?? ""
        if dialect == .native, last.contains("/"), !last.contains("=") {
            throw ControlError(.malformed, "the last parameter has no value, and may hide a suffix: write name=value")
        }
        if last.hasPrefix("label="), let slash = last.lastIndex(of: "/"), last.last != "/",
            (try? suffix([last[slash...].dropFirst()])) != nil
        {
            throw ControlError(
                .malformed, "the last label ends like a suffix: put every=… last, or write its slash as %2F")
        }
    }

    /// As in Uptime Kuma, any status but `up` is a failure.
    private func push() throws(ControlError) -> (Suffix, message: String) {
        if let time = freeTexts("ping").first.flatMap(Double.init), time < 0 || time > 1e11 {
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
