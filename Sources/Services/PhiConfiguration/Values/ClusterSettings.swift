import PhiAccrual
import PhiPlatform

/// A detector's membership in a cluster on etcd.
package struct ClusterSettings: Hashable, Sendable {
    /// Nil: the detector is no member.
    package var name: String?
    package var etcd = EtcdAccess()
    /// The name of this detector; nil: that of the machine.
    package var detector: String?
    /// Number of detectors that own each shard; nil: that of the cluster, or 3 for a new one.
    package var replicas: Int?
    /// The level of presence, or `off`; nil: the first level.
    package var presence: String?
    /// The id that the cluster must have; nil: that in the state folder, or any.
    package var id: String?

    package var detectorName: String { detector ?? Machine.name }

    package func presenceLevel(among levels: [String]) -> String? { presence == "off" ? nil : presence ?? levels.first }

    /// Names of clusters and detectors are parts of keys.
    /// - Parameter part: What is named.
    package static func validName(_ text: String, of part: String) throws(InvalidName) -> String {
        if let reason = NodeIdentity.invalidity(ofName: text) {
            throw InvalidName(part: part, text: text, reason: reason)
        }
        return text
    }
}

/// How to reach etcd. The files are paths.
package struct EtcdAccess: Hashable, Sendable {
    package var endpoints: [EtcdURL] = []
    package var user: String?
    package var passwordFile: String?
    package var caFile: String?
    package var certFile: String?
    package var keyFile: String?

    package init() {}

    /// What contradicts itself or is unsafe; nil if nothing does.
    package func mistake(isInsecure: Bool) -> String? {
        if endpoints.isEmpty { return "a cluster needs etcd: add --etcd with the client URL of each member" }
        var known: Set<EtcdURL> = []
        if let twice = endpoints.first(where: { !known.insert($0).inserted }) {
            return "the member \(twice) of etcd is named twice: name each once"
        }
        if (user == nil) != (passwordFile == nil) {
            return "--etcd-user and --etcd-password-file belong together: give both"
        }
        if (certFile == nil) != (keyFile == nil) {
            return "--etcd-cert-file and --etcd-key-file belong together: give both"
        }
        guard let plain = endpoints.first(where: { !$0.isSecure && !$0.isLoopback }), !isInsecure else { return nil }
        return
            "\(plain) is another machine, and http:// is not encrypted: use https://, or add --insecure if the network is trusted"
    }
}

/// The client URL of a member of etcd, such as `https://etcd-1:2379`.
package struct EtcdURL: Hashable, Sendable, CustomStringConvertible {
    package let description: String
    let isSecure: Bool
    let isLoopback: Bool

    private nonisolated(unsafe) static let form =
        /(http(s)?:\/\/(?:([A-Za-z0-9._-]+)|\[([0-9A-Fa-f:.]+)\])(?::([0-9]+))?)\/?/

    /// Parses one URL, or several with commas between them, as etcdctl does.
    package static func list(_ text: String) throws(InvalidEtcdURL) -> [EtcdURL] {
        try text.split(separator: ",", omittingEmptySubsequences: false).map { text throws(InvalidEtcdURL) in
            guard let match = text.wholeMatch(of: form), UInt16(match.5 ?? "1") ?? 0 > 0 else {
                throw InvalidEtcdURL(text: String(text))
            }
            let host = String(match.3 ?? match.4 ?? "")
            return EtcdURL(
                description: String(match.1), isSecure: match.2 != nil,
                isLoopback: host == "localhost" || InternetAddress(host)?.isLoopback == true)
        }
    }
}

package struct InvalidEtcdURL: Error, CustomStringConvertible {
    let text: String
    package var description: String {
        // It may contain a password.
        text.contains("@")
            ? "a URL of etcd cannot contain a user: use --etcd-user and --etcd-password-file"
            : "\"\(text.escapingControls)\" is not a URL of etcd: write, for example, http://127.0.0.1:2379"
    }
}
