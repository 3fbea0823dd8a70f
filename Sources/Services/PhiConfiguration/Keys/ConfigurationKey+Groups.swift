import PhiAccrual

// Settings of groups and single nodes.

extension ConfigurationKey {
    static let groups = ConfigurationKey(
        "groups",
        ValueCodec(
            parse: { builder, value, _ in builder.parseGroups(value) }, print: { text, _ in text.addGroups() },
            isEqual: { $0.policies == $1.policies && $0.expected == $1.expected && $0.groups == $1.groups }
        ).checking { builder, _, _ in
            builder.finishExpected()
            builder.finishGroups()
        },
        options: [
            .itemOfGroup(
                "--group-level", "GROUP/NAME=POLICY", key: "levels",
                help: "GROUP/LEVEL=POLICY: policy for the nodes of one group (repeatable).",
                example: "edge/suspect=mistakes=1/7d"),
            .namesOfGroup(
                "--expect", "GROUP/NODE", key: "expect",
                help: "GROUP/NODE: a node that must send heartbeats, and is suspected if it never does (repeatable).",
                example: "edge/edge-1"),
        ],
        reload: .all(
            .applied(\.expected) { new, old in
                "expect now lists \(counted(new.count, "node")) (before: \(old.count))"
            }, .applied(\.groups) { _, _ in "settings of groups changed" }),
        meaning: """
            Settings by group: `levels`, policies for the group's nodes; `expect`, names of nodes that must send \
            heartbeats; `min_trusted`, the number of trusted or learning nodes below which an incident opens; and, instead of the \
            global values, `retention`, `join_within`, `interval`, `hold`, `on_close`, and \
            `trust_again_after`.
            """, default: "none")

    static let nodes = ConfigurationKey(
        "nodes",
        ValueCodec(
            parse: { builder, value, _ in builder.parseNodes(value) }, print: { text, _ in text.addNodes() },
            isEqual: { $0.policies == $1.policies }),
        reload: .appliedWithAnotherKey,
        meaning: "Settings of single nodes, by `group/name`: `levels`, the policies for the node.", default: "none")
}
