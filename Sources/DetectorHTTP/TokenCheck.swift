import HTTPTypes
import HeartbeatProtocol
import PhiConfiguration
import ReceivingService
import Roles

/// Decides which requests need a bearer token (RFC 6750), and checks it. No token reaches a log.
struct TokenCheck: Sendable {
    private let access: AccessControl
    private let isRequired: Bool

    /// The address of the server decides, and not that of a client: a proxy on this machine speaks for others.
    init(_ access: AccessControl, at address: HTTPAddress) {
        (self.access, isRequired) = (access, !address.isLoopback && !access.settings.isInsecure)
    }

    /// Why a request is refused; nil if it is not. A token that is sent is checked, even where none is needed.
    func refusal(of request: HTTPRequest, from address: String?) -> (status: HTTPResponse.Status, reason: String)? {
        func refuse(_ status: HTTPResponse.Status, by name: String? = nil, _ reason: String) -> (
            HTTPResponse.Status, String
        ) {
            access.audit.refuse(
                .token, by: name, at: address, "Refused an HTTP request from \(address ?? "localhost"): \(reason).")
            return (status, reason)
        }
        let parts = (request.path ?? "").split { $0 == "?" || $0 == "&" }
        if parts.contains(where: Self.hasToken) {
            return refuse(
                .badRequest,
                "a token must not be in a URL, which proxies log: send it in the header Authorization, and replace it")
        }
        if parts.first == "/livez" || parts.first == "/readyz" { return nil }
        guard access.settings.roles != nil, let header = request.headerFields[.authorization] else {
            return isRequired
                ? refuse(.unauthorized, "a token is required: send the header 'Authorization: Bearer TOKEN'") : nil
        }
        let words = header.split(separator: " ")
        guard words.count == 2, words[0].lowercased() == "bearer",
            let holder = access.rules[BearerToken(String(words[1]))]
        else { return refuse(.unauthorized, "unknown token: add its line to the file 'tokens'") }
        if let lapse = holder.lapse { return refuse(.unauthorized, by: holder.name, lapse) }
        // Metrics say no more than all events do.
        let isAllowed = parts.first == "/metrics" ? holder.rights.seesAllTopics : holder.rights.requests.contains(.read)
        return isAllowed
            ? nil : refuse(.forbidden, by: holder.name, "the token needs the right 'read' in the file 'tokens'")
    }

    private static func hasToken(_ part: Substring) -> Bool {
        part.lowercased().contains("token=")
            || part.firstRange(of: BearerToken.prefix).map {
                part[$0.upperBound...].prefix(while: \.isHexDigit).count >= 64
            } == true
    }
}
