import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import PhiZeroMQ

/// Receives frames from the heartbeat sockets in batches, checks them and their senders, and follows the connections of nodes.
struct HeartbeatIntake: ~Copyable {
    /// Heartbeats per reading of the clock: a reading costs as much as several cache misses.
    static var batch: Int { 256 }
    /// An estimate of what the loop keeps of a node, with a copy of the detector for `phi tune --what-if`.
    private static var bytesPerNode: Int { 2500 }

    private let links: ServiceLinks
    private var sockets: HeartbeatSockets
    /// Whether to close the socket to which nodes connect, and to bind it anew.
    private var mustReset = false
    /// When the loop was last told that nodes cannot connect.
    private var disconnectedAt: Instant
    private var message = Message()
    /// Nil without keys.
    private var publishers: PublisherGate?
    private var refused = RefusedHeartbeats()
    private var present = HeartbeatBatch(capacity: Self.batch)
    private var pings = ReceivedPings()
    private var frequentPings = FrequentPings()
    private(set) var malformed = RateLimitedLog<MalformedHeartbeat>()
    private var connections: ConnectionIntake
    private var movedNodes: MovedNodes
    /// Their descriptors, as of the last `noteUsage`.
    private var largestConnections: [Int32] = []
    private let queueReader: SystemQueueReader
    private var newNodes: NewNodeGate
    /// The connections of the present batch's heartbeats, while new nodes are checked.
    private var sources: [Connections.ConnectionID?] = []
    /// The highest number of nodes so far.
    private var mostNodes = 0
    /// Number of heartbeats without room for their node that `limits` knows of.
    private var notedRefusals: Int64 = 0
    /// Received in this turn, by descriptor, while this is counted.
    private var received: [Int32: Int]?
    private var heartbeatsOfTurn = 0
    /// The nodes whose pings arrived since `dequeuePinged`.
    private var pinged: [NodeKey] = []

    init(
        _ sockets: consuming HeartbeatSockets, newNodes: ServiceConfiguration.NewNodeRate?,
        queueReader: SystemQueueReader, agent: NodeIdentity? = nil, movedNodes: MovedNodes = MovedNodes(),
        _ links: ServiceLinks
    ) {
        self.sockets = sockets
        self.links = links
        self.queueReader = queueReader
        self.newNodes = NewNodeGate(newNodes, at: links.now)
        disconnectedAt = links.now
        publishers = PublisherGate(links.access)
        connections = ConnectionIntake(agent: agent, links)
        self.movedNodes = movedNodes
    }

    var socketCount: Int { sockets.count }
    /// Whether the last wait found nothing in a socket.
    func isQuiet(socket index: Int) -> Bool { sockets.isQuiet(index) }
    borrowing func add(to loop: inout EventLoop) { sockets.add(to: &loop) }

    /// Changes the shards that a cluster has assigned.
    mutating func receiveOnly(_ shards: Set<UInt8>) {
        // It fails only if the context was shut down, and then so does the next turn.
        try? sockets.receiveOnly(shards)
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

    /// - Returns: What waits in the system's queues of the largest connections.
    mutating func beginTurn() -> [UnreadBytes] {
        received = links.delivered.isCounting ? [:] : nil
        return largestConnections.compactMap { descriptor in
            queueReader.unreadBytes(descriptor).map { UnreadBytes(connection: descriptor, positions: $0) }
        }
    }

    /// Receives the next batch from one of the sockets. Returns whether the socket had fewer messages than a batch.
    mutating func receiveBatch(from index: Int, for fleet: inout WatchedFleet) throws(ZeroMQError) -> Bool {
        let hasKeys = publishers?.followRules() != nil
        let awaitsCarriers = fleet.detector.hasStalledCarriers
        for _ in 0..<Self.batch {
            guard let frame = try sockets.receive(from: index, into: &message) else { return true }
            if received != nil { message.count(in: &received) }
            if awaitsCarriers { connections.noteFrame(message, from: index) }
            switch frame {
            case .whole: read(from: index, hasKeys: hasKeys, for: &fleet)
            case .first: malformed.dropped(for: .multipart, at: links.now, logger: links.logger)
            case .skipped: break
            }
        }
        return false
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
        if let received { links.delivered.add(received) }
        for input in refused.dequeue(at: start) { fleet.apply(input) }
        return exchange(&heartbeatsOfTurn, with: 0)
    }

    // Here and below, the fleet is not changed: `inout` saves a copy.
    private mutating func read(from index: Int, hasKeys: Bool, for fleet: inout WatchedFleet) {
        do throws(MalformedHeartbeat) {
            // Accesses no other property: each access would count references, for every heartbeat.
            let (heartbeat, announces) = try message.withUnsafeBytes {
                (bytes) throws(MalformedHeartbeat) in try HeartbeatFrame.decode(bytes)
            }
            if movedNodes.excludes(heartbeat.key) { return }
            if heartbeat.isPing, announces {
                return try readPing(heartbeat, from: index, hasKeys: hasKeys, for: &fleet)
            }
            let announcement = announces ? try announcement(of: heartbeat.key) : nil
            if hasKeys, !isAuthorized(for: heartbeat.key, announced: announcement?.identity, in: &fleet) {
                return connections.noteFrame(message, from: index)
            }
            if heartbeat.isPing, passesToCluster(namelessPing: heartbeat, for: &fleet) { return }
            present.append(heartbeat)
            if newNodes.isChecking { sources.append(source(at: index)) }
            if heartbeat.isPing { pinged.append(heartbeat.key) }
            guard announces else { return }
            noteConnection(of: heartbeat.key, from: index, hasKeys: hasKeys, in: &fleet)
            // A goodbye from an unknown node needs no slot.
            guard let announcement, !heartbeat.isLeaving || fleet.detector.knows(heartbeat.key) else { return }
            present.append(announcement, of: heartbeat)
        } catch {
            if error == .unknownFlags, readSideFrame(from: index, hasKeys: hasKeys, for: &fleet) { return }
            malformed.dropped(for: error, at: links.now, logger: links.logger)
        }
    }

    /// The present message announces a node.
    private mutating func noteConnection(
        of key: NodeKey, from index: Int, hasKeys: Bool, hasTarget: Bool = false, in fleet: inout WatchedFleet
    ) {
        let isNew = connections.note(
            key, namedIn: message, from: index, hasKeys: hasKeys, hasTarget: hasTarget, in: &fleet)
        if isNew { noteIfWithoutKey(fleet.detector.identity(of: key)) }
    }

    private func noteIfWithoutKey(_ node: NodeIdentity?) {
        if let node, Peer(of: message) == nil { links.access.noteAdmissionWithoutKey(of: node) }
    }

    /// The connection of the present message.
    private func source(at index: Int) -> Connections.ConnectionID? {
        message.sourceFileDescriptor.map { .init(socket: index, descriptor: $0) }
    }

    @inline(never) private mutating func readPing(
        _ heartbeat: Heartbeat, from index: Int, hasKeys: Bool, for fleet: inout WatchedFleet
    ) throws(MalformedHeartbeat) {
        let node = try message.withUnsafeBytes { (frame) throws(MalformedHeartbeat) in
            let tail = UnsafeRawBufferPointer(rebasing: frame[HeartbeatFrame.compactSize...])
            return try NodeAnnouncement(decoding: tail, key: heartbeat.key)
        }
        if hasKeys, !isAuthorized(for: node.key, announced: node.identity, in: &fleet) { return }
        noteIfWithoutKey(node.identity)
        let reason =
            present.lastReason(of: node.identity)
            ?? fleet.failures.text(beforeReportOf: node.identity, at: links.now)
        let output = pings.takeOutput(of: node.key)
        append(Ping(heartbeat, of: node, reason: reason, output: output), from: index, hasKeys: hasKeys)
    }

    /// A job closes its own connection after each ping, so that closing is no evidence.
    private mutating func append(_ ping: Ping, from index: Int, hasKeys: Bool) {
        let id = source(at: index)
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

    /// - Returns: Whether the present message is a `SideFrame`.
    private mutating func readSideFrame(from index: Int, hasKeys: Bool, for fleet: inout WatchedFleet)
        -> Bool
    {
        guard let frame = message.withUnsafeBytes({ SideFrame(decoding: $0) }) else { return false }
        connections.noteFrame(message, from: index)
        if movedNodes.excludes(frame.node.key) { return true }
        if hasKeys, !isAuthorized(for: frame.node.key, announced: frame.node.identity, in: &fleet) { return true }
        switch frame.kind {
        case .jobOptions: pings.note(optionsIn: frame)
        case .start: append(Ping(.started, of: frame.node, interval: frame.interval), from: index, hasKeys: hasKeys)
        case .reason:
            if let piece = frame.node.labels["output"] { pings.note(output: piece, of: frame.node.key) }
            guard let reason = FailureReason(frame) else { break }
            // A prober whose targets all hang sends nothing else.
            if reason.target != nil {
                noteConnection(of: frame.node.key, from: index, hasKeys: hasKeys, hasTarget: true, in: &fleet)
            }
            if let heartbeat = fleet.acceptProvisionalHeartbeat(in: reason, at: links.now) {
                present.append(heartbeat)
                if newNodes.isChecking { sources.append(source(at: index)) }
            }
            // The batch gets a later time, and a reason counts only if it is no older than its node's last heartbeat.
            if present.heartbeats.contains(where: { $0.key == frame.node.key }) {
                present.append(reason)
            } else {
                fleet.note(reason, at: links.now)
            }
        }
        return true
    }

    private func announcement(of key: NodeKey) throws(MalformedHeartbeat) -> NodeAnnouncement? {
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
                return refuse(by: .newNodes, at: now)
            }
        }
        if fleet.isNews(inPing: ping.node) {
            guard fleet.announce(ping.node, at: now) else { return refuse(by: .nodes, at: now) }
            present.readNextAnnouncement(of: key)
        }
        fleet.receive(ping, sentAt: pending.sentAt, at: now)
        if frequentPings.isFirstTooFrequent(ping, at: now), fleet.detector.inspector.job(of: key, at: now) != nil {
            links.logger.warning("\(FrequentPings.warning(about: ping.node.identity))")
        }
        newNodes.began(isNew && !newNodes.isChecking ? 1 : 0, at: now)
        pinged.append(key)
        return isNew ? .registered : .accepted
    }

    private func refuse(by limit: ServiceLimit, at now: Instant) -> PingOutcome {
        links.limits.refused(by: limit, at: now)
        return .refused(by: limit)
    }

    /// Another detector has received their pings.
    mutating func noteChanges(ofJobs keys: [NodeKey]) { pinged += keys }

    /// The nodes whose pings arrived since the last call, by any way.
    mutating func dequeuePinged() -> [NodeKey] { pinged.isEmpty ? [] : exchange(&pinged, with: []) }

    // MARK: Limits

    /// Notes how many nodes there are, heartbeats of new ones for which there was no room, and the largest connections.
    mutating func noteUsage(of fleet: inout WatchedFleet, at now: Instant) {
        largestConnections = connections.table.largest
        if movedNodes.update(down: links.downNodes.keys, in: &fleet, at: now) { receiveOnly(movedNodes.firstBytes) }
        links.limits.note(.nodes, used: fleet.detector.nodeCount)
        // Places of forgotten nodes are used again, and not given back.
        mostNodes = max(mostNodes, fleet.detector.nodeCount)
        links.limits.note(kept: mostNodes * Self.bytesPerNode + fleet.recorded.recentBytes, by: .detector)
        let refused = fleet.detector.heartbeatCounts[.tooManyNodes]
        links.limits.refused(Int(refused - notedRefusals), by: .nodes, at: now)
        notedRefusals = refused
    }

    /// Whether the sender of the present message may publish for a node.
    /// - Parameter announced: The name in the message, if the announcement has changed.
    @inline(__always) private mutating func isAuthorized(
        for node: NodeKey, announced name: NodeIdentity?, in fleet: inout WatchedFleet
    ) -> Bool {
        guard let peer = Peer(of: message) else { return true }  // the prober or the agent of this process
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
        links.limits.refused(present.heartbeats.count - kept.count, by: .newNodes, at: now)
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
    /// Whether the table has all openings and closings that libzmq had reported when this turn began.
    var areConnectionsCurrent: Bool { !connections.isBehind }

    mutating func updateConnections(of fleet: inout WatchedFleet, isDrained: Bool, isReliable: Bool)
        throws(ZeroMQError)
    {
        try connections.update(&fleet, from: &sockets, isDrained: isDrained, isReliable: isReliable)
    }

    /// Makes the next `renewSocket` close the socket to which nodes connect.
    mutating func requestReset() { mustReset = true }

    /// Closes the socket to which nodes connect, or binds it again, if that is due.
    /// - Returns: Whether nodes must connect again. Until they have, their silence says nothing.
    mutating func renewSocket(at now: Instant, in loop: inout EventLoop) -> Bool {
        if mustReset {
            mustReset = false
            // Without a file descriptor for another socket, this one stays.
            guard (try? sockets.reset(at: now, in: &loop)) != nil else { return false }
            connections.table.removeAll(at: 0)
            links.publisher.put(.notice(.socketReset("heartbeats"), at: now))
        } else if sockets.isBound {
            return false
        } else if !sockets.bindAgain(at: now), now - disconnectedAt < SelfObservation.reconnectionTime / 2 {
            return false
        }
        disconnectedAt = now
        return true
    }
}
