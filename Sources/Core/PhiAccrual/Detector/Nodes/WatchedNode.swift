/// What every heartbeat of a node reads and writes.
struct WatchedNode: Sendable {
    let key: UInt64
    /// Arrival of the newest heartbeat; while the node is `new`, the instant at which it was expected first.
    var lastArrival: Nanoseconds = 0
    var lastSent: Nanoseconds?  // on the sender's clock
    // Small fields fill the gap that the optional leaves.
    var state = NodeState()
    /// One bit per level whose budget is infeasible. Only `InfeasibleBudgets` changes them.
    var infeasibleLevels: UInt8 = 0
    /// Fresh heartbeats so far, up to `establishedHeartbeats`. After a restart it keeps at most `requiredConfirmations`.
    var confirmations: UInt8 = 0
    var flags = Flags()
    /// The interval that its newest heartbeat announced; zero if none.
    var announcedInterval = ShortTimeSpan.zero
    /// How much later than expected the sender sent its newest heartbeat, by its own clock.
    var senderLate: Nanoseconds?
    /// Whether `NodeColdState` has a job.
    var isJob = false
    /// Number of the group that it learns with. Only `NodeTable` changes it.
    var group: UInt16 = 0
    /// Number of its set of effective policies. Only `NodeTable` changes it.
    var plan: UInt32 = 0
    var missing: Int64 = 0
    var incarnation: UInt32 = 0
    var sequence: UInt32 = 0
    /// When its model expects the next heartbeat; nil while the interval is unknown. `NodeTable` copies it here after each change of
    /// the model, because many rules read it. It is not stored.
    var expectedGap: Nanoseconds?
    var recentGaps = RecentGaps()

    /// Rare conditions. A flag points to more state elsewhere, or to an extra step.
    struct Flags: OptionSet, Sendable {
        let rawValue: UInt8
        /// Heartbeats of the node were discarded since its last restart: `NodeColdState` follows their senders.
        static var contended: Flags { Flags(rawValue: 1) }
        /// `NodeColdState` has a pause.
        static var paused: Flags { Flags(rawValue: 2) }
        /// Part of the present silence has another cause than the node: the resulting gap is not learned.
        static var exempt: Flags { Flags(rawValue: 4) }
        /// The node is expected: retention does not apply, and it must return after a goodbye.
        static var kept: Flags { Flags(rawValue: 8) }
        /// Other heartbeats were coalesced with its newest one, and its schedule starts there.
        static var coalesced: Flags { Flags(rawValue: 32) }
        /// Its connection closed since its newest heartbeat. Its `Silence` has a grace if that is evidence.
        static var closed: Flags { Flags(rawValue: 64) }
    }

    /// Heartbeats until a node is trusted, and until a contending sender takes over.
    static let requiredConfirmations: UInt8 = 3
    /// The same for a sender that repeats numbers and states no time: its heartbeats may be old ones.
    static let requiredRepetitions: UInt8 = 9
    /// Heartbeats after which the silence of a node says something about the network. Young and forged nodes say nothing.
    static let establishedHeartbeats: UInt8 = 10

    init(key: NodeKey) { self.key = key.rawValue }

    var newest: AcceptedNumber { AcceptedNumber(incarnation: incarnation, sequence: sequence, sent: lastSent) }

    @inline(__always) var arrivedAt: Instant { Instant(nanoseconds: lastArrival) }
    @inline(__always) var isPaused: Bool { flags.contains(.paused) }
    /// Whether it streams heartbeats, and is neither suspected nor paused.
    @inline(__always) var isPlain: Bool { sendsHeartbeats && !state.isSuspectedAnywhere && !isPaused }

    /// The node's newest heartbeat is this one.
    @inline(__always) mutating func record(_ heartbeat: Heartbeat, at now: Instant) {
        lastArrival = now.nanoseconds
        lastSent = heartbeat.sent
        incarnation = heartbeat.incarnation
        sequence = heartbeat.sequence
    }

    /// Counts a sign of life towards trust in a new node.
    @inline(__always) mutating func confirm() {
        if confirmations < Self.establishedHeartbeats { confirmations += 1 }
        state.phase = confirmations < Self.requiredConfirmations ? .learning : .trusted
    }

    /// The time since its last arrival; 0 at an earlier instant.
    @inline(__always) func silence(at now: Nanoseconds) -> Nanoseconds { max(0, now.subtractingSaturated(lastArrival)) }

    /// What a model learns from a fresh heartbeat, before that is recorded.
    @inline(__always) func arrival(of heartbeat: Heartbeat, silence: Nanoseconds, step: Int64) -> Arrival {
        var sentGap: Nanoseconds?
        if let sent = heartbeat.sent, let lastSent { sentGap = sent.subtractingSaturated(lastSent) }
        return Arrival(gap: silence, step: step, sentGap: sentGap, announcedInterval: heartbeat.announcedInterval)
    }

    /// Compares a heartbeat with the newest accepted one.
    func order(_ heartbeat: Heartbeat, expectedInterval: Nanoseconds) -> HeartbeatOutcome {
        guard state.phase != .new else { return .fresh }
        guard heartbeat.incarnation == incarnation else {
            return heartbeat.isOfLaterStart(than: incarnation) ? .fresh : .staleIncarnation
        }
        let ahead = sequence.distance(toNewer: heartbeat.sequence)
        // A goodbye takes the number of the next heartbeat, which a prober that is back at once uses again.
        if ahead == 0 { return state.phase == .left && !heartbeat.isLeaving ? .fresh : .duplicate }
        if ahead < 0 { return .outOfOrder }
        return ahead > Self.plausibleJump(expectedInterval: expectedInterval) ? .implausibleJump : .fresh
    }

    /// Whether a heartbeat is due in each interval.
    @inline(__always) var sendsHeartbeats: Bool { state.isWatched && !isJob }

    /// Whether a fresh heartbeat comes from the program that sent the newest one.
    @inline(__always) func hasSameSender(as heartbeat: Heartbeat) -> Bool {
        sendsHeartbeats && heartbeat.incarnation == incarnation
    }

    /// Whether an accepted heartbeat begins another life of the node.
    func isRestarted(by heartbeat: Heartbeat) -> Bool {
        guard state.phase != .new else { return false }
        return heartbeat.incarnation != incarnation || sequence.distance(toNewer: heartbeat.sequence) < 0
            || isRestartedAtOnce(by: heartbeat)
    }

    /// Whether this is the first heartbeat of a program that has started in the same second as its predecessor, and so has the same
    /// incarnation. Its send time shows that it is no copy. Its later heartbeats would simply continue the predecessor's numbers.
    func isRestartedAtOnce(by heartbeat: Heartbeat) -> Bool {
        guard heartbeat.sequence == 0, heartbeat.incarnation == incarnation, !isProbed(by: heartbeat),
            heartbeat.report == .alive, let sent = heartbeat.sent, let lastSent
        else { return false }
        let second: Nanoseconds = 1_000_000_000
        let age = Float(sequence) * announcedInterval.value
        // Some senders repeat a heartbeat with a new send time. No program is restarted and connected so quickly.
        let shortestRestart = second / 100
        return age < TimeSpan(wholeNanoseconds: second)
            && (shortestRestart...second).contains(sent.subtractingSaturated(lastSent))
    }

    /// Whether a report of a failure counts, although its number does not follow the newest one. A prober may have been away for
    /// days, and its clock or period may have changed. After a goodbye no silence would show that.
    func accepts(_ report: Heartbeat, despite order: HeartbeatOutcome) -> Bool {
        let followsGoodbye = state.phase == .left && (order == .implausibleJump || isProbed(by: report))
        return followsGoodbye || isRenumbered(by: report)
    }

    /// Whether both this node's messages and a further one are from a prober. It has no incarnation, and numbers by the clock.
    func isProbed(by message: Heartbeat) -> Bool { incarnation == 0 && message.incarnation == 0 }

    /// Whether a prober has said how often it probes the node.
    var hasPeriodOfProbes: Bool { incarnation == 0 && announcedInterval != .zero && !isJob }

    /// Whether a prober has another period now. Its numbers then say nothing about the order.
    func isRenumbered(by message: Heartbeat) -> Bool {
        isProbed(by: message) && message.announcedInterval > 0 && announcedInterval != .zero
            && ShortTimeSpan(message.announcedInterval) != announcedInterval
    }

    /// Whether this is the next heartbeat of an established and trusted node without any rare condition, and announces nothing new.
    @inline(__always) func isContinued(by heartbeat: Heartbeat) -> Bool {
        guard key == heartbeat.key.rawValue, heartbeat.report == .alive, !isJob else {
            return false
        }
        guard state.isTrusted, confirmations >= Self.establishedHeartbeats, flags.isSubset(of: .kept) else {
            return false
        }
        guard heartbeat.incarnation == incarnation, heartbeat.sequence == sequence &+ 1 else { return false }
        return ShortTimeSpan(heartbeat.announcedInterval) == announcedInterval
    }

    /// Whether a heartbeat ends the first gap of a young node far too soon. The one before was then sent earlier, and repeated when the
    /// detector subscribed. As a gap, the rest of that interval would make the node's timeouts too short.
    func mayFollowRepetition(_ heartbeat: Heartbeat, silence: Nanoseconds) -> Bool {
        let isFirstGap = senderLate == nil && lastSent != nil && confirmations < Self.establishedHeartbeats
        return isFirstGap && silence < heartbeat.announcedInterval / 4 * 3
    }

    /// Applies only the number of a fresh heartbeat that arrived at the same instant as the one before and changes no
    /// verdict, so that no heartbeat counts as missing. Returns false if the heartbeat must be applied in full.
    mutating func coalesce(_ heartbeat: Heartbeat, at now: Nanoseconds) -> Bool {
        guard now == lastArrival, state.isTrusted, heartbeat.incarnation == incarnation, !heartbeat.isLeaving,
            !flags.contains(.closed)
        else { return false }
        missing += sequence.distance(toNewer: heartbeat.sequence) - 1
        (sequence, lastSent) = (heartbeat.sequence, heartbeat.sent)
        return true
    }

    /// The largest plausible step of a sequence: one day of heartbeats, and at least 1000.
    static func plausibleJump(expectedInterval: Nanoseconds) -> Int64 {
        let day: Nanoseconds = 86_400_000_000_000
        return max(1000, expectedInterval > 0 ? day / expectedInterval : 0)
    }
}

extension UInt32 {
    /// How far `other` is ahead, in serial-number arithmetic (RFC 1982). Negative if it is behind, and for the one
    /// number that is as far ahead as behind.
    func distance(toNewer other: UInt32) -> Int64 { Int64(Int32(bitPattern: other &- self)) }
}
