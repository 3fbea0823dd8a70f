import PhiAccrual

// Settings of groups and single nodes.

extension ConfigurationKey {
    static let groups = ConfigurationKey(
        "groups",
        ValueCodec(
            parse: { builder, value, _ in builder.parseGroups(value) }, print: { text, _ in text.addGroups() },
            isEqual: {
                $0.policies == $1.policies && $0.expected == $1.expected && $0.groups == $1.groups && $0.jobs == $1.jobs
            }
        ).checking { builder, _, _ in
            builder.finishJobs()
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
            }, .applied(\.groups) { _, _ in "settings of groups changed" },
            .applied(\.jobs) { _, _ in "schedules or limits of jobs changed" }),
        meaning: """
            Settings by group: `levels`, policies for the group's nodes; `expect`, names of nodes that must send \
            heartbeats, where `"web-{1..18}"` stands for 18 names; `min_trusted`, the number of trusted or learning nodes below which an incident opens; \
            `members`, which is [`replaceable` or `permanent`](../explanation/incidents.md#pods-and-servers); `schedule`, `timezone`, \
            `grace`, and `max_duration` for its [jobs](pings.md#when-a-run-is-due); and, instead of the \
            global values, `incidents.after`, `retention`, `join_within`, `interval`, `hold`, `on_close`, and \
            `trust_again_after`.
            """, default: "none")

    static let nodes = ConfigurationKey(
        "nodes",
        ValueCodec(
            parse: { builder, value, _ in builder.parseNodes(value) }, print: { text, _ in text.addNodes() },
            isEqual: { $0.policies == $1.policies }),
        reload: .appliedWithAnotherKey,
        meaning: """
            Settings of single nodes, by `group/name`: `levels`, the policies for the node; `incidents.after`; \
            and for a job, `schedule`, `timezone`, \
            `every`, `grace`, and `max_duration`. A job that is listed with a schedule or an interval is expected.
            """, default: "none")
}
