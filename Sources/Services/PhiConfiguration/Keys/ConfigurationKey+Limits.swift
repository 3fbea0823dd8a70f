import PhiAccrual

extension ConfigurationKey {
    static let limits = ConfigurationKey(
        "limits",
        .mapping([
            .init(
                "limits.nodes",
                .automatic(
                    \.limits.nodes, expected: "a whole number from 1 to \(Int32.max), or auto",
                    parse: { try WrittenValue.wholeNumber($0, in: 1...Int(Int32.max)) }, notation: \.description),
                options: [
                    .text(
                        "--max-nodes", help: "Maximum number of nodes (default: what fits into the memory).",
                        example: "10000")
                ],
                meaning: """
                    Maximum number of nodes: 1 to 2147483647. Beyond it, a new node \
                    [replaces one that left or is dead](../explanation/incidents.md#a-full-detector). Without such a node, the \
                    new one is refused, and an alert says so. `auto`: as many as fit into the memory of the machine, the \
                    container, or the systemd unit, and at most a million.
                    """),
            .init(
                "limits.events", .wholeNumber(\.limits.events, in: 1...Int(Int32.max)),
                meaning: "Maximum number of events kept for subscribers that missed some: 1 to 2147483647."),
            .init(
                "limits.history", .duration(\.limits.history),
                meaning: """
                    How long availability and `phi history` can look back. First heartbeats of new nodes are \
                    kept as one number per group and second.
                    """),
            .init(
                "limits.history_size",
                .text(
                    \.limits.historySize, expected: "a size from 1MB on, such as 500MB",
                    parse: { text in
                        let bytes = try ByteCount.parse(text)
                        guard bytes >= 1_000_000 else { throw Unexpected() }
                        return bytes
                    }, notation: { ByteCount.notation($0) }),
                meaning: "Maximum size of this history. The stricter of the two limits applies."),
            .init(
                "limits.memory",
                .automatic(
                    \.limits.memory, expected: "auto, or a size from 64MB on, such as 500MB",
                    parse: { text in
                        let bytes = try ByteCount.parse(text)
                        guard bytes >= 64_000_000 else { throw Unexpected() }
                        return bytes
                    }, notation: { ByteCount.notation($0) }),
                meaning: """
                    Memory above which the detector closes connections that use too much of it: those of peers whose messages \
                    never end, and those of subscribers that do not read their events. `auto`: 128 MiB more than the known \
                    nodes and the stored events need.
                    """),
            .init(
                "limits.new_nodes",
                .optional(
                    \.limits.newNodes, ServiceConfiguration.NewNodeRate(), shorthand: nil,
                    [
                        .init(
                            "limits.new_nodes.rate",
                            .wholeNumber(
                                \.limits.newNodes[or: ServiceConfiguration.NewNodeRate()].rate,
                                in: 1...Int(Int32.max)),
                            meaning: "New nodes per second, on average."),
                        .init(
                            "limits.new_nodes.burst",
                            .wholeNumber(
                                \.limits.newNodes[or: ServiceConfiguration.NewNodeRate()].burst,
                                in: 1...Int(Int32.max)),
                            meaning: "Number of new nodes that are admitted at once."),
                    ]),
                meaning: """
                    How fast new nodes are admitted: a mapping, or `off` (as fast as they come). A single connection gets a \
                    tenth of `rate` and `burst`, until it carries more than 64 trusted nodes, as a relay's does.
                    """, default: "on"),
            .init(
                "limits.connections",
                .automatic(
                    \.limits.connections, expected: "auto, or a whole number from 1 on",
                    parse: { try WrittenValue.wholeNumber($0, in: 1...Int.max) }, notation: \.description),
                meaning: """
                    Maximum number of TCP connections. At the limit, peers cannot connect, and connections that never carried a \
                    heartbeat are closed. `auto`: the system's limit on open files minus 256, or minus a quarter of it if that \
                    is less than 256. It is lower if so many connections would not fit into the memory.
                    """),
            .init(
                "limits.subscriptions", .wholeNumber(\.limits.subscriptions, in: 1...1_000_000),
                meaning: """
                    Maximum number of subscriptions on one connection to `events`. It is enforced in bytes: a connection that sends more than \
                    its subscriptions can need is closed.
                    """),
            .init(
                "limits.replies", .wholeNumber(\.limits.replies, in: 1...1_000_000),
                meaning: """
                    Maximum number of replies that wait for a client of `control` that does not read them. If replies are short, \
                    more of them may wait. Replies beyond that are dropped.
                    """),
            .init(
                "limits.groups", .wholeNumber(\.limits.groups, in: 0...1000),
                meaning:
                    "Number of groups that have metrics under their own names: 0 to 1000. Further groups count as `other`."
            ),
            .init(
                "limits.node_metrics", .wholeNumber(\.limits.nodeMetrics, in: 0...100_000),
                meaning: """
                    Up to this number of nodes, each node has its own metrics: 0 to 100000. With more nodes, only the hundred \
                    worst have them.
                    """),
        ]),
        meaning: "Limits that protect the detector from faulty and hostile peers: a mapping.")
}
