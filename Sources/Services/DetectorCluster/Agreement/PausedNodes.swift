import PhiAccrual
import PhiDetectorService

/// Whether paused nodes are still heard. A pause freezes their verdicts, and presence must not wait for its end.
struct PausedNodes: Sendable {
    enum State: Sendable {
        /// The detector has not said yet, or has not heard the node since its own start.
        case unknown
        case heard
        /// It lasts until a heartbeat: the end of a pause gives the node a new timeout, but is no sign of life.
        case away
    }
    private struct Entry {
        var state = State.unknown
        /// When it was paused, or was found to be away. A later heartbeat is a sign of life.
        var since: Instant
        var nextCheck: Instant
        /// The timeout after which it was found to be away.
        var timeout: Duration?
    }
    private var nodes: [NodeIdentity: Entry] = [:]

    /// Bounds the work of the detector loop while a whole fleet is paused.
    private static let checksPerSecond = 5000

    /// Nil if the node's verdict is up to date.
    subscript(node: NodeIdentity) -> State? { nodes[node]?.state }

    /// Adds to an opinion that the node is away at this level, if it is.
    func amend(_ opinion: inout Opinion, on node: NodeIdentity, level: Int) {
        guard let entry = nodes[node], entry.state == .away else { return }
        opinion.isAway = true
        let stated = opinion.timeouts
        opinion.timeouts = opinion.levels.indices.map {
            stated?[$0] ?? ($0 == level ? entry.timeout?.nanoseconds.seconds : nil)
        }
    }

    mutating func insert(_ node: NodeIdentity, at now: Instant) {
        nodes[node, default: Entry(since: now, nextCheck: now)].nextCheck = now
    }
    mutating func remove(_ node: NodeIdentity) { nodes[node] = nil }

    /// The nodes to ask the detector about.
    mutating func dequeueDue(at now: Instant) -> [NodeIdentity] {
        let due = nodes.compactMap { $1.nextCheck <= now ? $0 : nil }
        let next = now + .seconds(nodes.count / Self.checksPerSecond)
        for node in due { nodes[node]?.nextCheck = next }
        return due.sortedByName()
    }

    /// - Parameter silence: Nil if the detector does not know the node.
    /// - Returns: Whether the node's state has changed.
    mutating func note(_ silence: ClusterLink.Silence?, of node: NodeIdentity, level: Int) -> Bool {
        guard let entry = nodes[node] else { return false }
        guard let silence, silence.levels.indices.contains(level) else { return nodes.removeValue(forKey: node) != nil }
        let (timeout, deadline, isSuspected) = silence.levels[level]
        let isHeard = silence.lastArrival.map { arrival in
            guard let timeout else { return arrival > entry.since }
            return silence.at - arrival < timeout && (entry.state != .away || arrival > entry.since)
        }
        if !silence.isPaused {
            if isHeard == true || entry.state == .heard || isSuspected { nodes[node] = nil }
        } else if isHeard == true {
            nodes[node]?.state = .heard
            // Not later than a minute, so that the end of the pause is noticed.
            nodes[node]?.nextCheck = max(entry.nextCheck, min(deadline ?? silence.at, silence.at + .seconds(60)))
        } else if let deadline, deadline < silence.at, entry.state != .away {
            nodes[node] = Entry(state: .away, since: silence.at, nextCheck: entry.nextCheck, timeout: timeout)
        }
        return self[node] != entry.state
    }
}
