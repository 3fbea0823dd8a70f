import PhiAccrual

/// What a port of a service is for.
package enum ServicePort: String, Hashable, Sendable { case heartbeats, gossip, events, control }

/// An entry of the audit trail: who did what, or was refused.
package struct AccessNotice: Hashable, Sendable {
    package enum Code: String, CaseIterable, Sendable {
        case insecure, subscribed
        case refused = "access-refused"
        case operatorRequest = "operator-request"
        case rolesChanged = "roles-changed"
        case rolesInvalid = "roles-invalid"
        case senderChanged = "sender-changed"
    }
    package var code: Code
    package var explanation: String
    /// The name of the key.
    package var by: String?
    package var scope: PolicyScope
    /// For how many cases it stands; nil if each has its own notice.
    package var count: Int64?

    package init(_ code: Code, _ explanation: String, by: String? = nil, about scope: PolicyScope = .everyone) {
        (self.code, self.explanation, self.by, self.scope) = (code, explanation, by, scope)
    }
}

/// How a detector is protected.
public struct SecurityStatus: Codable, Hashable, Sendable {
    /// What a service refuses for lack of a right.
    package enum Refusal: String, CaseIterable, Sendable {
        case handshake, heartbeat, unnamed, subscription, request, gossip, token
    }

    /// The fingerprint of its key; nil if it uses no keys.
    public var key: String?
    /// Whether it was started with `--insecure`.
    public var insecure = false
    /// How often it refused a `handshake`, `heartbeat`, `unnamed` heartbeat, `subscription`, `request`, `gossip`, or `token` since it started.
    public var refused: [String: Int64] = [:]
    /// Whether it has refused something in the last ten minutes.
    package var refusing: Bool?
    /// What is wrong with its role files. Their earlier lines stay in effect.
    public var problems: [String] = []

    package init() {}
}

extension String {
    /// As many whole characters as fit into `bytes`.
    package func cut(to bytes: Int) -> String {
        var text = prefix(Swift.max(0, bytes))
        while text.utf8.count > Swift.max(0, bytes) { text.removeLast() }
        return String(text)
    }
}
