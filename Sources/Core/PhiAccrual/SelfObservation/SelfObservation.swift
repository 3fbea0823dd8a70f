/// Decides when a detector may trust that it would have heard a node.
///
/// A detector that does not read its sockets hears no node, and silence then says nothing about the nodes. This value is
/// given what the caller did and what its clocks showed, as instants. It concludes which time to ignore, when deadlines
/// may be handled, by how much timestamps may be late, and what to report. It owns no clock, socket, or timer: equal
/// inputs give equal conclusions.
///
/// `DetectorTurn` calls it in the right order.
package struct SelfObservation: Sendable {
    /// What the caller must do because of what was observed, in the given order.
    package enum Conclusion: Hashable, Sendable {
        /// No node could be heard in this time: postpone open deadlines, and learn no gap that reaches into it.
        case ignoreSilence(from: Instant, to: Instant)
        case report(Finding, at: Instant)
    }
    package enum Finding: Hashable, Sendable {
        /// The detector was stopped or starved for this long.
        case paused(Duration)
        /// Heartbeats arrive faster than they are received, and have for a second.
        case overloaded
        /// The overload is over, after this long.
        case caughtUp(Duration)
        /// The machine was suspended for this long.
        case machineSuspended(Duration)
        /// Civil time was set by this much; negative: back.
        case clockStepped(Duration)
    }

    /// A loop that acts later than this was stopped or starved, and so was the libzmq thread that reads the connections.
    /// The sockets then report “nothing more” while heartbeats lie in the system's buffers.
    static let toleratedLateness: Duration = .milliseconds(10)
    /// Time for that thread to read them. After a pause longer than this, the detector does not learn from what it reads.
    static let recoveryTime: Duration = .milliseconds(100)
    /// Upper bound on one extension of a pause while a backlog is drained.
    static let maxExtension: Duration = .seconds(1)
    /// The sleep while heartbeats wait in the system's queues. Turning at once would take the processor from the thread that reads
    /// them. A longer sleep would count as timestamp uncertainty, also if the last turn has received them all.
    private static let sleepWhileBehind: Duration = .milliseconds(1)
    /// Interval of wake-ups that reveal pauses.
    static let tick: Int64 = 100_000_000  // ns
    /// The same while no node is heard or due.
    private static let calmTick: Int64 = 500_000_000  // ns
    /// How long nodes may take to reconnect: publishers wait up to 2 s between attempts, plus a random time of up to 2 s.
    package static let reconnectionTime: Duration = .seconds(5)

    /// Since when the sockets have not been drained completely, or heartbeats wait too long in the system's queues; nil if neither.
    private var backlogSince: Instant?
    /// Until when no deadline is handled, because the loop itself was late.
    private var recoversUntil: Instant?
    /// When the last long pause ended, or an overload began to count as one, and until when silence is ignored because of it.
    private var lastPause: (end: Instant, ignoredUntil: Instant)?
    private var systemQueues: SystemQueues
    /// Deadlines before this instant were noticed in time, and only wait for the system's queues.
    private var noticedUntil = Instant(nanoseconds: .min)
    private var overload = Overload()
    private var uncertainty: TimestampUncertainty
    private var clocks = ClockWatch()
    /// Until when nodes may still be looking for the detector, and give up connections on the way.
    private var nodesConnectUntil: Instant
    /// The latest end of a time in which silence is ignored.
    private var endOfIgnoredTime = Instant(nanoseconds: .min)
    /// The same for pauses and backlogs alone. A pause within the time to reconnect adds to that time, because nodes need a
    /// detector that runs.
    private var endOfIgnoredStalls = Instant(nanoseconds: .min)
    /// How far a thread had come that hears nodes for the caller, when it fell behind.
    private var sourceLateSince: Instant?
    /// A thread that does not return must not keep other nodes from being suspected.
    private static let maxSourcePause: Duration = .seconds(30)

    package init(at now: Instant) {
        (uncertainty, systemQueues) = (TimestampUncertainty(at: now), SystemQueues(at: now))
        nodesConnectUntil = now + Self.reconnectionTime
    }

    /// By how much the timestamps of arrivals may be too late at present, in nanoseconds; at most a second.
    package var timestampUncertainty: Int64 { uncertainty.nanoseconds }

    // MARK: Waiting

    /// The loop did not poll its sockets between two instants, because it was at work or was stopped.
    package mutating func worked(from start: Instant, to end: Instant, into conclusions: inout [Conclusion]) {
        if end - start > Self.recoveryTime { paused(from: start, to: end, into: &conclusions) }
    }

    /// When to wake if nothing arrives: at the next deadline or the end of a recovery, and at each tick, since a late tick
    /// reveals a pause.
    package func nextWakeUp(after now: Instant, deadline: Instant?, isCalm: Bool = false) -> Instant {
        // Not during a recovery, which each late wake-up would begin again.
        if systemQueues.waitingSince != nil, recoversUntil == nil { return now + Self.sleepWhileBehind }
        let interval = isCalm ? Self.calmTick : Self.tick
        let tick = Instant(nanoseconds: (now.nanoseconds / interval + 1) * interval)
        return min(tick, recoversUntil ?? deadline ?? tick)
    }

    /// The loop waited in its poller, which was to wake it at `wakeUp` at the latest.
    ///
    /// - Parameter restEnd: Until then, heartbeats did not wake it.
    package mutating func polled(
        from start: Instant, to end: Instant, wakeUp: Instant, restEnd: Instant? = nil,
        into conclusions: inout [Conclusion]
    ) {
        if systemQueues.waitingSince == nil { uncertainty.waited(from: max(start, restEnd ?? start), to: end) }
        guard end > wakeUp else { return }
        uncertainty.woken(late: end - max(wakeUp, start), at: end)
        paused(from: max(wakeUp, start), to: end, into: &conclusions)
    }

    /// Another thread hears some of the nodes for the caller, and has done so until `progress`.
    ///
    /// If it fell behind, the nodes' silence may be its own. No deadline is handled until it goes on, and that time is ignored.
    package mutating func heardThrough(
        _ progress: Instant, at now: Instant, into conclusions: inout [Conclusion]
    ) {
        let late = now - progress
        if late > Self.recoveryTime, late < Self.maxSourcePause {
            sourceLateSince = sourceLateSince ?? progress
            recoversUntil = now + Self.recoveryTime
        } else if let since = sourceLateSince {
            sourceLateSince = nil
            paused(from: since, to: now, into: &conclusions)
        }
    }

    // MARK: Clocks

    /// The clocks, read together at `now`.
    package mutating func read(_ reading: ClockReading, at now: Instant, into conclusions: inout [Conclusion]) {
        for finding in clocks.read(reading) {
            switch finding {
            case .suspended(let time):
                // No node is heard before it notices that its connection is dead and makes another.
                recoversUntil = now + Self.recoveryTime
                disconnectedNodes(at: now, into: &conclusions)
                conclusions.append(.report(.machineSuspended(time), at: now))
            case .stepped(let time): conclusions.append(.report(.clockStepped(time), at: now))
            }
        }
    }

    /// The caller closed the connections of its nodes, or has not let them connect again yet.
    package mutating func disconnectedNodes(at now: Instant, into conclusions: inout [Conclusion]) {
        // What waited in the system's queues is lost with the connections. No time is ignored twice: deadlines move by it.
        let start = max(systemQueues.waitingSince == nil ? now : receivedUntil, endOfIgnoredTime)
        nodesConnectUntil = now + Self.reconnectionTime
        if start < nodesConnectUntil { ignoreSilence(from: start, to: nodesConnectUntil, into: &conclusions) }
    }

    // MARK: Receiving

    /// The loop begins to receive at `start`, after it woke at `awake`.
    package mutating func beganTurn(at start: Instant, awake: Instant) {
        // Deadlines in that time wait until everything that arrived in it has been read.
        if start - awake > Self.toleratedLateness { recoversUntil = start + Self.recoveryTime }
    }

    /// Heartbeats were timestamped at `now`.
    package mutating func timestamped(at now: Instant) { uncertainty.stamped(at: now) }

    /// The turn that began at `start` emptied the sockets, or received only a part.
    ///
    /// - Parameter unread: What waited in the system's queues after `start`, before the turn received anything.
    package mutating func drained(
        completely isComplete: Bool, since start: Instant, unread: [UnreadBytes] = [],
        into conclusions: inout [Conclusion]
    ) {
        if isComplete {
            systemQueues.note(unread, at: start)
            uncertainty.emptied(at: receivedUntil)
        }
        let behindSince = isComplete ? systemQueues.behindSince : start
        backlogSince = behindSince.map { min($0, backlogSince ?? $0) }
        switch overload.change(behindFor: start - (backlogSince ?? start), at: start) {
        case .begins: conclusions.append(.report(.overloaded, at: start))
        case .ends(let time): conclusions.append(.report(.caughtUp(time), at: start))
        case nil: break
        }
        if let since = backlogSince { ignoreBacklog(since: since, at: start, into: &conclusions) }
    }

    /// The instant until which everything that arrived is received. It is the start of the last turn that emptied the sockets,
    /// unless heartbeats waited in the system's queues.
    package var receivedUntil: Instant { systemQueues.readUntil }

    /// Whether heartbeats wait in the sockets, or have waited in the system's queues for more than a moment.
    package func hasBacklog(at now: Instant) -> Bool {
        backlogSince != nil || now - (systemQueues.waitingSince ?? now) > Self.toleratedLateness
    }

    /// Whether the turn that began at `start` may handle the deadlines up to `receivedUntil`. Ask only if it emptied the sockets.
    ///
    /// - Parameter now: The present instant, which is later than `start` by the time that receiving took.
    package mutating func mayAdvance(since start: Instant, nextDeadline: Instant?, at now: @autoclosure () -> Instant)
        -> Bool
    {
        guard backlogSince == nil else { return false }
        if let end = recoversUntil {
            if start < end { return false }
            (recoversUntil, lastPause) = (nil, nil)
        } else if let nextDeadline, start - max(nextDeadline, noticedUntil) > Self.toleratedLateness {
            // The loop was stopped while at work. A stop while it waited would have been detected.
            recoversUntil = now() + Self.recoveryTime
            return false
        }
        if systemQueues.waitingSince != nil { noticedUntil = start }
        return true
    }

    /// What the detector can say about its listening at `now`.
    ///
    /// Only if the answer is `yes` may a closed connection be evidence against its node. Otherwise the detector may have caused the
    /// closing, or not have received yet what the node sent before it.
    package func listening(at now: Instant) -> Listening {
        if overload.isPresent { return .overloaded }
        if backlogSince != nil { return .catchingUp }
        return recoversUntil == nil && now >= nodesConnectUntil ? .yes : .recovering
    }

    /// What another thread may conclude from the last thing that the loop reported. The loop turns at least twice a second.
    package static func listening(reported: Listening, ago time: Duration) -> Listening {
        time > .seconds(2) ? .stalled : reported
    }

    // MARK: Pauses

    /// The loop did not read its sockets in this time, or not the latest arrivals.
    private mutating func paused(from start: Instant, to end: Instant, into conclusions: inout [Conclusion]) {
        let time = end - start
        guard time > Self.toleratedLateness else { return }
        let recovered = end + Self.recoveryTime
        recoversUntil = recovered
        guard time > Self.recoveryTime else { return }
        backlogSince = nil  // a pause is no overload
        overload.notePause(until: end)
        systemQueues.notePause(until: end)
        lastPause = (end, recovered)
        ignoreStall(from: start, to: recovered, into: &conclusions)
        conclusions.append(.report(.paused(time), at: end))
    }

    /// Silence is ignored during a backlog that a pause left, since what is read has late timestamps. It is also ignored during a long
    /// one in an overload, since publishers drop heartbeats once their queues are full.
    ///
    /// Other backlogs do not count. A detector of a million nodes has a short one several times a second.
    private mutating func ignoreBacklog(since: Instant, at now: Instant, into conclusions: inout [Conclusion]) {
        let isLong = now - since > Self.recoveryTime
        if isLong, overload.isPresent, lastPause == nil { lastPause = (now, now) }
        guard let (end, ignoredUntil) = lastPause, isLong || since <= end + Self.recoveryTime else { return }
        recoversUntil = max(recoversUntil ?? now, now + Self.recoveryTime)
        guard now + Self.recoveryTime > ignoredUntil else { return }
        // Each extension is as long as the time since the pause, because it costs a scan of every node. It is bounded,
        // because an extension that is too long delays every suspicion.
        let until = now + max(Self.recoveryTime, min(Self.maxExtension, now - end))
        ignoreStall(from: ignoredUntil, to: until, into: &conclusions)
        lastPause = (end, until)
    }

    /// Ignores the part of a pause or a backlog that is not ignored yet.
    ///
    /// Stalls overlap: a slow turn begins within the recovery from the last one, and a stop of the process delays two threads.
    /// Deadlines move by the length of each ignored period, so an overlap would delay the suspicion of a dead node twice.
    private mutating func ignoreStall(from start: Instant, to end: Instant, into conclusions: inout [Conclusion]) {
        // The pause of a late thread is reported only at its end. The part before this stall could not be added then.
        let stalledSince = min(start, sourceLateSince ?? start)
        let newSince = max(stalledSince, endOfIgnoredStalls)
        guard newSince < end else { return }
        endOfIgnoredStalls = end
        ignoreSilence(from: newSince, to: end, into: &conclusions)
    }

    private mutating func ignoreSilence(from start: Instant, to end: Instant, into conclusions: inout [Conclusion]) {
        endOfIgnoredTime = max(endOfIgnoredTime, end)
        conclusions.append(.ignoreSilence(from: start, to: end))
    }
}
