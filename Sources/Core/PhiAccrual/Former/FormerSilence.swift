import PhiBinaryCoding

/// The silence of a node in layouts up to 8, which stored deadlines. This type finds facts that give the same deadlines.
struct FormerSilence {
    /// The end of a pause, or the last arrival in an earlier run.
    var silentSince: Instant?
    /// One for each level; `Instant.never` for none.
    var deadlines: [Instant] = []
    /// The facts that need no conversion.
    private(set) var facts = Silence()
    private var isHeld = false

    /// The flags of a record in these layouts, in place of `Silence.wasHeld` and `Silence.heldUntil`.
    static let wasHeldFlag = WatchedNode.Flags(rawValue: 16)
    static let heldFlag = WatchedNode.Flags(rawValue: 128)

    mutating func takeFlags(from record: inout WatchedNode) {
        facts.wasHeld = record.flags.remove(Self.wasHeldFlag) != nil
        isHeld = record.flags.remove(Self.heldFlag) != nil
    }

    mutating func readDelays(from reader: inout BinaryReader) throws(CorruptData) {
        if try reader.bool() { facts.heldSilence = try HeldSilence(from: &reader) }
        guard reader.layout >= StateLayout.countdowns else { return }
        let countsFrom = try reader.optionalInstant()
        let due = try reader.optionalInstant()
        facts.wasRenewed = try reader.bool()
        let missed: Int64 = try reader.layout >= StateLayout.outages ? reader.integer(in: 0...(.max)) : 0
        guard let countsFrom else { return }
        facts.restart = Silence.Restart(
            lastHeard: silentSince ?? .never, countsFrom: countsFrom, heartbeatDue: due, missedEarlier: missed)
    }

    /// Starts the clock of a node that was read from a checkpoint.
    func restore(
        _ slot: Int, with delays: FormerDelays, holds: ActiveHolds, in nodes: inout NodeTable,
        clocks: inout SilenceClocks
    ) {
        let node = nodes[slot]
        var silence = facts
        let since = silentSince ?? node.arrivedAt
        if since > node.arrivedAt { silence.retainedSince = since }
        if since < node.arrivedAt, silence.restart == nil {
            silence.restart = Silence.Restart(lastHeard: since, countsFrom: node.arrivedAt)
        }
        let zero = silence.restart?.countsFrom ?? node.arrivedAt
        if let began = nodes.coldStates[slot].pause?.began { silence.pausedAt = max(.zero, began - zero) }
        if silence.heldSilence?.silentSince != node.arrivedAt { silence.heldSilence = nil }
        if isHeld {
            silence.heldUntil = max(.zero, Instant(nanoseconds: holds.heldUntil(nodes.scopes(of: slot))) - zero)
        }
        if node.state.phase == .left, !node.state.isSuspectedAnywhere, !node.isPaused { nodes.leave(slot) }
        delays.add(to: &silence, of: node, slot, zero: zero)

        var expiries = deadlines.map { _ in Instant.earliest }
        var stored: [Silence.StoredDeadline] = []
        for (level, deadline) in deadlines.enumerated() where deadline != .never {
            let isRestoredEmpty = silence.restart != nil && nodes.timeout(slot, level) == nil
            if !node.state.isWatched || isRestoredEmpty { silence[level].grantedTime = deadline - zero }
            guard let allowance = Allowance.of(slot, level, in: nodes, after: silence) else {
                continue
            }
            stored.append(Silence.StoredDeadline(level: level, reading: deadline - zero, allowance: allowance.time))
            // For retention, the silence before a restart counted too.
            if node.state.isSuspected(atLevel: level) {
                expiries[level] = deadline - max(.zero, node.arrivedAt - since)
            }
        }
        silence.adopt(stored)
        if delays.retentionChangedAt > zero { silence.changedAt = delays.retentionChangedAt }
        clocks.restored(slot, silence, zero: zero, expiries: expiries, in: nodes)
    }
}

/// What checkpoints of layouts up to 8 have about silences before their nodes. Its times are instants, and not readings of a clock.
struct FormerDelays {
    private(set) var retentionChangedAt = Instant.earliest
    /// By slot.
    private var graces: [Int: (start: Instant, length: Duration)] = [:]
    /// By key.
    private var inquiries: [UInt64: (silentSince: Instant, inquiry: PeerInquiry)] = [:]

    mutating func readGraces(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 20)) {
            let slot = Int(try reader.integer(in: 0...Int32.max))
            graces[slot] = (try reader.instant(), try reader.duration())
        }
    }

    mutating func readRetentionAndInquiries(from reader: inout BinaryReader) throws(CorruptData) {
        retentionChangedAt = try reader.instant()
        for _ in 0..<(try reader.count(ofBytes: 18)) {
            let key: UInt64 = try reader.integer()
            inquiries[key] = (try reader.instant(), try PeerInquiry(from: &reader))
        }
    }

    fileprivate func add(to silence: inout Silence, of node: WatchedNode, _ slot: Int, zero: Instant) {
        if let grace = graces[slot] { silence.grace = Silence.Grace(start: grace.start - zero, length: grace.length) }
        guard let found = inquiries[node.key], found.silentSince == node.arrivedAt else { return }
        let origin = Duration.nanoseconds(zero.nanoseconds)
        silence.peers = found.inquiry
        silence.peers.wait = found.inquiry.wait.map { $0.lowerBound - origin..<$0.upperBound - origin }
    }
}
