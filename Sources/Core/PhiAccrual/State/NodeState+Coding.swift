import PhiBinaryCoding

// Binary format of the state of one node.

extension WatchedNode: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(key)
        writer.write(lastArrival)
        writer.write(lastSent)
        writer.write(state)
        writer.write(infeasibleLevels)
        writer.write(confirmations)
        writer.write(flags.rawValue)
        writer.write(senderLate)
        writer.write(group)
        writer.write(missing)
        writer.write(incarnation)
        writer.write(sequence)
        writer.write(announcedInterval)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(key: NodeKey(rawValue: try reader.integer()))
        lastArrival = try reader.integer()
        lastSent = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        state = try reader.state()
        infeasibleLevels = try reader.integer()
        confirmations = try reader.integer(in: 0...Self.establishedHeartbeats)
        flags = Flags(rawValue: try reader.integer())
        senderLate = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        group = try reader.integer()
        missing = try reader.integer(in: 0...(.max / 2))
        incarnation = try reader.integer()
        sequence = try reader.integer()
        if reader.layout >= StateLayout.lives { announcedInterval = try reader.state() }
    }
}

extension NodeState: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(phase.rawValue)
        for level in 0..<8 { writer.write(isSuspected(atLevel: level)) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init()
        guard let phase = Phase(rawValue: try reader.integer()) else {
            throw CorruptData("a node has an unknown state")
        }
        self.phase = phase
        for level in 0..<8 where try reader.bool() { suspect(atLevel: level) }
    }
}

extension Pause: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(until.nanoseconds)
        writer.write(reason)
        writer.write(began?.nanoseconds)
        writer.write(endsWhenHeard)
        writer.write(life)
        writer.write(heartbeats)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(until: try reader.instant(), reason: try reader.text())
        guard reader.layout >= StateLayout.lives else { return }
        began = try reader.optionalInstant()
        endsWhenHeard = try reader.bool()
        (life, heartbeats) = (try reader.integer(), try reader.integer(in: 0...WatchedNode.requiredConfirmations))
    }
}

extension NodeColdState: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(identity) { $0.write($1) }
        writer.write(senders.others)
        writer.write(senders.discarded)
        writer.write(UInt8(emitted.count))
        for name in emitted.map(\.rawValue).sorted() { writer.write(name) }
        writer.write(pause) { $0.write($1) }
        writer.write(disconnectedAt)
        let suspicions = suspicions
        writer.write(UInt8(suspicions.recoveries.count))
        for recovery in suspicions.recoveries { writer.write(recovery) }
        writer.write(announcesInterval)
        writer.write(senders.former) { $0.write($1) }
        writer.write(life)
        writer.write(restarts)
        writer.write(disprovedHold) { $0.write($1) }
        writer.write(closingKind) { $0.write($1.rawValue) }
        writer.write(wasAwayInPause)
        writer.write(job) { $0.write($1) }
        writer.write(suspicions.hasKnownCause)
        writer.write(suspicions.delayed) { $0.write($1) }
        writer.write(UInt8(suspicions.causes.count))
        for cause in suspicions.causes { writer.write(cause.rawValue) }
        writer.write(suspicions.heardUntil?.nanoseconds)
    }

    /// `FormerColdState` reads the layouts before `StateLayout.silences`.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init()
        identity = try reader.optional { reader throws(CorruptData) in try reader.state() }
        senders.others = try reader.state()
        senders.discarded = try reader.integer(in: 0...(.max / 2))
        emitted = try reader.emittedCodes()
        pause = try reader.optional { reader throws(CorruptData) in try reader.state() }
        disconnectedAt = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) { suspicions.recoveries.append(try reader.state()) }
        announcesInterval = try reader.bool()
        senders.former = try reader.optional { reader throws(CorruptData) in try reader.state() }
        restoreLife(try reader.integer(), restarts: try reader.integer())
        disprovedHold = try reader.optional { reader throws(CorruptData) in try reader.state() }
        closingKind = try reader.closingKind()
        wasAwayInPause = try reader.bool()
        if try reader.bool() { job = try reader.state() as Job }
        suspicions.hasKnownCause = try reader.bool()
        suspicions.delayed = try reader.optional { reader throws(CorruptData) in try reader.state() }
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) {
            suspicions.causes.append(Evidence.Cause(rawValue: try reader.text()) ?? .timeout)
        }
        if reader.layout >= StateLayout.silentCarriers { suspicions.heardUntil = try reader.optionalInstant() }
    }
}

extension HeldSilence: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(began.nanoseconds)
        writer.write(reason.rawValue)
        writer.write(held)
        writer.write(silentSince.nanoseconds)
        writer.write(levels)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        began = try reader.instant()
        guard let reason = Reason(rawValue: try reader.text()) else {
            throw CorruptData("a hold has an unknown reason")
        }
        self.reason = reason
        held = try reader.integer(in: 0...(.max))
        silentSince = try reader.instant()
        levels = try reader.integer()
    }
}

extension BinaryReader {
    /// The notices that were emitted and are not to be repeated.
    mutating func emittedCodes() throws(CorruptData) -> Set<Notice.Code> {
        var codes: Set<Notice.Code> = []
        for _ in 0..<(try integer(UInt8.self)) {
            // A later version may have written a name that this one does not know. It is left out: a notice that
            // cannot be emitted cannot be repeated either.
            if let code = Notice.Code(rawValue: try text()) { codes.insert(code) }
        }
        return codes
    }

    mutating func closingKind() throws(CorruptData) -> ClosingKind? {
        guard try bool() else { return nil }
        guard let kind = ClosingKind(rawValue: try integer()) else {
            throw CorruptData("a closed connection has an unknown kind")
        }
        return kind
    }
}
