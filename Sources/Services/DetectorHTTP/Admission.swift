import HTTPTypes
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import PhiRoles
import Synchronization

/// Decides who may make a request: by its bearer token (RFC 6750), by its user on this machine, and by the site that made a browser send it. No token reaches a log.
struct Admission: Sendable {
    enum Need: Sendable {
        /// Health checks, under any name of the host.
        case nothing
        /// Scripts and styles, which contain no data. A browser loads them without a token, and without the page's header.
        case file
        case page, someTopics, allTopics, read
        /// A token on every address. The service checks its right for the change.
        case token
    }
    private let access: AccessControl
    private let isLoopback: Bool

    /// The address of the server decides, and not that of a client: a proxy on this machine speaks for others.
    init(_ access: AccessControl, at address: HTTPAddress) { (self.access, isLoopback) = (access, address.isLoopback) }

    var hasTokens: Bool { access.rules.hasTokens }

    /// A token that is sent is checked, even where none is needed.
    /// - Parameter errand: What is a problem if a user of this machine is refused.
    /// - Returns: Its holder; nil without one.
    func admit(
        _ request: HTTPRequest, needing need: Need, from caller: Caller,
        for errand: () -> LocalUsers.Errand? = { nil }
    ) throws(Failure) -> AccessRules.Holder? {
        let address = caller.address
        func refusal(_ status: HTTPResponse.Status, by name: String? = nil, _ reason: String) -> Failure {
            access.audit.refuse(
                .token, by: name, at: address, "Refused an HTTP request from \(address ?? "localhost"): \(reason).")
            return Failure(status, .forbidden, reason)
        }
        if (request.path ?? "").split(whereSeparator: { $0 == "?" || $0 == "&" }).contains(where: Self.hasToken) {
            throw refusal(
                .badRequest,
                "a token must not be in a URL, which proxies log: send it in the header Authorization, and replace it")
        }
        if need == .nothing { return nil }
        // It came through a proxy, or from a page whose name was pointed at this machine (DNS rebinding). Both need a token.
        let hasOtherHost =
            request.authority.map { (HTTPAddress($0) ?? HTTPAddress($0 + ":80"))?.isLoopback != true } == true
        let isFromOutside = isLoopback && (hasOtherHost || needsTokenBehindProxy(request))
        let token = request.bearerToken
        if let token, need != .file, access.rules.isRevoked(token) {
            throw refusal(.unauthorized, "the token was revoked: make another one with 'phi invite --http'")
        }
        if isFromOutside, !hasTokens {
            let cause =
                hasOtherHost
                ? "the header Host names another machine: use localhost or 127.0.0.1, or"
                : "a proxy has forwarded the request:"
            throw refusal(.forbidden, "\(cause) \(adviceOnTokens)")
        }
        if Self.isFromOtherSite(request, needing: need) {
            throw refusal(.forbidden, "a page of another site sent the request: open the detector's own page")
        }
        if need == .file { return nil }
        let checksTokens = hasTokens || access.settings.roles != nil && !access.settings.areRolesOnlyForListen
        guard checksTokens, request.headerFields.contains(.authorization) else {
            if need == .token, !hasTokens {
                throw refusal(
                    .unauthorized,
                    "a change needs a token, and the detector has none: \(adviceOnTokens)"
                )
            }
            guard need == .token || isFromOutside || !isLoopback && !access.settings.isInsecure else {
                if let objection = objection(to: caller, for: errand) { throw refusal(.unauthorized, objection) }
                return nil
            }
            throw refusal(
                .unauthorized,
                "a token is required: make one with '\(commandForTokens)', and send the header 'Authorization: Bearer TOKEN'"
            )
        }
        guard let token, let holder = access.rules[token] else {
            let kind =
                token?.text.hasPrefix("phi1_") == true
                ? "this token is for 'phi join', and not for HTTP" : "unknown token"
            throw refusal(.unauthorized, "\(kind): \(adviceOnTokens)")
        }
        if let lapse = holder.lapse {
            let reason = holder.isInvited ? "the token has expired: make another one with 'phi invite --http'" : lapse
            throw refusal(.unauthorized, by: holder.name, reason)
        }
        let isAllowed =
            switch need {
            case .nothing, .file, .token: true
            case .someTopics: !holder.rights.topics.isEmpty
            case .allTopics: holder.rights.seesAllTopics
            case .page, .read: holder.rights.requests.contains(.read)
            }
        guard isAllowed else {
            let reason =
                holder.isInvited
                ? "the token may only send: make another one with 'phi invite --http --subscriber'"
                : "the token needs the right 'read' in the file 'tokens'"
            throw refusal(.forbidden, by: holder.name, reason)
        }
        return holder
    }

    /// The errand of a caller that asks for the metrics.
    func scrape(by caller: Caller) -> LocalUsers.Errand { .scrape(by: caller.identity(among: access.localUsers).user) }
    func noteScrape(by caller: Caller) { access.localUsers.noteAdmission(of: scrape(by: caller)) }

    /// Why a program on this machine needs a token; nil if it needs none.
    private func objection(to caller: Caller, for errand: () -> LocalUsers.Errand?) -> String? {
        guard access.checksLocalUsers else { return nil }
        let identity = caller.identity(among: access.localUsers)
        if identity.isTrusted { return nil }
        let errand = errand()
        let rights = if case .report(let node) = errand { node.group } else { "--subscriber" }
        let advice = access.settings.listen == nil ? adviceOnTokens : "make one with '\(commandForTokens) \(rights)'"
        let remedy = "\(advice), and send the header 'Authorization: Bearer TOKEN'"
        let objection = access.localUsers.demand("token", of: identity.user, remedy: remedy)
        if let errand { access.localUsers.noteRefusal(of: errand, because: objection, at: MonotonicClock.now) }
        return objection
    }

    /// Only a detector with `listen` has invitations.
    private var commandForTokens: String {
        access.settings.listen == nil ? "phi keygen --token NAME" : "phi invite --http"
    }

    private var adviceOnTokens: String {
        let advice = "make a token with '\(commandForTokens)'"
        return access.settings.listen == nil
            ? "\(advice), and add its line to \(access.settings.place(of: .tokens))" : advice
    }

    /// A proxy may pass on the client's `Host`, so that header alone does not show a local request.
    private func needsTokenBehindProxy(_ request: HTTPRequest) -> Bool {
        guard request.isForwarded, !access.settings.isInsecure else { return false }
        if access.key != nil || access.settings.roles != nil { return true }
        if !access.hasWarnedOfProxy.exchange(true, ordering: .relaxed) {
            let warning =
                "A proxy forwards HTTP requests. Whoever it lets through can read all states and send pings: \(adviceOnTokens)."
            access.audit.record(AccessNotice(.insecure, warning))
        }
        return false
    }

    /// Browsers say so in `Sec-Fetch-Site` (W3C, “Fetch Metadata Request Headers”), which is also right behind a proxy. Without TLS they
    /// send only `Origin`, which differs from `Host` behind a proxy. So the page adds a header. For another site, a browser would first ask
    /// whether it may send that header (Fetch Standard, “CORS-preflight fetch”), and that request is refused. Any site may link to the page.
    private static func isFromOtherSite(_ request: HTTPRequest, needing need: Need) -> Bool {
        let site = request[field: "Sec-Fetch-Site"]
        if site == "same-origin" { return false }
        if need != .file, request[field: "Phi-Page"] == nil, let origin = request.headerFields[.origin],
            !["http://", "https://"].contains(where: { origin == $0 + (request.authority ?? "") })
        {
            return true
        }
        return site != nil && site != "none" && !(need == .page && request[field: "Sec-Fetch-Dest"] == "document")
    }

    private static func hasToken(_ part: Substring) -> Bool {
        part.contains("=") && part.prefix { $0 != "=" }.lowercased().hasSuffix("token")
            || part.firstRange(of: BearerToken.prefix).map {
                part[$0.upperBound...].prefix(while: \.isHexDigit).count >= 64
            } == true
    }
}

extension HTTPRequest {
    fileprivate var bearerToken: BearerToken? {
        let words = headerFields[.authorization]?.split(separator: " ") ?? []
        return words.count == 2 && words[0].lowercased() == "bearer" ? BearerToken(String(words[1])) : nil
    }

    subscript(field name: String) -> String? { HTTPField.Name(name).flatMap { headerFields[$0] } }
}

extension HTTPRequest {
    /// Whether it has a header that proxies add.
    var isForwarded: Bool {
        headerFields.contains { field in
            let name = field.name.canonicalName
            return name.hasPrefix("x-forwarded-") || name == "forwarded" || name == "x-real-ip" || name == "via"
        }
    }
}
