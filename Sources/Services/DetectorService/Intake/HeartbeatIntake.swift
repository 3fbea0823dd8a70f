import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiReceivingService

/// Collects frames in batches, checks them and their senders, and follows the connections of nodes.
struct HeartbeatIntake: ~Copyable {
    /// Heartbeats per reading of the clock: a reading costs as much as several cache misses.
    static var batch: Int { 256 }
    /// An estimate of what the loop keeps of a node, with a copy of the detector for `phi tune --what-if`.
    private static var bytesPerNode: Int { 2500 }

    private let surroundings: Surroundings
    /// Whether a carrier is silent, so that any frame of it is news.
    private var awaitsCarriers = false
    /// Nil without keys.
    private var publishers: PublisherGate?
    private let hasKeys: Bool
    private var refused = RefusedHeartbeats()
    private var present = HeartbeatBatch(capacity: Self.batch)
    private var pings = ReceivedPings()
    private var frequentPings = FrequentPings()
    private(set) var malformed = RateLimitedLog<MalformedHeartbeat>()
    private var connections: ConnectionIntake
    private var movedNodes: MovedNodes
    /// Their descriptors, as of the last `noteUsage`.
    private(set) var largestConnections: [Int32] = []
    private var newNodes: NewNodeGate
    /// The connections of the present batch's heartbeats, while new nodes are checked.
    private var sources: [Connections.ConnectionID?] = []
    /// The highest number of nodes so far.
    private var mostNodes = 0
    /// Number of heartbeats without room for their node that were noted.
    private var notedRefusals: Int64 = 0
    private var limitNotes: [LimitLedger.Note] = []
    /// The shards to receive, until that is ordered.
    private var shards: Set<UInt8>?
    private var heartbeatsOfTurn = 0
    /// The nodes whose pings arrived since `dequeuePinged`.
    private var pinged: [NodeKey] = []

    init(
        newNodes: ServiceConfiguration.NewNodeRate?, agent: NodeIdentity?, movedNodes: MovedNodes,
        _ surroundings: Surroundings
    ) {
        self.surroundings = surroundings
        self.newNodes = NewNodeGate(newNodes, at: surroundings.now)
        publishers = PublisherGate(surroundings.access)
        hasKeys = publishers != nil
        connections = ConnectionIntake(agent: agent, surroundings.access)
        self.movedNodes = movedNodes
    }

    /// Changes the shards that a cluster has assigned.
    mutating func receiveOnly(_ shards: Set<UInt8>) { self.shards = shards }

    mutating func dequeueOrders(into effects: inout Detection.Effects) {
        if shards != nil { effects.shards = shards.take() }
        if !limitNotes.isEmpty { effects.limits += exchange(&limitNotes, with: []) }
    }

    /// The node has got labels from elsewhere, so its next announcement is news even if it equals the last one.
    mutating func readNextAnnouncement(of key: NodeKey) { present.readNextAnnouncement(of: key) }

    func hasOwnConnection(_ key: NodeKey) -> Bool { connections.table.hasOwnConnection(key) }

    /// Drops what it keeps of a node that the detector has forgotten.
    mutating func forget(_ key: NodeKey) {
        present.forget(key)
        frequentPings.forget(key)
        connections.table.forget(key)
        publishers?.forget(key)
    }

    // MARK: Heartbeats

    // Here and below, the fleet is not changed: `inout` saves a copy.
    mutating func beginBatch(for fleet: inout WatchedFleet) {
        publishers?.followRules()
        awaitsCarriers = fleet.detector.hasStalledCarriers
    }

    @inline(__always) mutating func receive(
        _ message: borrowing some IncomingFrame & ~Copyable, as part: FrameSkipper.Frame, from index: Int,
        for fleet: inout WatchedFleet
    ) {
        if awaitsCarriers { connections.noteFrame(message, from: index) }
        switch part {
        case .whole: read(message, from: index, for: &fleet)
        case .first: malformed.dropped(for: .multipart, at: surroundings.now, logger: surroundings.logger)
        case .skipped: break
        }
    }

    /// Adds a heartbeat that came by HTTP to the batch. For the limit on new nodes, all of these are one connection.
    mutating func append(_ heartbeat: Heartbeat, of call: HeartbeatCall, for fleet: inout WatchedFleet) {
        if heartbeat.isLeaving, !fleet.detector.knows(heartbeat.key) { return fleet.unwatched.remove(heartbeat.key) }
        present.append(heartbeat)
        if newNodes.isChecking { sources.append(nil) }
        connections.noteOtherWay(of: heartbeat.key, in: &fleet)
        if let reason = call.reason { present.append(reason) }
        // A goodbye or a failure report without labels must not take from its alert the labels by which that is routed.
        let isNews = call.report == .alive ? present.isChanged(call.node) : fleet.isNews(inPing: call.node)
        if isNews { present.append(call.node, of: heartbeat) }
    }

    var hasBatch: Bool { !present.heartbeats.isEmpty || !pings.isEmpty }

    /// Gives the batch to the detector.
    mutating func applyBatch(to fleet: inout WatchedFleet, at now: Instant) {
        if newNodes.isChecking { refuseNewNodes(of: &fleet, at: now) }
        let addedBefore = fleet.detector.addedCount
        heartbeatsOfTurn += present.heartbeats.count
        present.apply(to: &fleet, at: now)
        newNodes.began(newNodes.isChecking ? 0 : fleet.detector.addedCount - addedBefore, at: now)
        for entry in pings.dequeue() {
            heartbeatsOfTurn += 1
            fleet.sharing?.report(.ping(PendingPing(entry.ping, isBroadcast: true)))
            if fleet.sharing == nil { _ = admit(PendingPing(entry.ping), from: entry.source, to: &fleet, at: now) }
            guard let problem = entry.problem, fleet.sharing != nil || fleet.detector.knows(entry.ping.node.key) else {
                continue
            }
            fleet.report(invalidOptions: problem, of: entry.ping.node.identity)
        }
    }

    /// After the last batch of the turn that began at `start`. Returns the number of its heartbeats.
    mutating func endTurn(since start: Instant, _ fleet: inout WatchedFleet) -> Int {
        for input in refused.dequeue(at: start) { fleet.apply(input) }
        return exchange(&heartbeatsOfTurn, with: 0)
    }

    private mutating func read(
        _ message: borrowing some IncomingFrame & ~Copyable, from index: Int, for fleet: inout WatchedFleet
    ) {
        do throws(MalformedHeartbeat) {
            let (heartbeat, announces) = try message.withUnsafeBytes {
                (bytes) throws(MalformedHeartbeat) in try HeartbeatFrame.decode(bytes)
            }
            if movedNodes.excludes(heartbeat.key) { return }
            if heartbeat.isPing, announces {
                return try readPing(heartbeat, in: message, from: index, for: &fleet)
            }
            let announcement = announces ? try announcement(of: heartbeat.key, in: message) : nil
            if hasKeys, !isAuthorized(message, for: heartbeat.key, announced: announcement?.identity, in: &fleet) {
                return connections.noteFrame(message, from: index)
            }
            if heartbeat.isPing, isRefusedPing(message, from: index, of: fleet.detector.identity(of: heartbeat.key)) {
                return
            }
            if heartbeat.isPing, passesToCluster(namelessPing: heartbeat, for: &fleet) { return }
            present.append(heartbeat)
            if newNodes.isChecking { sources.append(source(of: message, at: index)) }
            if heartbeat.isPing { pinged.append(heartbeat.key) }
            guard announces else { return }
            noteConnection(of: heartbeat.key, in: message, from: index, in: &fleet)
            // A goodbye from an unknown node needs no slot.
            guard let announcement, !heartbeat.isLeaving || fleet.detector.knows(heartbeat.key) else { return }
            present.append(announcement, of: heartbeat)
        } catch {
            if error == .unknownFlags, readSideFrame(message, from: index, for: &fleet) { return }
            malformed.dropped(for: error, at: surroundings.now, logger: surroundings.logger)
        }
    }

    /// The message announces a node.
    private mutating func noteConnection(
        of key: NodeKey, in message: borrowing some IncomingFrame & ~Copyable, from index: Int, hasTarget: Bool = false,
        in fleet: inout WatchedFleet
    ) {
        let isNew = connections.note(
            key, namedIn: message, from: index, hasKeys: hasKeys, hasTarget: hasTarget, in: &fleet)
        if isNew { noteIfWithoutKey(fleet.detector.identity(of: key), message) }
    }

    private func noteIfWithoutKey(_ node: NodeIdentity?, _ message: borrowing some IncomingFrame & ~Copyable) {
        if let node, message.peer == nil { surroundings.access.noteAdmissionWithoutKey(of: node) }
    }

    private func source(of message: borrowing some IncomingFrame & ~Copyable, at index: Int) -> Connections
        .ConnectionID?
    {
        message.sourceFileDescriptor.map { .init(socket: index, descriptor: $0) }
    }

    @inline(never) private mutating func readPing(
        _ heartbeat: Heartbeat, in message: borrowing some IncomingFrame & ~Copyable, from index: Int,
        for fleet: inout WatchedFleet
    ) throws(MalformedHeartbeat) {
        let node = try message.withUnsafeBytes { (frame) throws(MalformedHeartbeat) in
            let tail = UnsafeRawBufferPointer(rebasing: frame[HeartbeatFrame.compactSize...])
            return try NodeAnnouncement(decoding: tail, key: heartbeat.key)
        }
        if hasKeys, !isAuthorized(message, for: node.key, announced: node.identity, in: &fleet) { return }
        if isRefusedPing(message, from: index, of: node.identity) { return }
        noteIfWithoutKey(node.identity, message)
        let reason =
            present.lastReason(of: node.identity)
            ?? fleet.failures.text(beforeReportOf: node.identity, at: surroundings.now)
        let output = pings.takeOutput(of: node.key)
        append(Ping(heartbeat, of: node, reason: reason, output: output), in: message, from: index)
    }

    /// Other users of this machine may send heartbeats without a key, but no pings.
    @inline(never) private func isRefusedPing(
        _ message: borrowing some IncomingFrame & ~Copyable, from index: Int, of node: NodeIdentity?
    ) -> Bool {
        guard index == 0, message.peer == nil else { return false }
        return surroundings.access.refusesPingWithoutKey(of: node, from: message.sourceFileDescriptor)
    }

    /// A job closes its own connection after each ping, so that closing is no evidence.
    private mutating func append(_ ping: Ping, in message: borrowing some IncomingFrame & ~Copyable, from index: Int) {
        let id = source(of: message, at: index)
        pings.append(ping, from: id)
        if let id { connections.note(pingOf: ping.node.key, in: message, at: id, hasKeys: hasKeys) }
    }

    @inline(never) private mutating func passesToCluster(
        namelessPing ping: Heartbeat, for fleet: inout WatchedFleet
    ) -> Bool {
        guard fleet.sharing != nil, let name = fleet.detector.identity(of: ping.key),
            let node = try? NodeAnnouncement(identity: name, labels: [:])
        else { return false }
        pings.append(Ping(ping, of: node, reason: nil), from: nil)
        return true
    }

    /// - Returns: Whether the message is a `SideFrame`.
    private mutating func readSideFrame(
        _ message: borrowing some IncomingFrame & ~Copyable, from index: Int, for fleet: inout WatchedFleet
    )
        -> Bool
    {
        guard let frame = message.withUnsafeBytes({ SideFrame(decoding: $0) }) else { return false }
        connections.noteFrame(message, from: index)
        if movedNodes.excludes(frame.node.key) { return true }
        if hasKeys, !isAuthorized(message, for: frame.node.key, announced: frame.node.identity, in: &fleet) {
            return true
        }
        if frame.kind != .reason, isRefusedPing(message, from: index, of: frame.node.identity) { return true }
        switch frame.kind {
        case .jobOptions: pings.note(optionsIn: frame)
        case .start: append(Ping(.started, of: frame.node, interval: frame.interval), in: message, from: index)
        case .reason:
            if let piece = frame.node.labels["output"] { pings.note(output: piece, of: frame.node.key) }
            guard let reason = FailureReason(frame) else { break }
            // A prober whose targets all hang sends nothing else.
            if reason.target != nil {
                noteConnection(of: frame.node.key, in: message, from: index, hasTarget: true, in: &fleet)
            }
            if let heartbeat = fleet.acceptProvisionalHeartbeat(in: reason, at: surroundings.now) {
                present.append(heartbeat)
                if newNodes.isChecking { sources.append(source(of: message, at: index)) }
            }
            // The batch gets a later time, and a reason counts only if it is no older than its node's last heartbeat.
            if present.heartbeats.contains(where: { $0.key == frame.node.key }) {
                present.append(reason)
            } else {
                reason.apply(to: &fleet, at: surroundings.now)
            }
        }
        return true
    }

    private func announcement(of key: NodeKey, in message: borrowing some IncomingFrame & ~Copyable)
        throws(MalformedHeartbeat) -> NodeAnnouncement?
    {
        try message.withUnsafeBytes { (frame) throws(MalformedHeartbeat) in
            try present.parseIfChanged(in: frame, of: key)
        }
    }

    // MARK: Pings

    /// Gives the detector a ping that came by HTTP or from the cluster. For the limit on new nodes, all of these are one connection.
    mutating func apply(_ next: PendingPing, to fleet: inout WatchedFleet, at now: Instant) -> PingOutcome {
        fleet.watches(next.ping.node.key) ? admit(next, from: nil, to: &fleet, at: now) : .otherShard
    }

    private mutating func admit(
        _ pending: PendingPing, from source: Connections.ConnectionID?, to fleet: inout WatchedFleet,
        at now: Instant
    ) -> PingOutcome {
        let ping = pending.ping
        let key = ping.node.key
        let isNew = !fleet.detector.knows(key)
        if isNew, ping.report == .leaving {
            fleet.unwatched.remove(key)
            return .accepted
        }
        if isNew, newNodes.isChecking {
            let isFromRelay = isRelay(source, in: &fleet)
            guard newNodes.admits(from: source, at: now, isRelay: { isFromRelay }) else {
                fleet.unwatched.note(key, named: ping.node.identity, refusedBy: .newNodes, at: now)
                return refuse(by: .newNodes)
            }
        }
        if fleet.isNews(inPing: ping.node) {
            guard fleet.announce(ping.node, at: now) else { return refuse(by: .nodes) }
            present.readNextAnnouncement(of: key)
        }
        fleet.receive(ping, sentAt: pending.sentAt, at: now)
        if frequentPings.isFirstTooFrequent(ping, at: now), fleet.detector.inspector.job(of: key, at: now) != nil {
            surroundings.logger.warning("\(FrequentPings.warning(about: ping.node.identity))")
        }
        newNodes.began(isNew && !newNodes.isChecking ? 1 : 0, at: now)
        pinged.append(key)
        return isNew ? .registered : .accepted
    }

    private mutating func refuse(by limit: ServiceLimit) -> PingOutcome {
        limitNotes.append(.refused(1, by: limit))
        return .refused(by: limit)
    }

    /// Another detector has received their pings.
    mutating func noteChanges(ofJobs keys: [NodeKey]) { pinged += keys }

    /// The nodes whose pings arrived since the last call, by any way.
    mutating func dequeuePinged() -> [NodeKey] { pinged.isEmpty ? [] : exchange(&pinged, with: []) }

    // MARK: Limits

    /// Notes how many nodes there are, heartbeats of new ones for which there was no room, and the largest connections.
    mutating func noteUsage(of fleet: inout WatchedFleet, down: Set<NodeKey>, at now: Instant) {
        largestConnections = connections.table.largest
        if movedNodes.update(down: down, in: &fleet, at: now) { receiveOnly(movedNodes.firstBytes) }
        // Places of forgotten nodes are used again, and not given back.
        mostNodes = max(mostNodes, fleet.detector.nodeCount)
        let bytes = mostNodes * Self.bytesPerNode + fleet.recorded.recentBytes
        limitNotes.append(.usage(nodes: fleet.detector.nodeCount, bytes: bytes))
        let refused = fleet.detector.heartbeatCounts[.tooManyNodes]
        limitNotes.append(.refused(Int(refused - notedRefusals), by: .nodes))
        notedRefusals = refused
    }

    /// Whether the sender of the message may publish for a node.
    /// - Parameter announced: The name in the message, if the announcement has changed.
    @inline(__always) private mutating func isAuthorized(
        _ message: borrowing some IncomingFrame & ~Copyable, for node: NodeKey, announced name: NodeIdentity?,
        in fleet: inout WatchedFleet
    ) -> Bool {
        guard let peer = message.peer else { return true }  // the prober or the agent of this process
        if name == nil, publishers?.hasAdmitted(peer, for: node) == true { return true }
        let (known, address) = (fleet.detector.identity(of: node), message.property("Peer-Address"))
        let name = name ?? known ?? present.identity(of: node)
        if publishers?.admits(peer, for: node, known: known, announced: name, address: address) == true { return true }
        if known != nil { refused.add(node, publishers?.hasLapsed(peer) == true ? .keyNotValid : .keyNotAllowed) }
        return false
    }

    /// Removes heartbeats of new nodes from the batch if there are too many of them.
    private mutating func refuseNewNodes(of fleet: inout WatchedFleet, at now: Instant) {
        var admitted: Set<NodeKey> = []
        var kept: [Heartbeat] = []
        var gate = NewNodeGate(nil, at: now)
        swap(&gate, &newNodes)  // it asks for connections, which are this value's as well
        for (heartbeat, source) in zip(present.heartbeats, sources) {
            let key = heartbeat.key
            if heartbeat.isLeaving || fleet.detector.knows(key) || admitted.contains(key) {
                kept.append(heartbeat)
            } else if gate.admits(from: source, at: now, isRelay: { isRelay(source, in: &fleet) }) {
                admitted.insert(key)
                kept.append(heartbeat)
            } else {
                fleet.unwatched.note(key, named: present.identity(of: key), refusedBy: .newNodes, at: now)
            }
        }
        swap(&gate, &newNodes)
        limitNotes.append(.refused(present.heartbeats.count - kept.count, by: .newNodes))
        present.keep(kept) { !admitted.contains($0) && !fleet.detector.knows($0) }
        sources.removeAll(keepingCapacity: true)
    }

    /// Whether a connection carries more trusted nodes than one program runs.
    private func isRelay(_ id: Connections.ConnectionID?, in fleet: inout WatchedFleet) -> Bool {
        guard let id else { return false }
        let nodes = connections.table.nodes(at: id)
        return nodes.count > 64 && nodes.prefix(1000).count(where: fleet.detector.trusts) > 64
    }

    // MARK: Connections

    /// Whether a connection has closed that the detector does not know of yet.
    var hasClosedConnections: Bool { connections.table.hasClosed }
    var connectionTable: Connections { connections.table }

    mutating func apply(
        _ changes: [Connections.Change], to fleet: inout WatchedFleet, isDrained: Bool, isReliable: Bool
    ) {
        connections.apply(changes, to: &fleet, isDrained: isDrained, isReliable: isReliable, at: surroundings.now)
    }

    /// A socket was closed on purpose.
    mutating func forgetConnections(at socket: Int) { connections.table.removeAll(at: socket) }
}
