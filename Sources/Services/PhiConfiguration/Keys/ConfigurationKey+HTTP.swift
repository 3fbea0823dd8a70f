import PhiAccrual
import PhiRoles

extension ConfigurationKey {
    static let http = ConfigurationKey(
        "http",
        .text(
            \.http, expected: "an address such as 127.0.0.1:7780, or 'off'",
            parse: { text in
                if let isOn = text.asSwitch { return isOn ? .standard : nil }
                guard let address = HTTPAddress(text.lowercased()) else { throw Unexpected() }
                return address
            }, notation: { $0?.description ?? "off" }
        ).checking { builder, path, _ in
            guard let address = builder.configuration.http, !address.isLoopback,
                !builder.configuration.security.isInsecure,
                builder.configuration.security.roles == nil, builder.configuration.security.listen == nil,
                let location = builder.locations[path]
            else { return }
            builder.report(
                location,
                "http \(address) lets other machines connect, and nothing authenticates them: "
                    + "add --roles with a file of tokens, or --insecure if the network is trusted, or use 127.0.0.1")
        },
        options: [
            .text(
                "--http", "HOST:PORT|off",
                help: "Address for the page, the API, pings, and metrics, or 'off' (default 127.0.0.1:7780).",
                example: "off")
        ],
        meaning: """
            Address at which the detector serves [its page, API, pings, and metrics](http.md), or `off`. If the default port is \
            taken, the detector runs without HTTP. If a port that you set is taken, it does not start.
            """)
}
