import BinaryCoding

// The time that a silent node has, and what may add to it.
//
// A node that should be there has an allowance at each level, which runs from its last heartbeat. Pauses and the detector's downtime
// stop that clock. Three things add to the allowance, each at most once in a silence: the end of a pause, a heartbeat that was due
// while the detector was down, and a hold. So no sequence of them keeps a silent node from being suspected.

/// What has spared a node in its present silence.
struct SparedSilence: Hashable, Sendable {
    /// After a restart of the detector: until when the node may reconnect, in nanoseconds. Its clock stands still until then.
    var countsFrom: Int64?
    /// After a restart of the detector: when the first heartbeat of the silence was due, in nanoseconds; `.min` once it was excused.
    var heartbeatDue: Int64?
    /// Whether the end of a pause has renewed the allowance.
    var wasRenewed = false
    /// After a restart of the detector: how many heartbeats of this silence the earlier runs have missed.
    var missedEarlier: Int64 = 0
}

/// How far the silence of a node had come when the node was persisted. It has no instants, since the next run has another clock.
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
    var wasAwayInPause = false
    /// Its `until` counts from the instant at which the node was persisted.
    var disprovedHold: DisprovedHold?
    /// When the node was persisted, in Unix nanoseconds. Only a job has it, whose times are those of the wall clock.
    var wallTime: Int64?
}

extension Detector {
    /// The silence after which a level suspects the node, in nanoseconds; nil if it may stay away for ever.
    func allowance(_ slot: Int, _ level: Int) -> Int64? {
        switch nodes[slot].state.phase {
        case .learning, .trusted: timeout(slot, level) ?? timeoutWithoutInterval(slot, level)
        case .new: joinWithin(slot)
        case .left: nodes[slot].flags.contains(.kept) ? joinWithin(slot) : nil
        }
    }

    /// The instant from which the time until the node's deadlines counts: `now`, unless its clock stands still.
    func startOfRemainingTime(_ slot: Int, at now: Int64) -> Int64 {
        let paused = nodes.coldStates[slot].pause.map { max($0.began?.nanoseconds ?? .min, nodes[slot].lastArrival) }
        return max(min(paused ?? now, now), nodes.coldStates[slot].spared.countsFrom ?? .min)
    }

    func countdown(_ slot: Int, at now: Int64) -> Countdown {
        let (node, start) = (nodes[slot], startOfRemainingTime(slot, at: now))
        var countdown = Countdown(silence: max(0, now.subtractingSaturated(lastHeard(slot))))
        let isHeld = node.flags.contains(.held) && holds.publishedSince(for: node) != nil
        for level in 0..<levelCount {
            guard let allowance = allowance(slot, level), schedule[slot, level] != DeadlineSchedule.none else { break }
            let deadline = max(schedule[slot, level], isHeld ? holds.heldUntil(node) : .min)
            countdown.used.append(allowance.subtractingSaturated(deadline.subtractingSaturated(start)))
        }
        if node.state.isWatched, let interval = nodes.models[slot].expectedGap {
            let due = nodes.coldStates[slot].spared.heartbeatDue ?? node.lastArrival.addingSaturated(interval)
            countdown.untilDue = due.subtractingSaturated(now)
        }
        if node.state.isWatched { countdown.missing = missing(slot, at: Instant(nanoseconds: now)) }
        countdown.wasHeld = isHeld || node.flags.contains(.wasHeld)
        countdown.wasAwayInPause =
            node.flags.contains(.paused) && (nodes.coldStates[slot].wasAwayInPause || isAway(slot, at: now))
        countdown.disprovedHold = nodes.coldStates[slot].disprovedHold?.shifted(by: Int64(0).subtractingSaturated(now))
        if node.isJob { countdown.wallTime = now.addingSaturated(wallOffset) }
        return countdown
    }

    /// Continues the silence of a restored node, which has the time that it had left from `soonest` on.
    ///
    /// - Parameter stopped: When the node was persisted.
    mutating func resume(_ countdown: Countdown, _ slot: Int, stopped: Int64, soonest: Int64) {
        var used = countdown.used
        var due = countdown.untilDue.map(stopped.addingSaturated)
        // As in `NodeStatus.missing`, a heartbeat is missing when it is half an interval late.
        let interval = nodes.models[slot].expectedGap ?? 0
        let silentSince = startOfSilence(stopped.subtractingSaturated(countdown.silence), slot)
        if let instant = due, instant.addingSaturated(interval / 2) > stopped {
            // A living node may have sent it while no detector listened, and sends the next one an interval later.
            if instant.subtractingSaturated(interval / 10) < soonest { (used, due) = (used.map { min($0, 0) }, .min) }
        } else if nodes.coldStates[slot].silentSince == nodes[slot].lastArrival {
            // Also after a kill, this silence is known to have begun in the earlier run.
            nodes.coldStates[slot].silentSince = silentSince
        }
        nodes.coldStates[slot].spared.heartbeatDue = due
        nodes.coldStates[slot].spared.missedEarlier = countdown.missing
        if countdown.wasHeld { nodes[slot].flags.insert(.wasHeld) }
        for level in 0..<levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            // A level that the earlier run did not have follows the last one.
            guard let allowance = allowance(slot, level), let used = level < used.count ? used[level] : used.last
            else { continue }
            schedule.set(slot, level, max(0, allowance.subtractingSaturated(used)), after: soonest)
        }
    }
}

extension SparedSilence: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(countsFrom)
        writer.write(heartbeatDue)
        writer.write(wasRenewed)
        writer.write(missedEarlier)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        countsFrom = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        heartbeatDue = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        wasRenewed = try reader.bool()
        if reader.layout >= StateLayout.outages { missedEarlier = try reader.integer(in: 0...(.max)) }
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
    }
}
