/// State of a node that is rarely needed.
struct NodeColdState: Sendable {
    var identity: NodeIdentity?
    /// In an array, which takes eight bytes while it is empty: most nodes have none of it.
    private var exceptions: [Exceptions] = []
    /// The same. All nodes have some of it in an outage, so it is apart from the larger `exceptions`, and is removed once it is
    /// empty.
    private var absences: [Absence] = []
    /// The `former` of its senders. Every node has one after a restart of the detector, so it is no exception.
    private var formerNumber: AcceptedNumber?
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
        var suspicions = Suspicions()
        var disconnectedAt: Int64?
        var disprovedHold: DisprovedHold?
        var closingKind: ClosingKind?
        var wasAwayInPause = false

        var isEmpty: Bool {
            emitted.isEmpty && suspicions.isEmpty && disconnectedAt == nil && disprovedHold == nil && closingKind == nil
                && !wasAwayInPause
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
    var suspicions: Suspicions {
        get { absence.suspicions }
        set { absence.suspicions = newValue }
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

    private struct Exceptions {
        var senders = SenderArbiter()
        var pause: Pause?
        var job: Job?
    }
    // Changed in place: a node whose heartbeats are often discarded has exceptions all the time.
    private var exception: Exceptions {
        _read { yield exceptions.first ?? Exceptions() }
        _modify {
            if exceptions.isEmpty { exceptions.append(Exceptions()) }
            yield &exceptions[0]
        }
    }
    var senders: SenderArbiter {
        get {
            var senders = exceptions.first?.senders ?? SenderArbiter()
            senders.former = formerNumber
            return senders
        }
        set {
            var rest = newValue
            formerNumber = rest.former.take()
            if !exceptions.isEmpty || rest != SenderArbiter() { exception.senders = rest }
        }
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
}
