import PhiAccrual
import PhiHeartbeatProtocol

/// The changed announcements that the detector has yet to get.
///
/// A node has the labels of the sender that speaks for it. During a rolling deploy, the old process still announces its own labels
/// under the same name. Those wait here, and count only if the detector accepts that sender after all.
struct SenderAnnouncements {
    private struct Entry {
        let announcement: NodeAnnouncement
        let incarnation: UInt32
    }
    private static let maxWait = Duration.seconds(60)

    private var batch: [Entry] = []
    private var waiting: [NodeKey: (entry: Entry, since: Instant)] = [:]

    var isAnyWaiting: Bool { !waiting.isEmpty }

    mutating func append(_ announcement: NodeAnnouncement, of heartbeat: Heartbeat) {
        // Any program may report that a node has failed.
        let incarnation = heartbeat.report == .failed ? .max : heartbeat.incarnation
        batch.append(Entry(announcement: announcement, incarnation: incarnation))
    }

    func identity(of key: NodeKey) -> NodeIdentity? { batch.last { $0.announcement.key == key }?.announcement.identity }

    mutating func removeFromBatch(where isRefused: (NodeKey) -> Bool) {
        batch.removeAll { isRefused($0.announcement.key) }
    }

    mutating func forget(_ key: NodeKey) { waiting[key] = nil }

    /// The announcements that the detector gets before the heartbeats of the batch.
    /// - Parameter accepted: The incarnation of the sender that speaks for a node; nil if the node has no name yet.
    mutating func endBatch(at now: Instant, accepted: (NodeKey) -> UInt32?) -> [NodeAnnouncement] {
        guard !batch.isEmpty else { return [] }
        var newest: [NodeKey: UInt32] = [:]
        var ready: [NodeAnnouncement] = []
        for entry in batch {
            let key = entry.announcement.key
            let known = accepted(key)
            if entry.incarnation >= newest[key] ?? known ?? 0 {
                newest[key] = entry.incarnation
                ready.append(entry.announcement)
            } else if known != nil {
                waiting[key] = (entry, now)
            }
        }
        batch.removeAll(keepingCapacity: true)
        return ready
    }

    /// The announcement of a sender that has taken the node over. Call it after the detector has judged a heartbeat of the node.
    mutating func release(_ key: NodeKey, at now: Instant, accepted: (NodeKey) -> UInt32?) -> NodeAnnouncement? {
        guard let (entry, since) = waiting[key] else { return nil }
        let hasTakenOver = accepted(key) == entry.incarnation
        if hasTakenOver || now - since > Self.maxWait { waiting[key] = nil }
        return hasTakenOver ? entry.announcement : nil
    }
}
