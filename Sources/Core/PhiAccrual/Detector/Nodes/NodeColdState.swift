/// State of a node that is rarely needed.
struct NodeColdState: Sendable {
    var identity: NodeIdentity?
    /// In an array, which takes eight bytes while it is empty: most nodes have none of it.
    private var exceptions: [Exceptions] = []
    /// The same. All nodes have some of it after a restart of the detector, so it is apart from the larger `exceptions`, and is
    /// removed once it is empty.
    private var absences: [Absence] = []
    /// Whether its first heartbeat announced an interval.
    var announcesInterval = false
    /// Which of the node's lives this is; 0 until it is heard.
    private(set) var life: UInt32 = 0
    /// Number of accepted restarts since the node was heard first.
    private(set) var restarts: UInt32 = 0

    /// Begins the first life, above that of a former node.
    mutating func beginLife(above former: UInt32) { life = max(life, former == .max ? .max : former + 1) }
    /// Each accepted restart begins another life.
    mutating func restart() {
        if life < .max { life += 1 }
        if restarts < .max { restarts += 1 }
    }
    /// Continues a life of an earlier run.
    mutating func restoreLife(_ life: UInt32, restarts: UInt32) {
        if life > self.life { (self.life, self.restarts) = (life, restarts) }
    }

    private struct Absence {
        var emitted: Set<Notice.Code> = []
        var recoveries: [Recovery] = []
        var silentSince: Int64?
        var disconnectedAt: Int64?
        var spared = SparedSilence()
        var disprovedHold: DisprovedHold?
        var closingKind: ClosingKind?
        var wasAwayInPause = false
        var hasKnownCause = false
        var delayed: DelayedHeartbeats?

        var isEmpty: Bool {
            emitted.isEmpty && recoveries.isEmpty && silentSince == nil && disconnectedAt == nil
                && spared == SparedSilence() && disprovedHold == nil && closingKind == nil && !wasAwayInPause
                && !hasKnownCause && delayed == nil
        }
    }
    private var absence: Absence {
        _read { yield absences.first ?? Absence() }
        _modify {
            var absence = absences.popLast() ?? Absence()
            defer { if absence.isEmpty { absences = [] } else { absences.append(absence) } }
            yield &absence
        }
    }
    /// The notices that are not to be repeated.
    var emitted: Set<Notice.Code> {
        _read { yield absence.emitted }
        _modify { yield &absence.emitted }
    }
    /// Per level; empty until the node is first suspected, and if recovery is immediate.
    var recoveries: [Recovery] {
        _read { yield absence.recoveries }
        _modify { yield &absence.recoveries }
    }
    /// Start of the present silence for retention, in nanoseconds, if it is not the last arrival: the end of a pause, or the last
    /// arrival in an earlier run.
    var silentSince: Int64? {
        get { absence.silentSince }
        set { absence.silentSince = newValue }
    }
    /// When the node's connection was last closed, in nanoseconds.
    var disconnectedAt: Int64? {
        get { absence.disconnectedAt }
        set { absence.disconnectedAt = newValue }
    }
    /// Of the first closing in that silence.
    var closingKind: ClosingKind? {
        get { absence.closingKind }
        set { absence.closingKind = newValue }
    }
    /// Empty unless the node is `exempt`.
    var spared: SparedSilence {
        get { absence.spared }
        set { absence.spared = newValue }
    }
    /// Nil unless its last held silence ended with a restart.
    var disprovedHold: DisprovedHold? {
        get { absence.disprovedHold }
        set { absence.disprovedHold = newValue }
    }
    /// Whether the absence for which the node is paused has happened.
    var wasAwayInPause: Bool {
        get { absence.wasAwayInPause }
        set { absence.wasAwayInPause = newValue }
    }
    /// Whether the silence of the suspected node is known to be an outage, because of a report or of a failed domain.
    var hasKnownCause: Bool {
        get { absence.hasKnownCause }
        set { absence.hasKnownCause = newValue }
    }
    /// Nil unless the node is suspected, and its newest heartbeat was too old to change that.
    var delayed: DelayedHeartbeats? {
        get { absence.delayed }
        set { absence.delayed = newValue }
    }

    private struct Exceptions {
        var others = OtherSenders()
        /// The newest heartbeat of the incarnation before the present one.
        var former: AcceptedNumber?
        var heldSilence: HeldSilence?
        var pause: Pause?
        var job: Job?
        var discarded: Int64 = 0
    }
    // Changed in place: a node whose heartbeats are often discarded has exceptions all the time.
    private var exception: Exceptions {
        _read { yield exceptions.first ?? Exceptions() }
        _modify {
            if exceptions.isEmpty { exceptions.append(Exceptions()) }
            yield &exceptions[0]
        }
    }
    /// What its discarded heartbeats say about their senders.
    var others: OtherSenders {
        _read { yield exception.others }
        _modify { yield &exception.others }
    }
    var former: AcceptedNumber? {
        get { exceptions.first?.former }
        set { if newValue != nil || !exceptions.isEmpty { exception.former = newValue } }
    }
    /// How mass silence delayed the verdict on one silence of the node: on the present one, if that began at the same instant.
    var heldSilence: HeldSilence? {
        get { exceptions.first?.heldSilence }
        set { if newValue != nil || !exceptions.isEmpty { exception.heldSilence = newValue } }
    }
    var pause: Pause? {
        get { exceptions.first?.pause }
        set { if newValue != nil || !exceptions.isEmpty { exception.pause = newValue } }
    }
    /// Nil unless the node sends pings.
    var job: Job? {
        _read { yield exception.job }
        _modify { yield &exception.job }
    }
    /// Number of all heartbeats that were discarded.
    var discarded: Int64 {
        get { exceptions.first?.discarded ?? 0 }
        set { if newValue != 0 || !exceptions.isEmpty { exception.discarded = newValue } }
    }
    mutating func forgetOtherSenders() { if !exceptions.isEmpty { exception.others = OtherSenders() } }
}

/// How a hold delayed the verdict on one silence.
package struct HeldSilence: Hashable, Sendable {
    package enum Reason: String, Hashable, Sendable, CaseIterable {
        /// Many nodes of its group fell silent at once.
        case group = "group-silent"
        /// Many nodes of several groups did.
        case all = "all-silent"
        /// It took some time to tell whether other nodes had fallen silent, too.
        case undecided
    }
    /// When the hold began.
    package var began: Instant
    package var reason: Reason
    /// By how much the first verdict was delayed, in nanoseconds.
    package var held: Int64
    /// The last arrival before the silence.
    package var silentSince: Instant
    /// One bit per level whose verdict was delayed.
    var levels: UInt8 = 0

    func delays(level: Int) -> Bool { levels & 1 << UInt8(level) != 0 }
}
