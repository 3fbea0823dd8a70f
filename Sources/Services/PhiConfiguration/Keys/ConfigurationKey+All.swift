import PhiAccrual

extension ConfigurationKey {
    /// Every top-level key, in the order in which a configuration is printed and documented.
    package static let all: [ConfigurationKey] =
        [listen] + endpoints + detection + [levels, retention, joinWithin, interval, groups, nodes, maintenance]
        + suspicion + [incidents, notify, externalURL] + storage + operation

    private static let endpoints: [ConfigurationKey] = [
        .init(
            "heartbeats",
            .endpoints(\.heartbeats).checking { builder, path, _ in
                let isConnecting = !builder.configuration.connect.isEmpty
                guard let location = builder.locations[path] else {
                    // A service that connects to nodes binds no heartbeat endpoint by default.
                    if isConnecting { builder.configuration.heartbeats = [] }
                    return
                }
                guard builder.configuration.heartbeats.isEmpty, !isConnecting else { return }
                builder.report(
                    location,
                    "heartbeats and connect are both empty: set one of them, or no heartbeat can arrive")
            },
            options: [
                .list(
                    "--heartbeats",
                    help: """
                        Endpoint to bind; nodes connect to it and send heartbeats (repeatable; default \
                        tcp://127.0.0.1:7710).
                        """,
                    example: "tcp://*:7710")
            ],
            meaning: "Endpoints to bind. Nodes connect to them and send heartbeats.",
            default: "`tcp://127.0.0.1:7710`; none if `connect` is set"),
        .init(
            "connect", .endpoints(\.connect),
            options: [
                .list(
                    "--connect", help: "Endpoint to connect to; a node binds it with 'phi beat --bind' (repeatable).",
                    example: "tcp://node-1:7710")
            ],
            meaning: "Endpoints to connect to. Nodes bind them with `phi beat --bind`.", default: "none"),
        ProbeSource.key,
        .init(
            "shard",
            .text(
                \.shard, expected: "a shard such as 2/4 (the second of four)", parse: { try Shard(parsing: $0) },
                notation: \.description),
            options: [
                .text(
                    "--shard",
                    help: """
                        Share of all nodes to watch, such as 2/4, the second of four shares (default 1/1: all nodes).
                        """,
                    example: "1/1")
            ],
            meaning: """
                Share of all nodes that this detector watches: `2/4` is the second of four equal shares. There are at \
                most 256 shares. A hash of a node's name decides to which share it belongs. Detectors on several machines \
                can use the same file, each with its own `--shard`. With a share, `phi status` does not count messages \
                that are not heartbeats, because the detector does not receive them.
                """),
        .init(
            "events", .endpoints(\.events).checking(requireEndpoint),
            options: [
                .list(
                    "--events",
                    help: """
                        Endpoint to bind; subscribers such as 'phi watch' connect to it (repeatable; default \
                        tcp://127.0.0.1:7711).
                        """,
                    example: "tcp://*:7711")
            ],
            meaning: "Endpoints to bind. Subscribers of events, such as `phi watch`, connect to them."),
        .init(
            "control",
            .endpoints(\.control).checking(requireEndpoint).checking { builder, _, _ in builder.checkEndpoints() },
            options: [
                .list(
                    "--control",
                    help: """
                        Endpoint to bind; commands such as 'phi status' connect to it (repeatable; default \
                        tcp://127.0.0.1:7712).
                        """,
                    example: "tcp://*:7712")
            ],
            meaning: "Endpoints to bind. Commands that send requests, such as `phi status`, connect to them."),
    ]

    private static let requireEndpoint: ValueCodec.Check = { builder, path, _ in
        guard let location = builder.locations[path], builder.endpoints[path]?.isEmpty == true else { return }
        builder.report(location, "\(path) must name at least one endpoint")
    }

    private static let detection: [ConfigurationKey] = [
        .init(
            "detector",
            .text(
                \.model, expected: "a detector such as adaptive", parse: { try DetectorSpec(written: $0) },
                notation: \.description),
            options: [
                .text(
                    "--detector",
                    help: """
                        Detection algorithm: 'adaptive' (default), or a baseline such as 'normal' or \
                        'akka,threshold=12'.
                        """, example: "adaptive")
            ],
            reload: .restartIf { $0.model.description != $1.model.description },
            meaning: """
                The detection algorithm: `adaptive`, or a baseline with its parameters, such as `akka,threshold=12`.
                """),
        .init(
            "profile",
            .input(\.profile, expected: "a profile such as wifi, a file from 'phi fit', or none").checking {
                builder, path, lateness in
                builder.finishProfile(at: builder.locations[path], lateness)
            },
            options: [
                .text(
                    "--profile",
                    help: """
                        Network profile for nodes with few heartbeats: a name, or a file from 'phi fit'; only for \
                        'adaptive'.
                        """,
                    example: "wifi")
            ],
            // A description omits the profile: the name may be the same while the file's content changed.
            reload: .restartIf { $0.model.description == $1.model.description && $0.model != $1.model },
            meaning: """
                What Phi assumes about a node until it has learned from the node's own heartbeats: `any` (the mean of all \
                kinds of networks), `lan`, `wan`, `wifi`, `cellular`, `satellite`, a file from `phi fit`, or `none`. Only \
                for the detector `adaptive`.
                """),
    ]

    private static let levels = ConfigurationKey(
        "levels",
        ValueCodec(
            parse: { builder, value, _ in builder.parseLevels(value) }, print: { text, _ in text.addLevels() },
            isEqual: { $0.policies == $1.policies }
        ).checking { builder, _, _ in builder.finishPolicies() },
        options: [
            .list(
                "--level", "NAME=POLICY",
                help: """
                    NAME=POLICY: a level of suspicion and its policy (repeatable, the least certain level first; \
                    default suspect=\(Level.standard[0].policy) and evict=\(Level.standard[1].policy), or suspect=phi=8 for baseline \
                    detectors).
                    """, example: "suspect=mistakes=1/7d")
        ],
        reload: .policies,
        meaning: """
            One to eight levels of suspicion by name, from the least certain to the most certain, each with its \
            policy.
            """,
        default: """
            `suspect: \(Level.standard[0].policy)`, `evict: \(Level.standard[1].policy)`; for baseline detectors `suspect: phi=8`, or the \
            `threshold=` of the detector
            """)

    private static let retention = ConfigurationKey(
        "retention", .automaticDuration(\.stated.retention),
        options: [
            .text(
                "--retention",
                help:
                    "Time from a node's suspicion at the last level until it is forgotten (default 1d, or three intervals if that is longer).",
                example: "24h")
        ],
        meaning: """
            How long the detector keeps a node that is gone. The time begins when the last level suspects the node, \
            or with its last heartbeat if it said goodbye. `auto` is a day, or three of the node's intervals if that is longer.
            """)

    private static let joinWithin = ConfigurationKey(
        "join_within", .automaticDuration(\.stated.joinWithin),
        options: [
            .text(
                "--join-within",
                help:
                    "Time within which an expected node must be heard, at first and after a goodbye (default 1m, or three intervals if that is longer).",
                example: "60s")
        ],
        reload: .applied(\.stated.joinWithin) { new, _ in "join_within is now \(new?.notation ?? "auto")" },
        meaning: """
            Time within which an expected node must send its first heartbeat, and be back after a goodbye. `auto` is a \
            minute, or three intervals if that is longer; before the first heartbeat, only `interval` counts.
            """)

    private static let interval = ConfigurationKey(
        "interval",
        .text(
            \.interval, expected: "a duration such as 10s, or unknown",
            parse: { text in
                text.lowercased() == "unknown" || text.asSwitch == false ? nil : try ValueCodec.positiveDuration(text)
            }, notation: { $0?.notation ?? "unknown" }),
        reload: .applied(\.interval) { new, _ in "interval is now \(new?.notation ?? "unknown")" },
        meaning: """
            The interval between heartbeats of nodes that do not announce one, until the detector has learned it. Phi's own \
            nodes announce theirs.
            """)

    private static let suspicion: [ConfigurationKey] = [
        .init(
            "hold",
            .optional(
                \.suspicion.hold, HoldRule(), shorthand: "a share such as 0.5",
                [
                    .init(
                        "hold.share",
                        .text(
                            \.suspicion.hold[or: HoldRule()].share, expected: "a number above 0 and at most 1",
                            parse: { try WrittenValue.share($0) }, notation: \.description),
                        meaning:
                            """
                            Share of the sampled nodes that must be overdue, that is, silent for unusually long: \
                            above 0, at most 1.
                            """
                    ),
                    .init(
                        "hold.min_excess",
                        .wholeNumber(\.suspicion.hold[or: HoldRule()].minExcess, in: 2...64),
                        meaning: "Minimum number of overdue nodes minus nodes that are heard: 2 to 64."),
                    .init(
                        "hold.max_duration",
                        .duration(
                            \.suspicion.hold[or: HoldRule()].maxDuration.asDuration,
                            upTo: HoldRule.maxDurationLimit.asDuration),
                        meaning:
                            "Maximum duration of a hold: up to 1h. Nodes that are still silent after it are suspected."),
                    .init(
                        "hold.reconnection_time",
                        .duration(
                            \.suspicion.hold[or: HoldRule()].reconnectionTime.asDuration,
                            upTo: HoldRule.maxDurationLimit.asDuration),
                        meaning:
                            "Duration of a hold if the silent nodes closed their connections; at most `max_duration`."),
                ]),
            options: [
                .text(
                    "--hold", "off|SHARE",
                    help: """
                        Hold suspicions if this share of a group, or of all nodes, falls silent at once, because the \
                        network is the likelier cause (default 0.5). Held suspicions are published only if the nodes are \
                        still silent after 30s (hold.max_duration). 'off': never hold suspicions.
                        """, example: "0.25")
            ],
            reload: .applied(\.suspicion.hold) { new, _ in
                new.map { "hold is now \($0.notation)" } ?? "hold is now off"
            },
            meaning: """
                When the detector holds suspicions: if many nodes fall silent at once, the network is the likelier cause. \
                It publishes a held suspicion only if the node is still silent after `max_duration`. A mapping, `off` \
                (never hold), or a number (`share`).
                """, default: "on"),
        onClose,
        .init(
            "damping",
            .optional(
                \.suspicion.recovery.flaps, 5, shorthand: nil,
                [
                    .init(
                        "damping.flaps", .wholeNumber(\.suspicion.recovery.flaps[or: 5], in: 1...64),
                        meaning: "Number of suspicions after which a node counts as flapping: 1 to 64."),
                    .init(
                        "damping.within", .duration(\.suspicion.recovery.within.asDuration),
                        meaning: "Period in which the suspicions for `flaps` are counted."),
                    .init(
                        "damping.quiet_period", .duration(\.suspicion.recovery.quietPeriod.asDuration),
                        meaning:
                            """
                            How long the heartbeats of a flapping node must arrive in time before it is trusted \
                            again.
                            """),
                ]),
            reload: .applied(\.suspicion.recovery.damping) { new, _ in "damping is now \(new.dampingNotation)" },
            meaning: """
                Whether a node that is suspected often (flapping) is trusted again only after a quiet period: a \
                mapping, or `off`.
                """),
        .init(
            "trust_again_after", .wholeNumber(\.suspicion.recovery.minConsecutive, in: 1...1000),
            reload: .applied(\.suspicion.recovery.minConsecutive) { new, _ in "trust_again_after is now \(new)" },
            meaning: """
                Number of consecutive heartbeats that must arrive in time before a suspected node is trusted again: 1 \
                to 1000.
                """),
    ]

    private static let storage: [ConfigurationKey] = [
        .init(
            "state", .path(\.state, expected: "a directory or none"),
            options: [
                .text(
                    "--state",
                    help: """
                        Directory in which the detector persists its events, learned state, and changes by operators, or \
                        'none' for a trial (default: ~/.local/state/phi/detector-PORT, or STATE_DIRECTORY under systemd).
                        """, example: "none")
            ],
            meaning: """
                The directory in which the detector persists its events, what it has learned, and changes made with \
                `phi tune` and `phi pause`. With `none`, a restart forgets all that.
                """, default: "[see below](#the-state-directory)"),
        .init(
            "record",
            .optional(
                \.record, RecordingBounds(folder: ""), shorthand: "a directory",
                [
                    .init(
                        "record.folder",
                        .text(
                            \.record[or: RecordingBounds(folder: "")].folder, expected: "a directory",
                            parse: WrittenValue.path,
                            notation: { $0 }),
                        meaning: "Directory of the recordings.", default: ""),
                    .init(
                        "record.file_size",
                        .size(\.record[or: RecordingBounds(folder: "")].fileSize, example: "64MB"),
                        meaning: "Size at which a file is full, and the next one begins."),
                    .init(
                        "record.total_size",
                        .size(\.record[or: RecordingBounds(folder: "")].totalSize, example: "1GB"),
                        meaning:
                            "Maximum size of all files together. Above it, the detector deletes the oldest ones. At least `file_size`."
                    ),
                ]
            ).checking { builder, _, _ in builder.checkRecord() },
            options: [
                .text(
                    "--record",
                    help: """
                        Directory for recordings of everything that the detector receives, for 'phi replay', or 'off' \
                        (default).
                        """,
                    example: "recordings")
            ],
            meaning: """
                Where the detector records all that it receives, for `phi replay`: a directory, `off`, or a mapping of the keys \
                below. A directory alone sets `folder`.
                """),
    ]

    private static let operation: [ConfigurationKey] = [
        limits,
        http, cluster, security, insecure,
        .init(
            "log",
            .word(\.log.format, expected: "logfmt or json"),
            options: [
                .text("--log", help: "Format of the log on standard error: logfmt (default) or json.", example: "json")
            ],
            meaning: "Format of the log: `logfmt` or `json`."),
        .init(
            "log_level",
            .word(
                \.log.level, expected: LogLevel.allCases.map(\.rawValue).joined(separator: ", "),
                synonyms: ["warn": .warning]),
            options: [
                .text(
                    "--log-level",
                    help: "Least severe level that is logged: debug, info (default), warning, or error.",
                    example: "warning")
            ],
            meaning: """
                The least severe level that is logged: `debug`, `info`, `warning`, or `error`. Suspicions, holds, \
                restarts of nodes, and changes by operators are `info`; first heartbeats are `debug`.
                """),
    ]
}

extension HoldRule {
    fileprivate var notation: String {
        "share \(share), min_excess \(minExcess), max_duration \(maxDuration.asDuration.notation), "
            + "reconnection_time \(reconnectionTime.asDuration.notation)"
    }
}

extension RecoveryRule {
    /// The part of the rule that `damping` sets, with the default of the rest.
    fileprivate var damping: RecoveryRule {
        get { RecoveryRule(flaps: flaps, within: within, quietPeriod: quietPeriod) }
        set { (flaps, within, quietPeriod) = (newValue.flaps, newValue.within, newValue.quietPeriod) }
    }
    fileprivate var dampingNotation: String {
        guard let flaps else { return "off" }
        return "flaps \(flaps), within \(within.asDuration.notation), quiet_period \(quietPeriod.asDuration.notation)"
    }
}
