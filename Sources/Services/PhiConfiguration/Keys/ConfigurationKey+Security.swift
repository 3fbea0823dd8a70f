import PhiAccrual
import Roles
import ZeroMQ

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
        "security.key", .path(\.security.key, expected: "a file or none"),
        options: [
            .text(
                "--key", help: "File with the secret CURVE key, from 'phi keygen'.", example: "detector.key")
        ],
        meaning: "File with the detector's secret CURVE key, or `none`.", default: "`PHI_KEY`, or none")

    private static let roles = ConfigurationKey(
        "security.roles", .path(\.security.roles, expected: "a directory or none"),
        options: [
            .text(
                "--roles", help: "Directory with the permissions of CURVE keys and HTTP tokens.", example: "roles")
        ],
        meaning: "Directory with the role files, or `none`. The detector reads the files again when they change.",
        default: "`PHI_ROLES`, or none")

    private static let rotation = [
        ConfigurationKey(
            "security.previous_key", .path(\.security.previousKey, expected: "a file or none"),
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

extension ConfigurationBuilder {
    fileprivate mutating func checkSecurity() {
        let security = configuration.security
        if let mistake = security.mistake,
            let location = locations.filter({ $0.key.hasPrefix("security") }).values.min(by: { $0.order < $1.order })
        {
            report(location, mistake)
        }
        for path in ["heartbeats", "connect", "events", "control"] where security.key == nil && !security.isInsecure {
            for (endpoint, location) in endpoints[path] ?? [] where endpoint.isRemote && endpoint.mistake == nil {
                report(location, endpoint.missingKeysSentence)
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
