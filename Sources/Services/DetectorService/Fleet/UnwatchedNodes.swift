import PhiAccrual
import PhiEvents

/// The new nodes that a limit has refused, and that the detector has not admitted since. Their failure would go unnoticed.
///
/// A refused node that falls silent may be dead, or may be a job that runs once a day. So silence alone does not end its entry.
/// That takes its admission, its goodbye, or a minute in which it could have got in.
struct UnwatchedNodes {
    /// What people must be told.
    struct Report: Equatable {
        /// A sentence for each limit that leaves nodes unwatched.
        var summaries: [ServiceLimit: String] = [:]
        /// Whether the detector has had no room since its start, and does not know whom an earlier run has refused.
        var isFullSinceStart = true
    }
    private struct Entry {
        /// Nil until the node has announced its name.
        var name: NodeIdentity?
        var limit: ServiceLimit
        let number: Int
        /// When it was last refused, or would have been.
        var lastRefusal: Instant
    }

    /// Further nodes are noted when they try again. The alert is open anyway.
    private static let maxCount = 1000
    /// It is longer than the wait of the alert, so that a single refusal is told too.
    private static let memory = Duration.seconds(60)

    private var entries: [NodeKey: Entry] = [:]
    private var lastNumber = 0
    /// The detector's count of `tooManyNodes` after the last batch.
    private var refusedHeartbeats: Int64 = 0
    private var isFullSinceStart = true

    private var names: [NodeIdentity] { entries.values.sorted { $0.number < $1.number }.compactMap(\.name) }

    /// - Parameter isExpected: An expected node is always noted, because it may never try again.
    mutating func note(
        _ key: NodeKey, named name: NodeIdentity?, refusedBy limit: ServiceLimit, isExpected: Bool = false,
        at now: Instant
    ) {
        isFullSinceStart = false
        guard entries.count < Self.maxCount || entries[key] != nil || isExpected else { return }
        lastNumber += 1
        var entry = entries[key] ?? Entry(limit: limit, number: lastNumber, lastRefusal: now)
        entry.name = name ?? entry.name
        entry.limit = limit
        entry.lastRefusal = now
        entries[key] = entry
    }

    /// Call it after the detector has got a batch.
    @inline(always) mutating func note(_ batch: [Heartbeat], givenTo detector: borrowing Detector, at now: Instant) {
        let before = exchange(&refusedHeartbeats, with: detector.heartbeatCounts[.tooManyNodes])
        let wasRefused = refusedHeartbeats > before
        guard wasRefused || !entries.isEmpty else { return }
        for heartbeat in batch {
            if heartbeat.isLeaving {
                remove(heartbeat.key)
            } else if wasRefused, !detector.knows(heartbeat.key) {
                note(heartbeat.key, named: nil, refusedBy: .nodes, at: now)
            }
        }
    }

    mutating func remove(_ key: NodeKey) { entries[key] = nil }

    /// Call it about once a second. An expected node that was refused may never send, so it gets its place here.
    static func review(in fleet: inout WatchedFleet, at now: Instant) -> Report {
        for node in fleet.unwatched.names where fleet.isConfigured(node) && !fleet.detector.knows(NodeKey(of: node)) {
            guard fleet.recorded.hasRoom(at: now) else { break }
            fleet.expect(node, at: now)
        }
        let hasRoom = fleet.recorded.hasRoom(at: now)
        var nodes = exchange(&fleet.unwatched, with: UnwatchedNodes())
        let report = nodes.review(hasRoom: hasRoom, at: now) { fleet.detector.knows($0) || !fleet.watches($0) }
        fleet.unwatched = nodes
        return report
    }

    /// - Parameters:
    ///   - hasRoom: Whether a new node would get a place now.
    ///   - isWatched: Whether this detector watches a node, or leaves it to another shard.
    private mutating func review(hasRoom: Bool, at now: Instant, isWatched: (NodeKey) -> Bool) -> Report {
        if hasRoom { isFullSinceStart = false }
        for key in Array(entries.keys) {
            if !hasRoom, entries[key]?.limit == .nodes { entries[key]?.lastRefusal = now }
            if isWatched(key) || now - (entries[key]?.lastRefusal ?? now) >= Self.memory { entries[key] = nil }
        }
        var report = Report(isFullSinceStart: isFullSinceStart)
        for (limit, refused) in Dictionary(grouping: entries.values, by: \.limit) {
            // The node that has waited longest, so that a flood does not keep changing the sentence.
            let first = refused.filter { $0.name != nil }.min { $0.number < $1.number }?.name
            var nodes = "new nodes"
            if let first { nodes = refused.count > 1 ? "\(first) and other new nodes" : "\(first)" }
            report.summaries[limit] = limit.summary(unwatched: nodes)
        }
        return report
    }
}
