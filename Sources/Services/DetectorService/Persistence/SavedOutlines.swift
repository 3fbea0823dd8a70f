import PhiAccrual

/// Remembers how each node was when it was last persisted, and says whether a restart could do with that. Pure.
///
/// A restart assumes that a node which was on time has gone on sending. So a healthy node's stored state stays good while its timeouts
/// stay the same. It is still refreshed now and then, because a detector that is killed every hour should go on learning.
struct SavedOutlines {
    enum Change {
        case none
        /// Only what was learned is out of date.
        case statistics
        /// A restart would judge the node's present silence wrongly.
        case facts
    }

    private struct Saved {
        let key: NodeKey
        let firstSavedAt: Instant
        let at: Instant
        let facts: Int
        let lastArrival: Instant
        /// These three are in nanoseconds.
        let interval: Float
        let firstTimeout: Float
        let lastTimeout: Float
        let round: Int16
    }

    static let refreshInterval = Duration.seconds(20 * 60)
    /// A young node learns quickly, so it is also refreshed at these ages.
    private static let earlyRefreshes: [Duration] = [.seconds(4), .seconds(16), .seconds(64), .seconds(256)]
    /// The factors by which a time may change and still count as the same. On a lossy link, timeouts rise and fall all the time. A stored
    /// timeout that is too short would blame a living node, so a rise counts sooner than a fall.
    private static let sameInterval: ClosedRange<Float> = 0.9...1.1
    private static let sameTimeout: ClosedRange<Float> = 0.65...1.2

    /// By slot.
    private var nodes: [Saved?] = []

    func change(of node: NodeOutline, at now: Instant) -> Change {
        guard let saved = self[node], saved.facts == node.facts else { return .facts }
        if node.isCountingDown, now - saved.at >= Self.expendableSilence(of: node, saved) { return .facts }
        // A restart would wait for a heartbeat that has come early.
        let storedSilence = Float((now + SelfObservation.reconnectionTime - saved.lastArrival).nanoseconds)
        if node.lastArrival != saved.lastArrival, storedSilence < saved.interval { return .facts }

        let isSame =
            Self.sameInterval.contains(Self.factor(from: saved.interval, to: node.interval.nanoseconds))
            && Self.sameTimeout.contains(Self.factor(from: saved.firstTimeout, to: node.timeouts.first))
            && Self.sameTimeout.contains(Self.factor(from: saved.lastTimeout, to: node.timeouts.last))
        return isSame && saved.round == Self.round(at: now, since: saved.firstSavedAt) ? .none : .statistics
    }

    mutating func note(persisted node: NodeOutline, at now: Instant) {
        let first = self[node]?.firstSavedAt ?? now
        while nodes.count <= node.slot { nodes.append(nil) }
        nodes[node.slot] = Saved(
            key: node.key, firstSavedAt: first, at: now, facts: node.facts, lastArrival: node.lastArrival,
            interval: Float(node.interval.nanoseconds), firstTimeout: Float(node.timeouts.first),
            lastTimeout: Float(node.timeouts.last), round: Self.round(at: now, since: first))
    }

    private subscript(node: NodeOutline) -> Saved? {
        node.slot < nodes.count && nodes[node.slot]?.key == node.key ? nodes[node.slot] : nil
    }

    /// How much of a countdown a kill may forget. After a restart, a healthy node counts down until its next heartbeat, which may be
    /// a day away. Most of what a run has observed must still be kept, or a series of kills would hide a dead node.
    private static func expendableSilence(of node: NodeOutline, _ saved: Saved) -> Duration {
        let listened = saved.at - node.lastArrival
        return listened < node.interval ? listened / 8 : .zero
    }

    private static func factor(from saved: Float, to time: Int64) -> Float { max(1, Float(time)) / max(1, saved) }

    /// It changes when a refresh is due. All older nodes are due together, because neighbours share the pages of the database.
    private static func round(at now: Instant, since first: Instant) -> Int16 {
        let age = now - first
        guard age >= refreshInterval else { return Int16(-1 - earlyRefreshes.count { $0 <= age }) }
        return Int16(truncatingIfNeeded: now.nanoseconds / refreshInterval.nanoseconds) & .max
    }
}
