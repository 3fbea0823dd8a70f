import PhiAccrual
import PhiEvents

/// The changed announcements that the detector has yet to get.
///
/// A node has the labels of the sender that speaks for it. During a rolling deploy, the old process still announces its own labels
/// under the same name. So new labels count only if the detector accepts the heartbeat that carries them. Otherwise they wait here,
/// in case their sender takes the node over.
struct SenderAnnouncements {
    private struct Entry {
        let announcement: NodeAnnouncement
        let heartbeat: Heartbeat
        /// The node's sender before the batch. It is nil if the entry needs no verdict on its heartbeat.
        var senderBefore: AcceptedSender?
    }

    private var batch: [Entry] = []
    private var rivals: [NodeKey: Rivals] = [:]

    mutating func append(_ announcement: NodeAnnouncement, of heartbeat: Heartbeat) {
        batch.append(Entry(announcement: announcement, heartbeat: heartbeat))
    }

    func identity(of key: NodeKey) -> NodeIdentity? { batch.last { $0.announcement.key == key }?.announcement.identity }

    mutating func removeFromBatch(where isRefused: (NodeKey) -> Bool) {
        batch.removeAll { isRefused($0.announcement.key) }
    }

    mutating func forget(_ key: NodeKey) { rivals[key] = nil }

    /// Whether the two calls below have nothing to do.
    var isIdle: Bool { batch.isEmpty && rivals.isEmpty }

    /// The announcements that the detector gets before the heartbeats of the batch: those of new nodes, of later starts, and of failures.
    /// - Parameter sender: Returns nil for a node that has no name yet, or was not heard.
    mutating func beforeHeartbeats(sender: (NodeKey) -> AcceptedSender?) -> [NodeAnnouncement] {
        var newest: [NodeKey: UInt32] = [:]
        var failed: Set<NodeKey> = []
        var ready: [NodeAnnouncement] = []
        for index in batch.indices {
            let heartbeat = batch[index].heartbeat
            // Any program may report that a node has failed.
            if heartbeat.report == .failed {
                failed.insert(heartbeat.key)
                ready.append(batch[index].announcement)
            } else if let known = sender(heartbeat.key), !heartbeat.isOfLaterStart(than: known.incarnation) {
                batch[index].senderBefore = known
            } else if !failed.contains(heartbeat.key) {
                let rival = newest[heartbeat.key] ?? heartbeat.incarnation
                guard heartbeat.incarnation == rival || heartbeat.isOfLaterStart(than: rival) else { continue }
                newest[heartbeat.key] = heartbeat.incarnation
                ready.append(batch[index].announcement)
            }
        }
        return ready
    }

    /// Ends the batch, once the detector has judged its heartbeats. Returns the other announcements that count.
    mutating func after(_ heartbeats: [Heartbeat], at now: Instant, sender: (NodeKey) -> AcceptedSender?)
        -> [NodeAnnouncement]
    {
        var ready: [NodeAnnouncement] = []
        for heartbeat in heartbeats where rivals[heartbeat.key] != nil {
            guard let present = sender(heartbeat.key) else { continue }
            if let winner = followRivals(of: heartbeat.key, present, at: now) { ready.append(winner) }
        }
        for entry in batch {
            let key = entry.heartbeat.key
            guard let before = entry.senderBefore, let present = sender(key) else { continue }
            if !present.hasSent(entry.heartbeat, after: before) {
                rivals[key] = Rivals(
                    entry.announcement, of: entry.heartbeat, beside: present, after: rivals[key], at: now)
            } else if rivals[key]?.hasTwin(announcing: entry.announcement) != true {
                ready.append(entry.announcement)
            }
        }
        batch.removeAll(keepingCapacity: true)
        return ready
    }

    /// Returns the announcement of a rival that has taken the node over.
    private mutating func followRivals(of key: NodeKey, _ present: AcceptedSender, at now: Instant) -> NodeAnnouncement?
    {
        guard var known = rivals.removeValue(forKey: key) else { return nil }
        if present.life != known.accepted.life {
            return present.incarnation == known.lastIncarnation ? known.last : nil
        }
        known.noteHeartbeat(present)
        if now < known.end { rivals[key] = known }
        return nil
    }
}

/// The senders under one name whose labels have arrived with discarded heartbeats.
///
/// A twin is a rival that started in the same second as the accepted sender. Both use the same numbers, so the detector accepts
/// whichever heartbeat comes first. The labels of a twin therefore do not count, even when it wins, until only one sender is left.
private struct Rivals {
    let last: NodeAnnouncement
    let lastIncarnation: UInt32
    /// When they count as gone, unless another of their announcements is discarded.
    let end: Instant
    private(set) var accepted: AcceptedSender
    /// The hashes of the twins' announcements.
    private var twins: [Int]
    private var heartbeatsSinceDiscard = 0

    private static let maxTwins = 64
    /// Senders announce themselves every ten seconds, or with each heartbeat if those are rarer.
    private static let announcementInterval = Duration.seconds(10)
    private static let announcementsToForget = 30
    private static let heartbeatsOfSingleSender = 4

    init(
        _ announcement: NodeAnnouncement, of heartbeat: Heartbeat, beside accepted: AcceptedSender,
        after earlier: Rivals?,
        at now: Instant
    ) {
        last = announcement
        lastIncarnation = heartbeat.incarnation
        let interval = max(Self.announcementInterval, .nanoseconds(heartbeat.announcedInterval))
        end = now + interval * Self.announcementsToForget
        self.accepted = accepted
        twins = earlier?.twins ?? []
        if heartbeat.incarnation == accepted.incarnation, !hasTwin(announcing: announcement) {
            twins = twins.suffix(Self.maxTwins - 1) + [announcement.hashValue]
        }
    }

    func hasTwin(announcing announcement: NodeAnnouncement) -> Bool { twins.contains(announcement.hashValue) }

    mutating func noteHeartbeat(_ present: AcceptedSender) {
        if present.discarded != accepted.discarded {
            heartbeatsSinceDiscard = 0
        } else if present.sequence != accepted.sequence {
            heartbeatsSinceDiscard += 1
        }
        accepted = present
        if heartbeatsSinceDiscard >= Self.heartbeatsOfSingleSender { twins = [] }
    }
}
