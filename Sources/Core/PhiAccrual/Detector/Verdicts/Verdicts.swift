/// The verdicts of all levels on one node, each with its reason.
///
/// If a suspicion were only a bit, whoever changed a deadline would have to guess whether the suspicion still held. Here a suspicion
/// begins with a stated cause, and only a message of the node can turn it into trust. A new policy or a pause cannot.
///
/// `NodeTable` keeps the bits in the record that each heartbeat reads, and the rest apart. This type joins them for a change.
struct Verdicts {
    private(set) var state: NodeState
    private(set) var suspicions: Suspicions
    let rule: RecoveryRule
    let levelCount: Int

    /// - Returns: Whether the level has suspected the node so often that it is damped.
    mutating func suspect(atLevel level: Int, because cause: Evidence.Cause, at now: Instant) -> Bool {
        assert(level == state.firstUnsuspectedLevel, "levels suspect a node in order")
        state.suspect(atLevel: level)
        note(cause, atLevel: level)
        guard !rule.isImmediate || !suspicions.recoveries.isEmpty else { return false }
        countFlap(atLevel: level, at: now)
        return suspicions.recoveries[level].isDamped(at: now.nanoseconds, under: rule)
    }

    private mutating func note(_ cause: Evidence.Cause, atLevel level: Int) {
        guard cause != suspicions.cause(atLevel: level) else { return }
        if suspicions.causes.isEmpty { suspicions.causes = Array(repeating: .timeout, count: levelCount) }
        suspicions.causes[level] = cause
    }

    /// The node has restarted, and was back before some levels suspected it. That counts towards their damping.
    mutating func noteShortAbsence(at now: Instant) {
        guard !rule.isImmediate else { return }
        for level in 0..<levelCount where !state.isSuspected(atLevel: level) { countFlap(atLevel: level, at: now) }
    }

    private mutating func countFlap(atLevel level: Int, at now: Instant) {
        let rule = rule
        self[recoveryOf: level].suspected(at: now.nanoseconds, under: rule)
    }

    private subscript(recoveryOf level: Int) -> Recovery {
        get { level < suspicions.recoveries.count ? suspicions.recoveries[level] : Recovery() }
        set {
            while suspicions.recoveries.count < levelCount { suspicions.recoveries.append(Recovery()) }
            suspicions.recoveries[level] = newValue
        }
    }

    /// A reported failure breaks the row of heartbeats with which a suspected node earns trust.
    mutating func noteFailure(at now: Instant) {
        for level in 0..<levelCount where state.isSuspected(atLevel: level) && self[recoveryOf: level].heard > 0 {
            countFlap(atLevel: level, at: now)
        }
    }

    /// Takes over the reasons and the progress of an earlier run.
    /// - Parameter earlier: The state that was persisted with them. After a kill, it may be older than the present one.
    mutating func restore(_ stored: Suspicions, of earlier: NodeState, at now: Instant) {
        for (level, recovery) in stored.recoveries.prefix(levelCount).enumerated() {
            self[recoveryOf: level] = recovery
        }
        guard state.isSuspectedAnywhere else { return }
        // The notice may have expired in the downtime, so the next heartbeat repeats it.
        if stored.heardUntil != nil { suspicions.heardUntil = .earliest }
        for level in 0..<levelCount { note(stored.cause(atLevel: level), atLevel: level) }
        for level in 0..<levelCount where state.isSuspected(atLevel: level) && !earlier.isSuspected(atLevel: level) {
            if !rule.isImmediate { countFlap(atLevel: level, at: now) }
        }
    }

    /// The silence of the suspected node is known to be an outage, so it must not be learned.
    mutating func noteKnownCause() {
        if state.isSuspectedAnywhere { suspicions.hasKnownCause = true }
    }

    /// A prober says that the present silence is an outage. It must not be learned, even if it ends before the timeout.
    mutating func noteOutage() { suspicions.hasKnownCause = true }

    /// A heartbeat has ended the silence.
    mutating func forgetKnownCause() { suspicions.hasKnownCause = false }

    /// A heartbeat has arrived that is too old to be a sign of life.
    mutating func heardOld(_ delayed: DelayedHeartbeats) {
        suspicions.delayed = delayed
        suspicions.hasKnownCause = false
    }

    /// The node was heard. Each level trusts it again if the rule of recovery allows that.
    ///
    /// - Parameters:
    ///   - wasLate: Whether the heartbeat missed a level's deadline.
    ///   - isStillOverdue: Whether the level's next deadline has passed already, as it can with a baseline detector.
    /// - Returns: The number of heartbeats in a row after which a level trusts the node; nil if none were counted.
    mutating func heard(at now: Instant, wasLate: (Int) -> Bool, isStillOverdue: (Int) -> Bool) -> Int? {
        suspicions.delayed = nil
        suspicions.hasKnownCause = false
        var inRow: Int?
        var isLaterSuspecting = false
        for level in (0..<levelCount).reversed() where state.isSuspected(atLevel: level) {
            let mayTrust = !isStillOverdue(level) && countHeartbeat(atLevel: level, inTime: !wasLate(level), at: now)
            // A later level never suspects alone.
            guard mayTrust, !isLaterSuspecting else {
                isLaterSuspecting = true
                continue
            }
            state.clearSuspicion(atLevel: level)
            if !rule.isImmediate, inRow == nil { inRow = Int(self[recoveryOf: level].heard) }
        }
        if !state.isSuspectedAnywhere {
            suspicions.causes = []
            suspicions.heardUntil = nil
        }
        return inRow
    }

    /// A notice has said that the suspected node is heard.
    mutating func noteHeardAgain(until end: Instant) {
        assert(state.isSuspectedAnywhere, "trust is a transition")
        suspicions.heardUntil = end
    }

    mutating func noteSilentAgain() { suspicions.heardUntil = nil }

    private mutating func countHeartbeat(atLevel level: Int, inTime: Bool, at now: Instant) -> Bool {
        let rule = rule
        return rule.isImmediate || self[recoveryOf: level].heard(at: now.nanoseconds, inTime: inTime, under: rule)
    }

    /// Another detector has heard the node, which ends all suspicions.
    mutating func trustReport() {
        leave()
        state.phase = .trusted
    }

    /// The node has said goodbye, which ends all suspicions.
    mutating func leave() {
        state.leave()
        suspicions = Suspicions(recoveries: suspicions.recoveries)
    }
}

/// Why levels suspect a node, and how far it has come towards trust. Only `Verdicts` changes it.
struct Suspicions: Sendable {
    /// For each level, the cause of its last suspicion. It is empty while all causes are `timeout`, so that an outage takes no memory.
    var causes: [Evidence.Cause] = []
    /// One for each level. It is empty until the node is first suspected under a rule that needs more than one heartbeat.
    var recoveries: [Recovery] = []
    /// Whether the silence is known to be an outage, because of a report or of a failed domain.
    var hasKnownCause = false
    /// Nil unless the newest heartbeat was too old to end the suspicion.
    var delayed: DelayedHeartbeats?
    /// When the last notice `heard-again` expires; nil if trust or `silent-again` has followed it.
    var heardUntil: Instant?

    var isEmpty: Bool { causes.isEmpty && recoveries.isEmpty && !hasKnownCause && delayed == nil && heardUntil == nil }

    func cause(atLevel level: Int) -> Evidence.Cause { level < causes.count ? causes[level] : .timeout }
}

extension NodeTable {
    mutating func suspect(
        _ slot: Int, _ level: Int, because cause: Evidence.Cause, at now: Instant, into events: inout [Event]
    ) {
        let isDamped = self[verdictsOf: slot].suspect(atLevel: level, because: cause, at: now)
        if isDamped { emitOnce(.flapping, slot, at: now, into: &events) }
    }

    subscript(verdictsOf slot: Int) -> Verdicts {
        get {
            Verdicts(
                state: self[slot].state, suspicions: coldStates[slot].suspicions, rule: rules(slot).recovery,
                levelCount: levelCount)
        }
        set {
            self[slot].state = newValue.state
            coldStates[slot].suspicions = newValue.suspicions
            packIfGone(slot)
        }
    }
}

/// The part of the verdicts that each heartbeat reads.
struct NodeState: Hashable, Sendable {
    /// The node's phase of life, regardless of suspicion at any level.
    enum Phase: UInt8, Sendable {
        // Stored.
        case new = 0
        case learning = 1
        case trusted = 2
        case left = 3
    }
    var phase = Phase.new
    private var suspectedLevels: UInt8 = 0  // a bit per level

    func isSuspected(atLevel level: Int) -> Bool { suspectedLevels & (1 << UInt8(level)) != 0 }
    mutating func suspect(atLevel level: Int) { suspectedLevels |= 1 << UInt8(level) }
    fileprivate mutating func clearSuspicion(atLevel level: Int) { suspectedLevels &= ~(1 << UInt8(level)) }
    var isSuspectedAnywhere: Bool { suspectedLevels != 0 }
    var firstUnsuspectedLevel: Int { (~suspectedLevels).trailingZeroBitCount }
    mutating func leave() { (phase, suspectedLevels) = (.left, 0) }

    /// Whether silence alone can have led here from an earlier state.
    func continues(_ earlier: NodeState) -> Bool {
        phase == earlier.phase && earlier.suspectedLevels & ~suspectedLevels == 0
    }

    /// Heard, and has not left: its silence is evidence.
    var isWatched: Bool { phase == .learning || phase == .trusted }
    /// Trusted at every level: only a goodbye or a silence changes the verdict.
    var isTrusted: Bool { phase == .trusted && suspectedLevels == 0 }
    /// Whether a confirmed contending sender may take over.
    var mayBeTakenOver: Bool { suspectedLevels != 0 || phase == .left }

    func verdict(atLevel level: Int) -> Verdict {
        if isSuspected(atLevel: level) { return .suspected }
        switch phase {
        case .new: return .new
        case .learning: return .learning
        case .trusted: return .trusted
        case .left: return .left
        }
    }
}
