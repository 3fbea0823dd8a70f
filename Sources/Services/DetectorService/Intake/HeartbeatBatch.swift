import PhiAccrual
import PhiEvents

/// The heartbeats that get one timestamp, with the names, labels, and reasons that came with them. It gives them to the detector in
/// the order in which the detector needs them.
struct HeartbeatBatch {
    private(set) var heartbeats: [Heartbeat] = []
    /// Whether some frames in `heartbeats` are pings in the compact form.
    private var hasNamelessPings = false
    private var announced = SenderAnnouncements()
    /// The reasons that must get the time of the batch.
    private var reasons: [FailureReason] = []
    /// What the nodes have announced in earlier batches.
    private var announcements = NodeAnnouncements()

    init(capacity: Int) { heartbeats.reserveCapacity(capacity) }

    // MARK: Filling

    @inline(__always) mutating func append(_ heartbeat: Heartbeat) {
        heartbeats.append(heartbeat)
        if heartbeat.isPing { hasNamelessPings = true }
    }

    /// Adds an announcement that has changed.
    mutating func append(_ announcement: NodeAnnouncement, of heartbeat: Heartbeat) {
        announced.append(announcement, of: heartbeat)
        // The labels may change back within this batch.
        announcements.forget(heartbeat.key)
    }

    mutating func append(_ reason: FailureReason) { reasons.append(reason) }

    /// The announcement in a frame; nil if it is unchanged.
    func parseIfChanged(in frame: UnsafeRawBufferPointer, of key: NodeKey) throws(MalformedHeartbeat)
        -> NodeAnnouncement?
    {
        try announcements.parseIfChanged(in: frame, of: key)
    }

    func isChanged(_ announcement: NodeAnnouncement) -> Bool { !announcements.contains(announcement) }

    /// The name that a node has announced in this batch.
    func identity(of key: NodeKey) -> NodeIdentity? { announced.identity(of: key) }

    func lastReason(of node: NodeIdentity) -> String? { reasons.last { $0.node == node }?.text }

    // MARK: Removing

    /// Keeps only these of its heartbeats, and drops the announcements of the refused nodes.
    mutating func keep(_ kept: [Heartbeat], refusing isRefused: (NodeKey) -> Bool) {
        heartbeats = kept
        announced.removeFromBatch(where: isRefused)
    }

    /// The node's next announcement is news even if it equals the last one.
    mutating func readNextAnnouncement(of key: NodeKey) { announcements.forget(key) }

    mutating func forget(_ key: NodeKey) {
        announcements.forget(key)
        announced.forget(key)
    }

    // MARK: Applying

    /// Gives the batch to the detector, and empties it.
    mutating func apply(to fleet: inout WatchedFleet, at now: Instant) {
        if !announced.isIdle {
            let changed = announced.beforeHeartbeats { fleet.detector.sender(of: $0) }
            announce(changed, to: &fleet, at: now)
        }
        for reason in reasons { reason.apply(to: &fleet, at: now) }
        reasons.removeAll()
        if exchange(&hasNamelessPings, with: false) {
            for input in DetectorInput.separatingPings(in: heartbeats, at: now) { fleet.apply(input) }
        } else if !heartbeats.isEmpty {
            fleet.receive(heartbeats.span, at: now)
        }
        fleet.unwatched.note(heartbeats, givenTo: fleet.recorded.detector, at: now)
        if !announced.isIdle {
            let changed = announced.after(heartbeats, at: now) { fleet.detector.sender(of: $0) }
            announce(changed, to: &fleet, at: now)
        }
        heartbeats.removeAll(keepingCapacity: true)
    }

    private mutating func announce(_ nodes: [NodeAnnouncement], to fleet: inout WatchedFleet, at now: Instant) {
        for node in nodes {
            if fleet.announce(node, at: now) { announcements.keep(node) }
        }
    }
}
