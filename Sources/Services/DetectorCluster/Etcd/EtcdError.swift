import PhiAccrual

/// Why a member of etcd could not be used.
package struct EtcdError: Error, Hashable, Sendable, CustomStringConvertible {
    enum Reason: Error, Hashable, Sendable {
        case unreachable(String)
        case tls(String)
        case unreadablePassword(path: String, reason: String)
        case tooOld(version: String)
        /// The beginning of an answer that is not one of etcd.
        case foreign(String)
        case unauthenticated(String)
        case forbidden, full, compacted
        /// A login, while etcd has not enabled authentication.
        case needlessLogin
        /// A client certificate with a common name, while etcd has enabled authentication.
        case namedCertificate
        /// Between the request and the answer, etcd has elected another leader.
        case leaderChanged
        /// With the option of etcd that sets the limit.
        case tooLarge(limit: String)
        /// The gateway of an early etcd 3.4 passes on at most 4 MB.
        case largeAnswer
        case other(String)

        /// etcd's codes do not tell these apart, but its messages do, and its own clients rely on them.
        init(message: String) {
            let known: [(String, Reason)] = [
                ("permission denied", .forbidden), ("database space exceeded", .full), ("compacted", .compacted),
                ("too many operations", .tooLarge(limit: "--max-txn-ops")),
                ("too large", .tooLarge(limit: "--max-request-bytes")),
                ("larger than max", .tooLarge(limit: "--max-request-bytes")),
                ("authentication is not enabled", .needlessLogin), ("leader changed", .leaderChanged),
                ("auth", .unauthenticated(message)), ("user name is empty", .unauthenticated(message)),
            ]
            self = known.first { message.contains($0.0) }?.1 ?? .other(message)
        }
    }
    let endpoint: String
    let reason: Reason

    package var description: String {
        let text =
            switch reason {
            case .unreachable(let cause): "cannot reach etcd at \(endpoint): \(cause)"
            case .tls(let cause):
                "TLS with etcd at \(endpoint) failed (\(cause)): check --etcd-ca-file, --etcd-cert-file, and --etcd-key-file"
            case .unreadablePassword(let path, let reason): "cannot read the password for etcd from \(path): \(reason)"
            case .tooOld(let version): "etcd at \(endpoint) has version \(version): use 3.4 or later"
            case .foreign(let start):
                "\(endpoint) does not answer as etcd does (\"\(start)\"): use a client URL of etcd, with its JSON gateway enabled"
            case .unauthenticated(let message):
                "etcd at \(endpoint) refused the login (\(message)): check --etcd-user and --etcd-password-file"
            case .needlessLogin: "etcd at \(endpoint) has not enabled authentication"
            case .namedCertificate:
                "etcd at \(endpoint) refuses a client certificate with a common name (CN) at its JSON gateway: "
                    + "use a certificate without one, and log in with --etcd-user and --etcd-password-file"
            case .leaderChanged: "etcd at \(endpoint) changed its leader during a request"
            case .forbidden:
                "etcd at \(endpoint) denied permission: give the user a role for the prefix of the cluster, with readwrite for a detector"
            case .full:
                "etcd at \(endpoint) has reached its quota and is read-only: compact and defragment it, then run 'etcdctl alarm disarm'"
            case .compacted: "etcd at \(endpoint) has compacted a revision that was being read"
            case .tooLarge(let limit):
                "etcd at \(endpoint) refuses the verdict of one node, with its labels, as too large: raise its \(limit)"
            case .largeAnswer:
                "etcd at \(endpoint) cannot send an answer of this size through its gateway: upgrade etcd"
            case .other(let message): "etcd at \(endpoint) refused a request: \(message)"
            }
        return text.escapingControls
    }
}
