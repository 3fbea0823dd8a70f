import PhiBinaryCoding

/// The clock of one node, as a checkpoint has it.
struct StoredClock {
    var origin: Int64 = 0  // ns
    var armedAt = Instant.never
    /// One for each level.
    var expiries: [Instant] = []
    var silence: Silence?
}

extension StoredClock: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(origin)
        writer.write(armedAt.nanoseconds)
        writer.write(UInt8(expiries.count))
        for expiry in expiries { writer.write(expiry.nanoseconds) }
        writer.write(silence) { $0.write($1) }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        origin = try reader.integer()
        armedAt = try reader.instant()
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) { expiries.append(try reader.instant()) }
        if try reader.bool() { silence = try Silence(from: &reader) }
    }
}

extension Silence: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(allowanceStart.nanoseconds)
        writer.write(pausedAt.nanoseconds)
        writer.write(grace) { writer, grace in
            writer.write(grace.start.nanoseconds)
            writer.write(grace.length.nanoseconds)
        }
        writer.write(heldUntil?.nanoseconds)
        writer.write(holdLimit?.nanoseconds)
        writer.write(heldSilence) { $0.write($1) }
        writer.write(peers)
        writer.write(restart) { writer, restart in
            writer.write(restart.lastHeard.nanoseconds)
            writer.write(restart.countsFrom.nanoseconds)
            writer.write(restart.heartbeatDue?.nanoseconds)
            writer.write(restart.missedEarlier)
        }
        writer.write(changedAt.nanoseconds)
        writer.write(retainedSince.nanoseconds)
        writer.write(wasRenewed)
        writer.write(wasHeld)
        writer.write(UInt8(levels.count))
        for level in levels {
            writer.write(level.grantedTime?.nanoseconds)
            writer.write(level.notBefore?.nanoseconds)
        }
        writer.write(announcedAbsence?.nanoseconds)
        writer.write(lateGraceEnd?.nanoseconds)
        writer.write(silentAgainNotBefore?.nanoseconds)
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        allowanceStart = try reader.duration()
        pausedAt = try reader.duration()
        if try reader.bool() { grace = Grace(start: try reader.duration(), length: try reader.duration()) }
        heldUntil = try reader.optionalDuration()
        holdLimit = try reader.optionalDuration()
        if try reader.bool() { heldSilence = try HeldSilence(from: &reader) }
        peers = try reader.state()
        if try reader.bool() {
            restart = Restart(
                lastHeard: try reader.instant(), countsFrom: try reader.instant(),
                heartbeatDue: try reader.optionalInstant(), missedEarlier: try reader.integer(in: 0...(.max)))
        }
        changedAt = try reader.instant()
        retainedSince = try reader.instant()
        wasRenewed = try reader.bool()
        wasHeld = try reader.bool()
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) {
            let level = Level(
                grantedTime: try reader.optionalDuration(), notBefore: try reader.optionalDuration())
            levels.append(level)
        }
        if reader.layout >= StateLayout.absences { announcedAbsence = try reader.optionalDuration() }
        guard reader.layout >= StateLayout.silentCarriers else { return }
        lateGraceEnd = try reader.optionalDuration()
        silentAgainNotBefore = try reader.optionalDuration()
    }
}

extension BinaryReader {
    package mutating func instant() throws(CorruptData) -> Instant { Instant(nanoseconds: try integer()) }
    mutating func duration() throws(CorruptData) -> Duration { .nanoseconds(try integer(Int64.self)) }
    mutating func optionalInstant() throws(CorruptData) -> Instant? { try bool() ? instant() : nil }
    mutating func optionalDuration() throws(CorruptData) -> Duration? { try bool() ? duration() : nil }
}
