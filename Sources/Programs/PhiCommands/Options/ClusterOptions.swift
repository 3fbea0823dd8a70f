import ArgumentParser
import PhiCommandSupport
import PhiConfiguration

/// Options that name a cluster, and say how to reach its etcd.
struct ClusterOptions: ParsableArguments {
    @Option(help: .declared("--cluster", value: "name")) var cluster: String?
    @Option(help: .declared("--etcd", value: "url")) var etcd: [String] = []
    @Option(help: .declared("--etcd-user", value: "name")) var etcdUser: String?
    @Option(help: .declared("--etcd-password-file", value: "file")) var etcdPasswordFile: String?
    @Option(help: .declared("--etcd-ca-file", value: "file")) var etcdCaFile: String?
    @Option(help: .declared("--etcd-cert-file", value: "file")) var etcdCertFile: String?
    @Option(help: .declared("--etcd-key-file", value: "file")) var etcdKeyFile: String?

    func validate() throws { try validateSettings() }

    /// The cluster, if no option says how to reach its etcd.
    var withoutEtcd: String? { (try? settings.count) == 1 ? cluster : nil }

    /// For a command that reads a cluster, and has no configuration file. Nil without any of these options.
    func access(isInsecure: Bool) throws -> (cluster: String, etcd: EtcdAccess)? {
        guard try !settings.isEmpty else { return nil }
        guard let cluster else { throw ValidationError("etcd is used only by a cluster: add --cluster with its name") }
        var access = EtcdAccess()
        access.endpoints = try etcd.flatMap(EtcdURL.list)
        (access.user, access.passwordFile) = (etcdUser, etcdPasswordFile)
        (access.caFile, access.certFile, access.keyFile) = (etcdCaFile, etcdCertFile, etcdKeyFile)
        if let mistake = access.mistake(isInsecure: isInsecure) { throw ValidationError(mistake) }
        return (cluster, access)
    }
}

/// The further options of a detector in a cluster.
struct MemberOptions: ParsableArguments {
    @Option(help: .declared("--name")) var name: String?
    @Option(help: .declared("--replicas", value: "number")) var replicas: String?
    @Option(help: .declared("--presence", value: "level|off")) var presence: String?
    @Option(help: .declared("--cluster-id", value: "id")) var clusterId: String?

    func validate() throws { try validateSettings() }
}
