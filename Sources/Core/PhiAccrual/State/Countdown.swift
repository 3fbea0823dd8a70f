import PhiBinaryCoding

/// How far the silence of a node had come when the node was persisted. It has lengths of time, since the next run has another clock.
struct Countdown: Hashable, Sendable {
    /// Per level, the used part of the allowance, in nanoseconds; negative if a hold added to it. Empty for a node that is not awaited.
    var used: [Int64] = []
    /// Time since the node was last heard, in nanoseconds.
    var silence: Int64 = 0
    /// Time until the first heartbeat of the silence was due, in nanoseconds; negative: since then. Nil if none is expected.
    var untilDue: Int64?
    /// Number of heartbeats that were missing in the silence.
    var missing: Int64 = 0
    var wasHeld = false
    /// For how much longer a further hold may delay the suspicion.
    var holdTimeLeft: Duration?
    var wasAwayInPause = false
    /// Its `until` counts from the instant at which the node was persisted.
    var disprovedHold: DisprovedHold?
    /// When the node was persisted, in Unix nanoseconds. Only a job has it, whose times are those of the wall clock.
    var wallTime: Int64?
    /// When the node was persisted, on the clock of the run that did it. It relates the other instants of that run to the next one.
    var persistedAt: Instant?
    /// Through which the node was heard. If the carrier does not connect to the next run, the silence is the carrier's.
    var carrier: Carrier?
    /// What that carrier has declared, if it had to be told from another one.
    var declaredCarrier: Carrier?
    /// For how long that carrier had been down, in nanoseconds. For a job, the downtime of the detector has begun that much earlier.
    var outageOfCarrier: Int64 = 0
    /// How long ago that carrier was found silent; nil unless it is silent.
    var ageOfCarrierSilence: Duration?

    /// The allowance that `used` refers to. It leaves out a granted time, which the next run does not know.
    static func allowance(_ slot: Int, _ level: Int, in nodes: NodeTable, after silence: Silence)
        -> Duration?
    {
        Allowance.of(
            slot, level, in: nodes, granted: nodes[slot].state.isWatched ? nil : nodes.joinWithin(slot),
            announced: silence.announcedAbsence)?.time
    }
}

extension Inspector {
    func countdown(_ slot: Int, at now: Instant) -> Countdown {
        let node = nodes[slot]
        let silence = clocks[slot]
        var countdown = Countdown(
            silence: max(0, (now - clocks.lastHeard(slot, in: nodes)).nanoseconds), persistedAt: now)
        let present = max(.zero, clocks.reading(slot, node, at: now))
        let isHeld = silence.heldUntil != nil && holds.publishedSince(for: nodes.scopes(of: slot)) != nil
        for level in 0..<nodes.levelCount {
            guard let allowance = Countdown.allowance(slot, level, in: nodes, after: silence),
                let deadline = clocks.deadline(slot, level, in: nodes)
            else { break }
            var limit = deadline.limit
            if isHeld {
                let holdEnd = present + (Instant(nanoseconds: holds.heldUntil(nodes.scopes(of: slot))) - now)
                limit = max(limit, silence.limitingHold(until: holdEnd))
            }
            countdown.used.append((allowance - (limit - present)).nanoseconds)
        }
        if node.state.isWatched, nodes[slot].expectedGap != nil {
            let due = silence.restart?.heartbeatDue ?? node.arrivedAt + nodes.interval(slot)
            countdown.untilDue = (due - now).nanoseconds
        }
        if node.state.isWatched { countdown.missing = missing(slot, at: now) }
        countdown.wasHeld = isHeld || silence.wasHeld
        countdown.holdTimeLeft = silence.holdLimit.map { $0 - present }
        countdown.wasAwayInPause =
            node.isPaused && (nodes.coldStates[slot].wasAwayInPause || nodes.isAway(slot, clocks: clocks, at: now))
        countdown.disprovedHold = nodes.coldStates[slot].disprovedHold?.shifted(
            by: Int64(0).subtractingSaturated(now.nanoseconds))
        countdown.wallTime = nodes.wallTimeOfJob(slot, at: now)
        if let entry = nodes.carriers.entry(of: slot), !entry.isBypassed(by: node) {
            countdown.carrier = entry.carrier
            if entry.declared != entry.carrier { countdown.declaredCarrier = entry.declared }
            if entry.isDown, nodes.carriesHeartbeats(entry) {
                countdown.outageOfCarrier = max(0, (now - entry.lastHeard).nanoseconds)
            }
            countdown.ageOfCarrierSilence = entry.foundSilentAt.map { max(.zero, now - $0) }
        }
        return countdown
    }
}

extension Countdown: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(used.count))
        for time in used { writer.write(time) }
        writer.write(silence)
        writer.write(untilDue)
        writer.write(wasHeld)
        writer.write(wasAwayInPause)
        writer.write(disprovedHold) { $0.write($1) }
        writer.write(missing)
        writer.write(wallTime)
        writer.write(persistedAt?.nanoseconds)
        writer.write(holdTimeLeft?.nanoseconds)
        writer.write(carrier) { writer, carrier in
            writer.write(carrier)
            writer.write(outageOfCarrier)
            writer.write(ageOfCarrierSilence?.nanoseconds)
            writer.write(declaredCarrier) { $0.write($1) }
        }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) { used.append(try reader.integer()) }
        silence = try reader.integer(in: 0...(.max))
        untilDue = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        (wasHeld, wasAwayInPause) = (try reader.bool(), try reader.bool())
        disprovedHold = try reader.optional { reader throws(CorruptData) in try reader.state() }
        guard reader.layout >= StateLayout.outages else { return }
        missing = try reader.integer(in: 0...(.max))
        wallTime = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        guard reader.layout >= StateLayout.silences else { return }
        persistedAt = try reader.optionalInstant()
        holdTimeLeft = try reader.optionalDuration()
        guard reader.layout >= StateLayout.carriers, try reader.bool() else { return }
        carrier = try Carrier(from: &reader)
        outageOfCarrier = try reader.integer(in: 0...(.max))
        guard reader.layout >= StateLayout.silentCarriers else {
            completeFormerCarrier()
            return
        }
        ageOfCarrierSilence = try reader.optionalDuration()
        if try reader.bool() { declaredCarrier = try Carrier(from: &reader) }
    }
}
