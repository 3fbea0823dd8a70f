import PhiConfiguration
import PhiDurableFiles
import PhiPlatform

/// The files that a configuration names and that a reload does not read again.
struct FilesOfStart: Sendable {
    private let files: [(key: String, path: String, fingerprint: String?)]

    init(_ configuration: ServiceConfiguration) {
        let etcd = configuration.cluster.etcd
        let paths: KeyValuePairs<String, String?> = [
            "security.key": configuration.security.key, "security.previous_key": configuration.security.previousKey,
            "cluster.password_file": etcd.passwordFile, "cluster.ca_file": etcd.caFile,
            "cluster.cert_file": etcd.certFile, "cluster.key_file": etcd.keyFile,
        ]
        files = paths.compactMap { key, path in path.map { (key, $0, Self.fingerprint(of: $0)) } }
    }

    /// A sentence for each file that has other contents than at the start.
    var changes: [String] {
        files.filter { Self.fingerprint(of: $0.path) != $0.fingerprint }.map {
            "the file of \($0.key) has changed, which needs a restart: the old contents stay in effect"
        }
    }

    /// Nil for a pipe too, which can be read only once.
    private static func fingerprint(of path: String) -> String? {
        guard FileStatus(of: path)?.isRegular == true else { return nil }
        return readText(of: path, size: 1 << 20).map { PhiDurableFiles.fingerprint([$0]) }
    }
}
