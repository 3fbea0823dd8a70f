import PhiAccrual

/// The nodes whose verdicts people cannot rely on.
struct Doubts: Sendable {
    var missed = MissedNodes()
    /// The nodes whose one detector is gone. Their last verdict stays, and may be wrong.
    var unheard = LastingNodes(after: .seconds(20))

    mutating func advance(to now: Instant) {
        missed.advance(to: now)
        unheard.advance(to: now)
    }
}

/// The nodes that have been in some state for a while. Two detectors rarely notice a change at the same instant.
struct LastingNodes: Sendable {
    private let delay: Duration
    private var since: [NodeIdentity: Instant] = [:]
    private(set) var lasting: [NodeIdentity] = []

    init(after delay: Duration) { self.delay = delay }

    mutating func note(_ node: NodeIdentity, isIncluded: Bool, at now: Instant) {
        since[node] = isIncluded ? since[node] ?? now : nil
    }

    mutating func advance(to now: Instant) { lasting = since.compactMap { now - $1 >= delay ? $0 : nil } }
}
