import PhiAccrual
import PhiInvitations
import PhiPlatform
import PhiRoles
import PhiZeroMQ

extension ConfigurationKey {
    static let security = ConfigurationKey(
        "security",
        .mapping([key, roles] + rotation + [ipcMode]).checking { builder, _, _ in builder.checkSecurity() },
        meaning: """
            CURVE keys and [roles](roles.md). Without a key, only endpoints on this machine are allowed. With one, every peer \
            needs a key, too. [Secure a fleet](../how-to/secure.md) shows the steps.
            """)

    /// The variables that all commands share. A file overrides them: they often name the key of the operator who starts a detector.
    static let sharedVariables = ["PHI_KEY": key, "PHI_ROLES": roles]

    private static let key = ConfigurationKey(
        "security.key", .input(\.security.key, expected: "a file or none"),
        options: [
            .text(
                "--key", help: "File with the secret CURVE key, from 'phi keygen'.", example: "detector.key")
        ],
        meaning: "File with the detector's secret CURVE key, or `none`.", default: "`PHI_KEY`, or none")

    private static let roles = ConfigurationKey(
        "security.roles", .input(\.security.roles, expected: "a directory or none"),
        options: [
            .text(
                "--roles", help: "Directory with the permissions of CURVE keys and HTTP tokens.", example: "roles")
        ],
        meaning: "Directory with the role files, or `none`. The detector reads the files again when they change.",
        default: "`PHI_ROLES`, or none")

    private static let rotation = [
        ConfigurationKey(
            "security.previous_key", .input(\.security.previousKey, expected: "a file or none"),
            meaning: "File with the old secret key, while peers change to the new one, or `none`."),
        ConfigurationKey(
            "security.previous_endpoints", .endpoints(\.security.previousEndpoints),
            meaning: "The endpoints of `heartbeats`, `connect`, `events`, and `control` that keep the old key.",
            default: "none"),
    ]

    private static let ipcMode = ConfigurationKey(
        "security.ipc_mode",
        .text(
            \.security.ipcMode, expected: "permissions such as 0660",
            parse: { text in
                guard let mode = UInt16(text.trimmingPrefix("0o"), radix: 8), mode <= 0o777 else { throw Unexpected() }
                return mode
            }, notation: { "0" + String($0, radix: 8) }),
        meaning: "Permissions of `ipc://` sockets, in octal. Users who may write one can connect.")

    static let listen = ConfigurationKey(
        "listen", .listen,
        options: [
            .text(
                "--listen",
                help:
                    "IP address, 0.0.0.0, or name at which invited machines connect ('phi invite').",
                example: "192.0.2.1")
        ],
        meaning: """
            IP address at which [invited machines](../how-to/add-machines.md) connect, with keys. It takes three ports, from 7710 or the \
            stated one on. With `0.0.0.0` or a name, the detector listens at all addresses of its machine. \
            It changes nothing about the other endpoints.
            """)

    static let insecure = ConfigurationKey(
        "insecure",
        .text(
            \.security.isInsecure, expected: "true or false",
            parse: { text in
                guard let isInsecure = text.asFlag else { throw Unexpected() }
                return isInsecure
            }, notation: \.description),
        options: [.text("--insecure", help: "Let other machines connect without keys and tokens.", example: "true")],
        meaning: """
            Whether other machines may connect without keys and tokens: `true` or `false`. With `security.key`, it concerns only `http`.
            """)
}

extension ValueCodec {
    fileprivate static var listen: ValueCodec {
        .text(
            \.security.listen,
            expected:
                "an IP address or a name of this machine, such as 192.0.2.1:7710, 0.0.0.0 for all addresses, or none",
            parse: { text in
                guard text.asFlag != false else { return nil }
                guard let address = DetectorAddress(text.replacing(/^(\*|all)(?=:|$)/, with: "0.0.0.0")) else {
                    throw Unexpected()
                }
                // A name opens all addresses, so a switch, an interface, or a mistyped number must not pass for one.
                if let name = address.endpoint(.events).hostName,
                    name.asFlag != nil || if_nametoindex(name) != 0 || !name.contains(where: \.isLetter)
                {
                    throw Unexpected()
                }
                return address
            }, notation: { $0?.description ?? "none" }
        ).checking { builder, _, _ in builder.checkListen() }
    }
}

extension ConfigurationBuilder {
    fileprivate mutating func checkListen() {
        guard let address = configuration.security.listen, let location = locations["listen"] else { return }
        if configuration.state == nil {
            report(location, "listen needs a state directory for the detector's key, but state is none")
        }
        let clash = (configuration.heartbeats + configuration.events + configuration.control).first { endpoint in
            address.endpoints.contains { $0.port == endpoint.port }
                && [address.host == "localhost" ? "127.0.0.1" : address.host[...], "*", "0.0.0.0", "[::]"].contains(
                    endpoint.host)
        }
        if let clash {
            report(
                location, "listen needs the port of \(clash): choose another address or port, or remove that endpoint")
        }
    }

    fileprivate mutating func checkSecurity() {
        let security = configuration.security
        if let mistake = security.mistake,
            let location = locations.filter({ $0.key.hasPrefix("security") }).values.min(by: { $0.order < $1.order })
        {
            report(location, mistake)
        }
        for path in ["heartbeats", "connect", "events", "control"] where security.key == nil && !security.isInsecure {
            for (endpoint, location) in endpoints[path] ?? [] where endpoint.isRemote && endpoint.mistake == nil {
                let hint =
                    security.listen == nil
                    ? "" : ". Invited machines need only listen, so you may not need this endpoint"
                report(location, endpoint.missingKeysSentence + hint)
            }
        }
        let used = Set(configuration.heartbeats + configuration.connect + configuration.events + configuration.control)
        for (endpoint, location) in endpoints["security.previous_endpoints"] ?? [] where !used.contains(endpoint) {
            report(
                location,
                "\(endpoint.address.escapingControls) is not an endpoint of this detector: add it to heartbeats, connect, events, or control"
            )
        }
    }
}
