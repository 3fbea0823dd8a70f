import PhiAccrual

extension ConfigurationKey {
    static let onClose = ConfigurationKey(
        "on_close",
        .text(
            \.suspicion.onClose, expected: "a multiple of the interval such as 2x, a duration such as 3s, or off",
            parse: { try TimeoutBound(onClose: $0) }, notation: \.onCloseNotation
        ).checking { builder, path, _ in
            // Baseline detectors keep their authors' rules.
            if builder.locations[path] == nil, !builder.configuration.model.isAdaptive {
                builder.configuration.suspicion.onClose = .never
            }
        }.commenting(\.onCloseComment),
        options: [
            .text(
                "--on-close", "off|GRACE",
                help: """
                    How long a node may take to be heard again after its connection closed: a multiple of its interval, a \
                    duration, or 'off' (default 2x).
                    """, example: "3s")
        ],
        reload: .onClose,
        meaning: """
            How long a node may take to be heard again after its connection closed without a goodbye. After this \
            time, the first level suspects it. A multiple of its interval, a duration, or `off` (only its timeout \
            counts). A duration below 1s is exact, and one below 250ms gets a warning. Any other time is at least 1s, \
            and longer in groups whose nodes took longer to come back. Connections \
            that several nodes share, and connections that close together, are ignored.
            """, default: "`2x`; `off` for baseline detectors")
}

extension ReloadRule {
    fileprivate static let onClose = ReloadRule.applied { new, reload in
        // The default depends on the detector, which needs a restart to change.
        let standard = new.model.isAdaptive ? ServiceConfiguration().suspicion.onClose : .never
        guard new.suspicion.onClose != reload.configuration.suspicion.onClose,
            new.model.isAdaptive == reload.configuration.model.isAdaptive || new.suspicion.onClose != standard
        else { return }
        reload.configuration.suspicion.onClose = new.suspicion.onClose
        reload.applied.append("on_close is now \(new.suspicion.onClose.onCloseNotation)")
    }
}

extension ServiceConfiguration {
    /// Phi's senders connect again within 200 ms, and the closings of one address are counted for as long.
    private static let shortestSafeGrace = Duration.milliseconds(250)

    /// Sentences about maximum timeouts and values of `on_close` that are so short that living nodes will be suspected.
    var timeoutWarnings: [String] {
        func warning(_ key: String, _ value: TimeoutBound?) -> String? {
            guard let value, let grace = value.exactGrace, grace < Self.shortestSafeGrace else { return nil }
            return "\(key) is \(value), but a living node needs up to 250ms to connect again: "
                + "a broken connection can be enough for a suspicion; use 300ms or more"
        }
        var ofClosings = [warning("on_close", suspicion.onClose)]
        for (name, group) in groups.sorted(by: { $0.key < $1.key }) {
            ofClosings.append(warning("on_close of group \(name.escapingControls)", group.onClose))
        }
        return policies.warnings(under: rules) + ofClosings.compactMap(\.self)
    }

    fileprivate var onCloseComment: String? {
        guard levels.count == 1, suspicion.onClose != .never else { return nil }
        return "on_close applies to \(levels[0].name), the only level"
    }
}

extension TimeoutBound {
    /// Reads the value of `on_close`.
    fileprivate init(onClose text: String) throws {
        let word = text.asSwitch.map { $0 ? ServiceConfiguration().suspicion.onClose : .never }
        guard let bound = word ?? TimeoutBound(parsing: text) else { throw Unexpected() }
        self = bound
    }
    fileprivate var onCloseNotation: String { self == .never ? "off" : description }
}
