/// A peer is reachable, but the keys of the two sides do not fit.
public struct HandshakeFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// What does not fit.
    public enum Cause: Hashable, Sendable {
        /// The peer requires a key, and the endpoint has none.
        case keyMissing
        /// The endpoint has keys, and the peer uses none.
        case keyUnexpected
        /// The peer does not have the server key of the endpoint.
        case wrongServerKey
        /// The peer does not admit the key of the endpoint.
        case notAdmitted
    }
    /// Where the client connected.
    public let endpoint: Endpoint
    /// What does not fit.
    public let cause: Cause

    package init(at endpoint: Endpoint, _ cause: Cause) { (self.endpoint, self.cause) = (endpoint, cause) }

    public var description: String {
        switch cause {
        case .keyMissing where !endpoint.isRemote:
            "\(endpoint) requires a key from this user: use sudo or the detector's Unix group, run 'phi join', or add --key and --server-key"
        case .keyMissing: "\(endpoint) requires a key: add --key and --server-key, or set PHI_KEY and PHI_SERVER_KEY"
        case .keyUnexpected:
            "\(endpoint) uses no keys, but this program has one: give the service a key, or remove --key and PHI_KEY here"
        case .wrongServerKey:
            "wrong server key for \(endpoint): check that --server-key is the public key of that service, and that this is the right port; with an invitation, ask 'phi status' at the detector"
        case .notAdmitted:
            "\(endpoint) does not admit this key, or is overloaded: look at its log, and add the key to a role file, or join with a new invitation"
        }
    }
}
