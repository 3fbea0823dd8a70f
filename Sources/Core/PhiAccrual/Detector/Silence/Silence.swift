/// What has happened in one silence of one node. `SilenceClocks` writes these facts, and derives the deadlines from them.
///
/// Each `Duration` here is a reading of the node's clock, unless its comment says otherwise. So no fact has to change when that
/// clock stands still. The next heartbeat discards all of them, which is why each delay applies only once in a silence.
struct Silence: Hashable, Sendable {
    /// The facts that differ between the levels.
    struct Level: Hashable, Sendable {
        /// The length of the allowance of a node that has no timeout, as an expectation or a restart has stated it.
        var grantedTime: Duration?
        /// The level waits at least until then, because the node may be on its way back.
        var notBefore: Duration?

        mutating func wait(until end: Duration) { notBefore = max(end, notBefore ?? end) }
    }

    /// The time in which a node may connect again after its connection has closed.
    struct Grace: Hashable, Sendable {
        var start: Duration
        var length: Duration

        var end: Duration { start + length }
    }

    /// What is known of a silence that began before a restart of the detector.
    struct Restart: Hashable, Sendable {
        /// When an earlier run last heard the node. If that is unknown, it is the instant of the restart.
        var lastHeard: Instant
        /// The instant by which the node can have reconnected. Its clock reads zero until then.
        var countsFrom: Instant
        /// When the first heartbeat of the silence was due. It is `Instant.earliest` once a downtime has excused that heartbeat.
        var heartbeatDue: Instant?
        /// How many heartbeats of this silence the earlier runs have missed.
        var missedEarlier: Int64 = 0
    }

    /// The allowance counts from here. It is negative if an earlier run has seen a part of the silence.
    var allowanceStart = Duration.zero
    /// Where the clock stands while the node is paused.
    var pausedAt = Duration.zero
    /// How long the node has said that it would be away after its goodbye, as for a reboot.
    var announcedAbsence: Duration?
    var grace: Grace?
    /// When the grace ends, if the node was suspected already when its connection closed. It moves no deadline.
    var lateGraceEnd: Duration?
    /// The notice `silent-again` waits at least until then. It moves no deadline.
    var silentAgainNotBefore: Duration?
    /// Until when an active hold delays the suspicion.
    var heldUntil: Duration?
    /// When the first hold would have expired, if it ended before that. Further holds delay the suspicion only until then.
    var holdLimit: Duration?
    /// How a hold that has ended delayed the suspicion.
    var heldSilence: HeldSilence?
    var peers = PeerInquiry()
    var restart: Restart?
    /// When a new setting last put a deadline into the past. Such a deadline takes effect at this instant.
    var changedAt = Instant.earliest
    /// Retention begins no sooner than this, which is the last suspicion or the end of a pause.
    var retainedSince = Instant.earliest
    /// Whether the end of a pause has renewed the allowance.
    var wasRenewed = false
    /// Whether a hold of this silence has ended.
    var wasHeld = false
    /// It ends at the last level that has any fact.
    var levels: [Level] = []

    subscript(level: Int) -> Level {
        get { level < levels.count ? levels[level] : Level() }
        set {
            while levels.count <= level { levels.append(Level()) }
            levels[level] = newValue
        }
    }

    mutating func forgetGrace() {
        grace = nil
        lateGraceEnd = nil
    }

    mutating func postponeSilentAgain(to end: Duration) { silentAgainNotBefore = max(end, silentAgainNotBefore ?? end) }

    /// The reading until which a hold with this end may delay the suspicion.
    func limitingHold(until end: Duration) -> Duration { min(end, holdLimit ?? end) }

    struct StoredDeadline {
        var level: Int
        var reading: Duration
        /// The length of the level's allowance.
        var allowance: Duration
    }

    /// Finds facts that give each level the deadline that it had before a restart.
    mutating func adopt(_ deadlines: [StoredDeadline]) {
        allowanceStart = deadlines.lazy.map { $0.reading - $0.allowance }.min() ?? .zero
        for deadline in deadlines where deadline.reading > allowanceStart + deadline.allowance {
            self[deadline.level].notBefore = deadline.reading
        }
    }
}

extension Instant {
    package static var earliest: Instant { Instant(nanoseconds: .min) }
    package static var never: Instant { Instant(nanoseconds: .max) }
}
