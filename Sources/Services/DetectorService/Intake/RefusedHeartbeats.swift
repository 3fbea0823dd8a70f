import PhiAccrual

/// Heartbeats of known nodes that were refused, until the detector is given their numbers.
///
/// They are summed up, so that a peer without rights cannot fill a recording.
struct RefusedHeartbeats {
    private static let interval: Duration = .milliseconds(100)
    private var nodes: [NodeKey: DiscardedHeartbeats] = [:]
    private var next = Instant(nanoseconds: .min)

    mutating func add(_ node: NodeKey, _ outcome: HeartbeatOutcome) {
        nodes[node] = DiscardedHeartbeats(count: 1, outcome: outcome).following(nodes[node])
    }

    /// One input per node; none if the last ones were dequeued a moment ago.
    mutating func dequeue(at now: Instant) -> [DetectorInput] {
        guard !nodes.isEmpty, now >= next else { return [] }
        next = now + Self.interval
        defer { nodes.removeAll(keepingCapacity: true) }
        return nodes.map { .refusal($1, of: $0, at: now) }
    }
}
