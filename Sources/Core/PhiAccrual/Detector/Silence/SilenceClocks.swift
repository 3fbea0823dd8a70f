/// Measures the silence of each node, and says when a level suspects it. Nothing else has a deadline or arms the timing wheel.
///
/// Many things can happen in one silence, in any order: pauses, holds, closed connections, new policies, and restarts. If each of them
/// moved a stored deadline, it would have to know what all the others had done to that number. So no deadline is stored. Each node has
/// a stopwatch, which a heartbeat sets to zero. It stands still while the node is paused or the detector hears nothing. Whatever else
/// happens is noted in a `Silence`, as a reading of that stopwatch. One function, `deadline`, derives the result from those facts.
/// The suspicion timer of HashiCorp's memberlist works in the same way.
///
/// For example, a node has a timeout of 3 s, and is killed just after a heartbeat. Its connection closes, so it would be suspected
/// after a grace of 2 s. But it is paused after 1 s. That stops its clock and ends the grace, and a paused node gets no new one.
/// If the pause lasts for 1 s, the node then has its remaining 2 s. If it lasts for a minute, the node has been away for longer than
/// its timeout, and needs time to come back. So it gets its whole 3 s again, but only after one pause in each silence.
///
/// The wheel has one entry for each node, which is never later than the node's next change. It may be earlier, and is then armed again.
struct SilenceClocks: Sendable {
    private struct Clock {
        /// When the clock read zero, less the time that the detector has ignored. So ignoring more time changes no clock.
        var origin: Int64 = 0  // ns
        /// It has one element, or none if nothing has happened. That is true of most silences, and takes only eight bytes.
        var silence: [Silence] = []
    }

    private var clocks: [Clock] = []
    /// When each level last suspected the node. That is history, so nothing moves it.
    private(set) var expiries: LevelTable<Instant>
    private var wheel = TimingWheel()
    private(set) var ignored: IgnoredPeriods
    /// The nodes whose facts have changed since `Displacement` last asked; nil unless it needs them.
    var changedSlots: Set<Int>?

    init(levels: Int, ignoring ignored: IgnoredPeriods = IgnoredPeriods()) {
        expiries = LevelTable(levels: levels)
        self.ignored = ignored
    }

    /// The facts of a node's present silence.
    private(set) subscript(slot: Int) -> Silence {
        get { clocks[slot].silence.first ?? Silence() }
        _modify {
            if clocks[slot].silence.isEmpty { clocks[slot].silence = [Silence()] }
            yield &clocks[slot].silence[0]
        }
    }

    // MARK: The deadline

    /// When and why a level suspects the node if it stays silent; nil if it may stay away for ever.
    ///
    /// - Parameter now: Time that the detector has ignored after this instant moves no deadline.
    func deadline(_ slot: Int, _ level: Int, in nodes: NodeTable, at now: Instant = .never) -> Deadline? {
        let silence = self[slot]
        let facts = silence[level]
        guard let allowance = Allowance.of(slot, level, in: nodes, after: silence) else { return nil }
        var cause = allowance.cause
        var limit = silence.allowanceStart + allowance.time
        if let notBefore = facts.notBefore { limit = max(limit, notBefore) }

        // A closed connection shortens the time of the first level. Later levels wait for twice the grace, up to their maximum
        // timeouts, so that a connection that is soon replaced has no consequences there.
        var expiry = limit
        if let grace = silence.grace, level == 0, grace.end < limit {
            expiry = grace.end
            cause = .connectionClosed
        } else if let grace = silence.grace, level > 0 {
            let latest = silence.allowanceStart + .nanoseconds(nodes.limits(slot, level).maximum ?? .max)
            expiry = max(limit, min(grace.end + grace.length, latest))
        }
        // After a restart of the detector, the clock reads zero when the node has had time to reconnect.
        if silence.restart != nil { expiry = max(expiry, .zero) }

        // The suspicion waits for a hold, and for other observers. After those, each level follows the one before by an interval.
        var suspicion = max(expiry, .zero)
        if let end = silence.heldUntil {
            suspicion = max(suspicion, min(end, silence.limitingHold(until: end) + nodes.interval(slot) * level))
        }
        if let wait = silence.peers.wait { suspicion = max(suspicion, wait.upperBound + nodes.interval(slot) * level) }

        // So far these were readings of the clock. As instants, they must not lie before the change of a setting that caused them.
        let start = origin(slot, nodes[slot], at: now)
        var deadline = Deadline(
            limit: limit, expiry: max(start + expiry, silence.changedAt),
            suspicion: nodes[slot].isPaused ? .never : max(start + suspicion, silence.changedAt), cause: cause)

        // A level that has suspected the node keeps the instant at which it did, whatever has changed since. But a node may be heard
        // and stay suspected, as under `trust_again_after`. That instant then belongs to an earlier silence.
        let isOfThisSilence = expiries[slot, level] > silence.restart?.lastHeard ?? nodes[slot].arrivedAt
        if nodes[slot].state.isSuspected(atLevel: level), isOfThisSilence { deadline.expiry = expiries[slot, level] }

        // No level comes before an earlier one.
        if level > 0, !nodes[slot].state.isSuspected(atLevel: level - 1),
            let earlier = self.deadline(slot, level - 1, in: nodes, at: now)
        {
            deadline.expiry = max(deadline.expiry, earlier.expiry)
            deadline.suspicion = max(deadline.suspicion, earlier.suspicion)
        }
        return deadline
    }

    /// A shortcut to the expiry of the first level, for each heartbeat. Nil unless the node streams, and nothing has happened to it.
    /// - Parameter timeout: That of the node's policy at the first level.
    @inline(always) func plainExpiry(_ slot: Int, _ node: WatchedNode, timeout: Nanoseconds?, at now: Instant)
        -> Instant?
    {
        guard clocks[slot].silence.isEmpty, node.isPlain, let timeout, timeout < Retention.longestWithoutVerdict
        else { return nil }
        return Instant(nanoseconds: origin(slot, node, at: now).nanoseconds.addingSaturated(timeout))
    }

    /// Each change of a fact ends here.
    @inline(never) private mutating func arm(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        wheel.schedule(slot, at: nextChange(slot, in: nodes, at: now).nanoseconds)
        changedSlots?.insert(slot)
    }

    // MARK: The stopwatch

    /// The instant at which the clock would have read zero if it had never stood still.
    @inline(__always) private func origin(_ slot: Int, _ node: WatchedNode, at now: Instant) -> Instant {
        Instant(nanoseconds: clocks[slot].origin.addingSaturated(ignored.total(at: max(now, node.arrivedAt))))
    }

    /// How much silence has counted. It is negative while the clock waits for its start.
    func reading(_ slot: Int, _ node: WatchedNode, at now: Instant) -> Duration {
        node.isPaused ? self[slot].pausedAt : now - origin(slot, node, at: now)
    }

    /// Whether a level's time is up, or would be without the node's present pause.
    func isOverdue(_ slot: Int, _ level: Int, in nodes: NodeTable, at now: Instant) -> Bool {
        guard let deadline = deadline(slot, level, in: nodes, at: now) else { return false }
        return max(.zero, now - origin(slot, nodes[slot], at: now)) > deadline.limit
    }

    @inline(__always) private mutating func reset(_ slot: Int, to zero: Instant, at now: Instant) {
        clocks[slot].origin = zero.nanoseconds.subtractingSaturated(ignored.total(at: now))
        if !clocks[slot].silence.isEmpty { clocks[slot].silence = [] }
    }

    // MARK: What can happen. The node's record has been changed before.

    /// A heartbeat or a goodbye begins a new silence.
    mutating func heard(_ slot: Int, with outlook: Outlook, in nodes: NodeTable, at now: Instant) {
        assert(nodes[slot].arrivedAt == now, "the arrival is recorded first")
        reset(slot, to: now, at: now)
        guard let expiry = plainExpiry(slot, nodes[slot], timeout: outlook.firstTimeout, at: now) else {
            return arm(slot, in: nodes, at: now)
        }
        assert(expiry == deadline(slot, 0, in: nodes, at: now)?.expiry, "the shortcut agrees with the rule")
        wheel.schedule(slot, at: max(expiry, now).nanoseconds)
    }

    /// A node that had no deadline must be heard by an instant.
    mutating func expected(_ slot: Int, until: Instant, in nodes: NodeTable, at now: Instant) {
        assert(!nodes[slot].state.isWatched, "a watched node has a timeout")
        self[slot].allowanceStart = reading(slot, nodes[slot], at: now)
        for level in 0..<nodes.levelCount { self[slot][level] = Silence.Level(grantedTime: until - now) }
        arm(slot, in: nodes, at: now)
    }

    /// A node that has just said goodbye must be back within this time. A watched node is not suspected in it.
    mutating func away(_ slot: Int, for time: Duration, in nodes: NodeTable, at now: Instant) {
        let state = nodes[slot].state
        guard !state.isSuspectedAnywhere else { return }
        if state.phase == .left {
            self[slot].announcedAbsence = time
        } else if state.isWatched {
            let end = reading(slot, nodes[slot], at: now) + time
            for level in 0..<nodes.levelCount { self[slot][level].wait(until: end) }
        }
        settingsChanged(slot, in: nodes, at: now)
    }

    /// A policy, a rule, a name, or a pause has given the node another allowance or retention. The silence so far still counts.
    mutating func settingsChanged(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        // No event lies in the past, unless it was due there already.
        let earliest = min(now, armedInstant(of: slot))
        arm(slot, in: nodes, at: now)
        guard armedInstant(of: slot) < earliest else { return }
        self[slot].changedAt = earliest
        arm(slot, in: nodes, at: now)
    }

    /// A job keeps to the wall clock, so its allowance counts from its last run. `Job` itself adds the time of excused runs.
    mutating func jobChanged(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        if nodes.followsJob(slot), let lastRun = nodes.lastRun(slot) {
            self[slot].allowanceStart = lastRun - origin(slot, nodes[slot], at: now)
            for level in self[slot].levels.indices { self[slot][level].notBefore = nil }
        }
        settingsChanged(slot, in: nodes, at: now)
    }

    /// The allowance counts from now on. Call `failureReported` next.
    mutating func restartAllowance(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        self[slot].allowanceStart = reading(slot, nodes[slot], at: now)
    }

    mutating func failureReported(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        self[slot].retainedSince = now
        arm(slot, in: nodes, at: now)
    }

    /// All clocks stand still for a period in which the detector received nothing.
    mutating func ignore(from start: Instant, to end: Instant) { ignored.note(from: start, to: end) }

    /// Stops the node's clock. Its closed connection is a part of the planned work, and no evidence.
    ///
    /// - Parameter wasPaused: Whether only the end of a pause has changed.
    mutating func paused(_ slot: Int, wasPaused: Bool, in nodes: NodeTable, at now: Instant) {
        assert(nodes[slot].isPaused)
        if !wasPaused { self[slot].pausedAt = max(.zero, now - origin(slot, nodes[slot], at: now)) }
        self[slot].forgetGrace()
        arm(slot, in: nodes, at: now)
    }

    /// Starts the node's clock again. A node that has been away for longer than its allowance needs time to come back, so all levels
    /// begin anew. That happens once in a silence: a window in every night must not hide a node whose timeout is a day.
    mutating func resumed(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        assert(!nodes[slot].isPaused)
        let silence = self[slot]
        let pausedTime = reading(slot, nodes[slot], at: ignored.firstCounted(from: now)) - silence.pausedAt
        clocks[slot].origin = clocks[slot].origin.addingSaturated(max(0, pausedTime.nanoseconds))
        self[slot].retainedSince = now
        if nodes.followsJob(slot) { return jobChanged(slot, in: nodes, at: now) }
        if !silence.wasRenewed, let allowance = Allowance.of(slot, 0, in: nodes, after: silence),
            now - lastHeard(slot, in: nodes) >= allowance.time
        {
            self[slot].allowanceStart = silence.pausedAt
            self[slot].wasRenewed = true
        }
        settingsChanged(slot, in: nodes, at: now)
    }

    /// `ClosingEvidence` has accepted a closed connection, which it never does in a pause. A suspected node keeps its deadlines.
    mutating func closed(_ slot: Int, grace: Duration, in nodes: NodeTable, at now: Instant) {
        assert(!nodes[slot].isPaused && grace > .zero)
        let grace = Silence.Grace(start: max(.zero, reading(slot, nodes[slot], at: now)), length: grace)
        if !nodes[slot].state.isSuspectedAnywhere {
            self[slot].grace = grace
        } else if self[slot].lateGraceEnd == nil {
            self[slot].lateGraceEnd = grace.end
        }
        arm(slot, in: nodes, at: now)
    }

    /// The closed connection has turned out to be no evidence.
    mutating func closingExplained(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        guard self[slot].grace != nil || self[slot].lateGraceEnd != nil else { return }
        self[slot].forgetGrace()
        arm(slot, in: nodes, at: now)
    }

    /// Another sender may be the restarted node. It gets the time for its next heartbeat, and the old connection is no evidence.
    mutating func contended(_ slot: Int, interval: Duration, in nodes: NodeTable, at now: Instant) {
        let nextHeartbeat = reading(slot, nodes[slot], at: now) + interval
        self[slot].forgetGrace()
        if nodes.isHeardAgain(slot), let timeout = nodes.timeout(slot, 0) {
            self[slot].postponeSilentAgain(to: nextHeartbeat + .nanoseconds(timeout))
        }
        for level in 0..<nodes.levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            guard let timeout = nodes.timeout(slot, level) else { continue }
            self[slot][level].wait(until: nextHeartbeat + .nanoseconds(timeout))
        }
        arm(slot, in: nodes, at: now)
    }

    /// A heartbeat may wait in a queue of the service, so the level waits until this reading of the clock.
    mutating func queued(_ slot: Int, _ level: Int, end: Duration, in nodes: NodeTable, at now: Instant) {
        self[slot][level].wait(until: end)
        arm(slot, in: nodes, at: now)
    }

    /// A trusted node would not be suspected before this reading of the clock.
    mutating func postponeSilentAgain(_ slot: Int, to end: Duration, in nodes: NodeTable, at now: Instant) {
        self[slot].postponeSilentAgain(to: end)
        arm(slot, in: nodes, at: now)
    }

    /// The notice `silent-again` was emitted, so only the node's deadlines are left.
    mutating func silentAgain(_ slot: Int, in nodes: NodeTable, at now: Instant) {
        assert(!nodes.isHeardAgain(slot), "the notice is emitted once in a silence")
        arm(slot, in: nodes, at: now)
    }

    mutating func held(_ slot: Int, until: Instant, in nodes: NodeTable, at now: Instant) {
        self[slot].heldUntil = reading(slot, nodes[slot], at: now) + max(.zero, until - now)
        arm(slot, in: nodes, at: now)
    }

    /// A hold has ended. The node has time to reconnect, and levels whose time is up by then follow each other by an interval.
    mutating func released(_ release: HoldRelease, in nodes: NodeTable, at now: Instant) {
        let slot = release.slot
        let present = reading(slot, nodes[slot], at: now)
        let reconnected = max(present, self[slot].limitingHold(until: present + (release.reconnectsBy - now)))
        var report = HeldSilence(
            began: release.began, reason: release.reason, held: 0, silentSince: nodes[slot].arrivedAt)
        var earliest = reconnected
        for level in 0..<nodes.levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            guard let limit = deadline(slot, level, in: nodes, at: now)?.limit, limit < earliest else { continue }
            report.noteDelay(reconnected - limit, atLevel: level)
            self[slot][level].notBefore = earliest
            earliest += nodes.interval(slot)
        }
        // A grace that has run out during the hold ends now, so that its suspicion is not dated in the past.
        if let grace = self[slot].grace, grace.end < present, !nodes[slot].state.isSuspected(atLevel: 0) {
            self[slot].grace?.start = present - grace.length
        }
        if nodes.isHeardAgain(slot) { self[slot].postponeSilentAgain(to: reconnected) }
        if report.held > 0 { self[slot].heldSilence = report }
        // Only the first hold sets the limit, which later holds of this silence share.
        if !self[slot].wasHeld, release.reason != .undecided { self[slot].holdLimit = present + (release.limit - now) }
        if release.countsAsHeld { self[slot].wasHeld = true }
        self[slot].heldUntil = nil
        arm(slot, in: nodes, at: now)
    }

    /// Another observer has no newer heartbeat either. If the suspicion waited for that answer, it is due now.
    mutating func answered(_ slot: Int, _ answer: PeerAnswer, in nodes: NodeTable, at now: Instant) {
        let node = nodes[slot]
        guard node.state.isWatched, node.incarnation == answer.incarnation, node.sequence == answer.sequence else {
            return
        }
        let present = reading(slot, node, at: now)
        self[slot].peers.add(answer, isLater: now - .nanoseconds(answer.silence) > node.arrivedAt)
        if isConfirmed(slot, in: nodes) { self[slot].peers.endWait(at: present) }
        arm(slot, in: nodes, at: now)
    }

    /// Returns the next level that must suspect the node now; nil if none must. Call it again after that level has its verdict.
    ///
    /// If too few other observers agree, the first level waits for them instead, once, and for at most its timeout. A job does not wait,
    /// because no other observer gets its pings.
    mutating func expire(_ slot: Int, in nodes: NodeTable, at now: Instant) -> (level: Int, cause: Evidence.Cause)? {
        let level = nodes[slot].state.firstUnsuspectedLevel
        guard level < nodes.levelCount, let deadline = deadline(slot, level, in: nodes, at: now),
            deadline.suspicion <= now
        else {
            arm(slot, in: nodes, at: now)
            return nil
        }
        assert(!nodes[slot].isPaused, "a paused node is not suspected")
        if level == 0, nodes[slot].sendsHeartbeats, deadline.cause != .connectionClosed,
            self[slot].peers.wait == nil,
            !isConfirmed(slot, in: nodes), let timeout = nodes.timeout(slot, 0)
        {
            let present = reading(slot, nodes[slot], at: now)
            self[slot].peers.wait = present..<present + .nanoseconds(max(0, timeout))
            return expire(slot, in: nodes, at: now)
        }
        expiries[slot, level] = deadline.expiry
        if now > deadline.expiry { self[slot].retainedSince = now }
        return (level, deadline.cause)
    }

    /// Continues a silence of an earlier run or of a checkpoint of an earlier version, on a clock that reads zero at `zero`.
    mutating func restored(_ slot: Int, _ silence: Silence, zero: Instant, expiries: [Instant], in nodes: NodeTable) {
        reset(slot, to: zero, at: .never)
        self.expiries.setRow(slot) { expiries[$0] }
        if silence != Silence() { self[slot] = silence }
        arm(slot, in: nodes, at: .never)
    }

    // MARK: The wheel

    /// The first node whose state changes at or before `now`. It comes up again until its change is made.
    mutating func firstDue(at now: Instant, in nodes: NodeTable) -> (slot: Int, due: Instant)? {
        while let slot = wheel.firstDue(at: now.nanoseconds) {
            let due = armedInstant(of: slot)
            let plain = plainExpiry(slot, nodes[slot], timeout: nodes.timeoutOfPolicy(slot, 0), at: due)
            assert(plain == nil || plain == deadline(slot, 0, in: nodes, at: due)?.expiry, "the shortcut is right")
            let next = plain ?? nextChange(slot, in: nodes, at: due)
            if next <= due { return (slot, due) }
            wheel.schedule(slot, at: next.nanoseconds)
        }
        return nil
    }

    /// Nothing happens to the node before this instant.
    @inline(__always) func armedInstant(of slot: Int) -> Instant { Instant(nanoseconds: wheel.instant(of: slot)) }

    /// Nothing happens to any node before this instant.
    mutating func nextInstant() -> Instant { Instant(nanoseconds: wheel.nextInstant() ?? .max) }

    /// The same as `TimingWheel.turn`.
    mutating func turn(towards now: Instant) -> Bool { wheel.turn(towards: now.nanoseconds) }

    // MARK: Slots

    /// Gives a slot a new clock without a deadline, for a node that appears or is forgotten.
    mutating func clear(_ slot: Int, at now: Instant) {
        if slot == clocks.count { append(StoredClock()) }
        expiries.setRow(slot) { _ in .earliest }
        reset(slot, to: now, at: now)
        wheel.cancel(slot)
    }

    /// Removes the cleared slots from this one on, and gives their memory back.
    mutating func release(from slot: Int) {
        clocks.release(from: slot)
        expiries.release(from: slot)
        wheel.release(from: slot)
    }

    @inline(__always) func prefetch(_ slot: Int) {
        clocks.prefetch(slot)
        wheel.prefetch(slot)
    }

    func stored(_ slot: Int) -> StoredClock {
        StoredClock(
            origin: clocks[slot].origin, armedAt: armedInstant(of: slot), expiries: expiries.row(slot),
            silence: clocks[slot].silence.first)
    }

    /// Adds the next slot of a checkpoint.
    mutating func append(_ stored: StoredClock) {
        expiries.appendRow { $0 < stored.expiries.count ? stored.expiries[$0] : .earliest }
        wheel.schedule(clocks.count, at: stored.armedAt.nanoseconds)
        clocks.appendForRandomAccess(Clock(origin: stored.origin, silence: stored.silence.map { [$0] } ?? []))
    }
}
