import PhiAccrual

extension ConfigurationKey {
    static let cluster = ConfigurationKey(
        "cluster", .mapping(membership + [etcd] + etcdCredentials).checking { builder, _, _ in builder.checkCluster() },
        meaning: """
            Membership in a cluster on etcd, whose detectors share the nodes and agree on verdicts. Only for `phi detect`.
            """)

    private static let membership = [
        ConfigurationKey(
            "cluster.name",
            .name(\.cluster.name) { try ClusterSettings.validName($0, of: "cluster") },
            options: [.text("--cluster", help: "Name of a cluster of detectors on etcd.", example: "shop")],
            meaning: "Name of the cluster, or `none`. Its keys in etcd begin with `/phi/NAME/`."),
        ConfigurationKey(
            "cluster.detector",
            .automatic(
                \.cluster.detector, expected: "a name or auto",
                parse: { try ClusterSettings.validName($0, of: "detector") },
                notation: { $0 }),
            options: [
                .text(
                    "--name", help: "Name of this detector in its cluster (default: the host name).", example: "a"
                )
            ],
            meaning: "Name of this detector. `auto` is the host name."),
        ConfigurationKey(
            "cluster.replicas", .replicas,
            options: [
                .text(
                    "--replicas",
                    help:
                        "How many detectors watch each node (default 3 in a new cluster).", example: "3")
            ],
            meaning: "Number of detectors that watch each node: 1 to 9. `auto` is the cluster's number, at first 3."),
        ConfigurationKey(
            "cluster.presence", .presence,
            options: [
                .text(
                    "--presence", "LEVEL|off",
                    help:
                        "While a node is trusted at this level, it is listed in etcd and can lead its group (default: the first).",
                    example: "off")
            ],
            meaning: """
                The level at which a node must be trusted to have a presence key in etcd, or `off`. `auto` is the first level. The same in all \
                detectors.
                """),
        ConfigurationKey(
            "cluster.id",
            .automatic(
                \.cluster.id, expected: "an id or auto", parse: { try ClusterSettings.validName($0, of: "cluster") },
                notation: { $0 }),
            options: [
                .text(
                    "--cluster-id", help: "Join only a cluster with this id, or give it to a new one.", example: "auto")
            ],
            meaning: """
                The id that tells clusters of the same name apart. With `auto`, a new cluster gets a random one, and a detector keeps the id \
                of the first cluster that it joins in its state directory.
                """),
    ]

    private static let etcd = ConfigurationKey(
        "cluster.etcd",
        .urls(\.cluster.etcd.endpoints, expected: "a URL or a list of URLs", parse: { try EtcdURL.list($0) }),
        options: [
            .list("--etcd", help: "Client URL of a member of etcd (repeatable).", example: "http://127.0.0.1:2379")
        ],
        meaning:
            "Client URLs of the members of etcd, version 3.4 or later. `http://` to another machine needs `insecure`.",
        default: "none")

    private static let etcdCredentials = [
        ConfigurationKey(
            "cluster.user", .name(\.cluster.etcd.user),
            options: [.text("--etcd-user", help: "User in etcd.", example: "none")],
            meaning: "User in etcd, or `none`."),
        ConfigurationKey(
            "cluster.password_file", .input(\.cluster.etcd.passwordFile, expected: "a file or none"),
            options: [
                .text("--etcd-password-file", help: "File with the password of the user in etcd.", example: "none")
            ],
            meaning: "File with the password of the user in etcd, or `none`."),
        ConfigurationKey(
            "cluster.ca_file", .input(\.cluster.etcd.caFile, expected: "a file or none"),
            options: [
                .text(
                    "--etcd-ca-file", help: "File with the CA certificates for etcd.",
                    example: "none")
            ],
            meaning: "File with the CA certificates for etcd, or `none`."),
        ConfigurationKey(
            "cluster.cert_file", .input(\.cluster.etcd.certFile, expected: "a file or none"),
            options: [.text("--etcd-cert-file", help: "File with a client certificate for etcd.", example: "none")],
            meaning: "File with a client certificate for etcd, or `none`."),
        ConfigurationKey(
            "cluster.key_file", .input(\.cluster.etcd.keyFile, expected: "a file or none"),
            options: [.text("--etcd-key-file", help: "File with the client's TLS private key.", example: "none")],
            meaning: "File with the client's TLS private key, or `none`."),
    ]
}

extension ConfigurationBuilder {
    fileprivate mutating func checkCluster() {
        let (cluster, levels) = (configuration.cluster, configuration.levels.map(\.name))
        guard let location = locations["cluster.name"], cluster.name != nil else {
            // `none` switches a configured cluster off.
            if let location = locations["cluster.etcd"], locations["cluster.name"] == nil,
                !cluster.etcd.endpoints.isEmpty
            {
                report(location, "etcd is used only by a cluster: add --cluster with its name")
            }
            return
        }
        if let mistake = cluster.etcd.mistake(isInsecure: configuration.security.isInsecure) {
            report(locations["cluster.etcd"] ?? location, mistake)
        }
        if configuration.shard != .whole {
            report(locations["shard"] ?? location, "a cluster assigns the shards to its detectors: leave out --shard")
        }
        if let level = cluster.presenceLevel(among: levels), !levels.contains(level) {
            report(
                locations["cluster.presence"] ?? location,
                "presence needs a level, found \"\(level.escapingControls)\": expected \(levels.joined(separator: ", ")), or off"
            )
        }
    }
}

extension ValueCodec {
    fileprivate static var replicas: ValueCodec {
        automatic(
            \.cluster.replicas, expected: "a whole number from 1 to 9, or auto",
            parse: { try WrittenValue.wholeNumber($0, in: 1...9) }, notation: \.description)
    }
    fileprivate static var presence: ValueCodec {
        automatic(
            \.cluster.presence, expected: "a level, off, or auto", parse: { WrittenValue.isNoName($0) ? "off" : $0 },
            notation: { $0 })
    }
}
