import PhiAccrual
import PhiHeartbeatFormat

extension ProbeTarget {
    /// Reads a target such as `http://10.0.0.5:8080/healthz` or `tcp://db-1:5432`. Its name is the host and port.
    /// Its probe judges a site as a visitor does: it waits as long, follows redirects, and verifies certificates.
    /// - Throws: `InvalidTarget`, or `InvalidName` if the group is no valid name.
    package init(url: String, group: String) throws {
        guard let colon = url.firstRange(of: "://") else { throw InvalidTarget(url: url, reason: "it has no scheme") }
        let scheme = url[..<colon.lowerBound].lowercased()[...]
        let standardPorts: [Substring: UInt16?] = ["http": 80, "https": 443, "tcp": nil, "grpc": nil]
        guard let standardPort = standardPorts[scheme] else {
            throw InvalidTarget(url: url, reason: "the scheme is not http, https, tcp, or grpc")
        }
        let rest = url[colon.upperBound...]
        let authority = rest.prefix { $0 != "/" && $0 != "?" }
        let path = rest[authority.endIndex...]
        let login = authority.lastIndex(of: "@").map { authority[..<$0] }
        let place = login.map { authority[$0.endIndex...].dropFirst() } ?? authority
        // An IPv6 address is in brackets.
        let hostEnd =
            place.hasPrefix("[") ? place.lastIndex(of: "]").map(place.index(after:)) : place.lastIndex(of: ":")
        let host = place[..<(hostEnd ?? place.endIndex)].filter { $0 != "[" && $0 != "]" }
        let portText = hostEnd.map { place[$0...].dropFirst() } ?? ""
        // A password with a raw '/' or '?' ends the authority early, and parts of it would become the name.
        if path.contains("@"), login != nil || hostEnd != nil && UInt16(portText) == nil {
            throw InvalidTarget(
                url: url, reason: "its password or path needs %2F for '/', %3F for '?', and %40 for '@'")
        }
        guard let port = portText.isEmpty ? standardPort : UInt16(portText), port > 0 else {
            throw InvalidTarget(url: url, reason: "it has no port from 1 to 65535")
        }
        guard !host.isEmpty else { throw InvalidTarget(url: url, reason: "it has no host") }
        guard host.mayBeHost else {
            throw InvalidTarget(url: url, reason: "its host is no name or address")
        }
        guard login == nil || scheme.hasPrefix("http") else {
            throw InvalidTarget(url: url, reason: "\(scheme) has no user or password")
        }
        guard scheme != "tcp" || path.isEmpty else { throw InvalidTarget(url: url, reason: "tcp has no path") }
        self.init(
            identity: try NodeIdentity(group: group, name: host.inURL.prefix(bytes: 63 - "\(port)".count) + ":\(port)"),
            host: host, probe: Probe(Probe.Check(scheme: scheme, login: login, port: port, path: path)))
        probe.isOfURL = true
        probe.timeout = Probe.timeoutOfURL
    }

    /// What a check asks, for people. It leaves out what may be secret: user, password, long segments of a path, query, headers, and arguments.
    package func description(of check: Probe.Check) -> String {
        let place = "\((host(of: check) ?? host).hidingPassword.inURL):\(check.port ?? 0)"
        let text =
            switch check {
            case .http(let check): check.url(at: (check.host ?? host).hidingPassword, path: check.shownPath)
            case .tcp: "tcp://\(place)"
            case .grpc(let check): "grpc://\(place)\(check.service.isEmpty ? "" : "/")\(check.service)"
            case .exec(let arguments): "exec \(Self.program(in: arguments).hidingPasswordOfProgram)"
            }
        return text.escapingControls
    }

    /// Without variables that `env` sets, and without the rest of a whole command line that stands in its place.
    private static func program(in arguments: [String]) -> String {
        String((arguments.first { $0 != "env" && !$0.contains("=") } ?? "env").prefix { !$0.isWhitespace })
    }
}

extension Probe.Check {
    fileprivate init(scheme: Substring, login: Substring?, port: UInt16, path: Substring) {
        switch scheme {
        case "tcp": self = .tcp(TCPCheck(port: port))
        case "grpc":
            var call = GRPCCheck(port: port)
            call.service = path.prefix { $0 != "?" }.dropFirst().percentDecoded
            self = .grpc(call)
        default:
            var request = HTTPCheck(port: port)
            (request.isSecure, request.path) = (scheme == "https", path.hasPrefix("/") ? String(path) : "/" + path)
            request.redirects = .asVisitor
            // Also for HTTP, because a redirect may lead to HTTPS.
            request.verifies = true
            request.credentials = login.map { login in
                let user = login.prefix { $0 != ":" }
                return .init(user: user.percentDecoded, password: login[user.endIndex...].dropFirst().percentDecoded)
            }
            self = .http(request)
        }
    }
}

extension HTTPCheck {
    /// The headers as libcurl takes them. As in kubelet, an empty value removes `Accept` or `User-Agent`, and leaves `Host` as it is.
    package var headerLines: [String] {
        headers.compactMap { header in
            guard header.value.isEmpty else { return "\(header.name): \(header.value)" }
            switch header.name.lowercased() {
            case "host": return nil
            case "accept", "user-agent": return "\(header.name):"
            default: return "\(header.name);"
            }
        }
    }

    /// Without the credentials. As in kubelet, the path is percent-encoded where it is not yet.
    package func url(at host: String) -> String { url(at: host, path: path) }

    /// The path without what may be a secret.
    var shownPath: String { path.prefix { $0 != "?" }.hidingLongSegments }

    fileprivate func url(at host: String, path: String) -> String {
        "\(isSecure ? "https" : "http")://\(host.inURL):\(port)\(path.hasPrefix("/") ? "" : "/")"
            + path.percentEncoded(keeping: "!#$%&'()*+,-./:;=?@[]_~")
    }
}

extension String {
    /// A host as URLs write it: an IPv6 address is in brackets.
    package var inURL: String { contains(":") ? "[\(self)]" : self }

    /// False for what people write by mistake where a name or an address belongs: a URL, a login, or a host with its port.
    package var mayBeHost: Bool {
        !isEmpty && !contains { "@/#?".contains($0) || $0.isWhitespace } && count { $0 == ":" } != 1
    }

    /// A URL, however malformed, with `***` for all that may be a user and password, for long segments of its path, and for its query.
    package var hidingPassword: String {
        let text = hidingLogin
        let place = text.firstRange(of: "://")?.upperBound ?? text.startIndex
        let path = text[place...].drop { $0 != "/" && $0 != "?" }.prefix { $0 != "?" }
        return "\(text[..<path.startIndex])\(path.hidingLongSegments)\(text[path.endIndex...])"
    }

    /// The path of a program is no secret, unless a URL stands in its place.
    fileprivate var hidingPasswordOfProgram: String { contains("://") ? hidingPassword : hidingLogin }

    private var hidingLogin: String {
        let scheme = prefix { $0.isASCII && $0.isLetter }
        let start = self[scheme.endIndex...].hasPrefix("://") ? scheme + "://" : ""
        var rest = dropFirst(start.count)
        if let at = rest.utf8.lastIndex(of: UInt8(ascii: "@")) {
            // The '@' may belong to a secret in the query.
            rest = rest[..<at].contains("?") ? "***" : "***" + rest[at...]
        }
        if let query = rest.firstIndex(of: "?") { rest = rest[...query] + "***" }
        return "\(start)\(rest)"
    }
}

extension Substring {
    /// The shortest segment of a path that Phi takes for a token. `health` and `readiness` are shorter.
    private static let minSecretLength = 16

    /// A path with `***` for each segment that may be a token, as in `/botTOKEN/getMe`.
    fileprivate var hidingLongSegments: String {
        split(separator: "/", omittingEmptySubsequences: false)
            .map { $0.count >= Self.minSecretLength ? "***" : $0 }.joined(separator: "/")
    }

    /// A '%' without two hexadecimal digits stands for itself.
    var percentDecoded: String { String(decoding: PercentDecoded(Array(utf8)).bytes, as: UTF8.self) }
}

/// A text names nothing that can be probed.
package struct InvalidTarget: Error, Hashable, Sendable, CustomStringConvertible {
    /// Without its password.
    package let url: String
    package let reason: String

    init(url: String, reason: String) { (self.url, self.reason) = (url.hidingPassword, reason) }

    package var description: String {
        "cannot probe \"\(url.escapingControls)\": \(reason); write http://HOST:PORT/PATH, https://HOST:PORT/PATH, "
            + "tcp://HOST:PORT, or grpc://HOST:PORT/SERVICE"
    }
}
