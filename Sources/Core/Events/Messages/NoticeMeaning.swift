import PhiAccrual

/// What a notice says to the parts of Phi that act on it.
///
/// Subscribers get a notice's `code` and `numbers`, which every release must keep. This file alone translates between those and this
/// type. Times are seconds, as the notices have them.
package enum NoticeMeaning: Hashable, Sendable {
    /// A node was started again. Each field is nil if the notice lacks it, as those of a quorum or an earlier version do.
    package struct Restart: Hashable, Sendable {
        package var oldIncarnation: UInt32?
        package var newIncarnation: UInt32?
        package var life: UInt32?
        /// For how long a hold had delayed the node's suspicion.
        package var heldSeconds: Double?
        /// For how long its next heartbeat had been overdue.
        package var overdueSeconds: Double?

        package init(
            from oldIncarnation: UInt32?, to newIncarnation: UInt32?, life: UInt32?, heldSeconds: Double? = nil,
            overdueSeconds: Double? = nil
        ) {
            self.oldIncarnation = oldIncarnation
            self.newIncarnation = newIncarnation
            self.life = life
            self.heldSeconds = heldSeconds
            self.overdueSeconds = overdueSeconds
        }
    }

    // About a node.
    case restarted(Restart)
    case relabelled
    /// An operator has forgotten a node that had no verdict.
    case forgotten
    case paused(seconds: Double?)
    case resumed
    /// A paused node has fallen silent, or is heard again.
    case absence(AbsenceChange)
    case flapping
    case runFailed
    case runSucceeded
    /// The connection of a suspected node has closed. That is evidence unless the node is heard within the grace.
    case connectionClosed(graceSeconds: Double)
    /// The failure of a suspected node was reported.
    case failureReported
    /// A suspected node is heard, and a level withholds its trust. That holds for this time, unless it is repeated.
    case heardAgain(seconds: Double)
    /// A node that was heard again would be suspected now, if it had been trusted.
    case silentAgain(silenceSeconds: Double)
    /// A probe of a suspected node has failed.
    case probeFailed
    /// Most of a node's probes fail. That holds for this time, unless it is said again.
    case probesUnstable(seconds: Double)
    case probesSteady
    /// Whether the machine of a suspected node, or of a silent carrier, still answers.
    case host(answers: Bool)

    // About a relay, a prober, or a gossip agent.
    case carrierSilent
    case carrierHeard

    // About the detector.
    case hold(HoldChange.Phase)
    /// The time is nil if no earlier run is known.
    case detectorStarted(awaySeconds: Double?)
    case detectorStopped
    /// With a count, the time is the sum of so many pauses.
    case detectorPaused(seconds: Double, count: Int? = nil)
    case machineSuspended(seconds: Double)
    case overloaded
    case caughtUp(seconds: Double)
    case clockStepped(seconds: Double)
    case stateStoreLost
    case stateStoreRecovered
    case incident(IncidentChange.Step)

    // About a quorum.
    case undecided
    case decided
    /// A detector has lost or regained its vote.
    case votesChanged(isLost: Bool, voting: Int, required: Int)

    /// A notice that only people read, or one of a later version.
    case other(code: String)
}

extension NoticeMeaning {
    /// - Parameter numbers: Without them, each figure is nil or 0.
    package init(code: String, numbers: [String: Double] = [:]) {
        let seconds = numbers["seconds"] ?? 0
        func whole<Number: BinaryInteger>(_ name: String) -> Number? { numbers[name].flatMap(Number.init(exactly:)) }
        switch code {
        case "restarted":
            self = .restarted(
                Restart(
                    from: whole("old_incarnation"), to: whole("new_incarnation"), life: whole("life"),
                    heldSeconds: numbers["held_seconds"], overdueSeconds: numbers["overdue_seconds"]))
        case "relabelled": self = .relabelled
        case "forgotten": self = .forgotten
        case "paused": self = .paused(seconds: numbers["seconds"])
        case "resumed": self = .resumed
        case "away", "back":
            self = .absence(
                AbsenceChange(
                    awayLevels: whole("away_levels") ?? (code == "away" ? 1 : 0),
                    suspectedLevels: whole("suspected_levels") ?? 0, incarnation: whole("incarnation") ?? 0,
                    life: whole("life")))
        case "flapping": self = .flapping
        case "run-failed": self = .runFailed
        case "run-succeeded": self = .runSucceeded
        case "connection-closed": self = .connectionClosed(graceSeconds: numbers["grace_seconds"] ?? 0)
        case "failure-reported": self = .failureReported
        case "heard-again": self = .heardAgain(seconds: seconds)
        case "silent-again": self = .silentAgain(silenceSeconds: numbers["silence_seconds"] ?? 0)
        case "probe-failed": self = .probeFailed
        case "probes-unstable": self = .probesUnstable(seconds: seconds)
        case "probes-steady": self = .probesSteady
        case "host-answers", "host-silent": self = .host(answers: code == "host-answers")
        case "carrier-silent": self = .carrierSilent
        case "carrier-heard": self = .carrierHeard
        case "detector-started": self = .detectorStarted(awaySeconds: numbers["away_seconds"])
        case "detector-stopped": self = .detectorStopped
        case "detector-paused": self = .detectorPaused(seconds: seconds, count: whole("count"))
        case "suspended": self = .machineSuspended(seconds: seconds)
        case "overloaded": self = .overloaded
        case "caught-up": self = .caughtUp(seconds: seconds)
        case "clock-step": self = .clockStepped(seconds: seconds)
        case "state-store-lost": self = .stateStoreLost
        case "state-store-recovered": self = .stateStoreRecovered
        case "incident-opened": self = .incident(.opened)
        case "incident-changed": self = .incident(.changed)
        case "incident-closed": self = .incident(.closed)
        case "undecided": self = .undecided
        case "decided": self = .decided
        case "vote-lost", "vote-regained":
            self = .votesChanged(
                isLost: code == "vote-lost", voting: whole("voting") ?? 0, required: whole("required") ?? 0)
        default: self = HoldChange.Phase(rawValue: code).map(NoticeMeaning.hold) ?? .other(code: code)
        }
    }

    /// The code, and the numbers that belong to it. A number is nil if the notice must not have it.
    fileprivate var released: (code: String, numbers: [String: Double?]) {
        switch self {
        case .restarted(let restart):
            (
                "restarted",
                [
                    "old_incarnation": restart.oldIncarnation.map(Double.init),
                    "new_incarnation": restart.newIncarnation.map(Double.init), "life": restart.life.map(Double.init),
                    "held_seconds": restart.heldSeconds, "overdue_seconds": restart.overdueSeconds,
                ]
            )
        case .relabelled: ("relabelled", [:])
        case .forgotten: ("forgotten", [:])
        case .paused(let seconds): ("paused", ["seconds": seconds])
        case .resumed: ("resumed", [:])
        case .absence(let change):
            (
                change.awayLevels > 0 ? "away" : "back",
                [
                    "away_levels": Double(change.awayLevels), "suspected_levels": Double(change.suspectedLevels),
                    "incarnation": Double(change.incarnation), "life": change.life.map(Double.init),
                ]
            )
        case .flapping: ("flapping", [:])
        case .runFailed: ("run-failed", [:])
        case .runSucceeded: ("run-succeeded", [:])
        case .connectionClosed(let grace): ("connection-closed", ["grace_seconds": grace])
        case .failureReported: ("failure-reported", [:])
        case .heardAgain(let seconds): ("heard-again", ["seconds": seconds])
        case .silentAgain(let silence): ("silent-again", ["silence_seconds": silence])
        case .probeFailed: ("probe-failed", [:])
        case .probesUnstable(let seconds): ("probes-unstable", ["seconds": seconds])
        case .probesSteady: ("probes-steady", [:])
        case .host(let answers): (answers ? "host-answers" : "host-silent", [:])
        case .carrierSilent: ("carrier-silent", [:])
        case .carrierHeard: ("carrier-heard", [:])
        case .hold(let phase): (phase.rawValue, [:])
        case .detectorStarted(let seconds): ("detector-started", ["away_seconds": seconds])
        case .detectorStopped: ("detector-stopped", [:])
        case .detectorPaused(let seconds, let count):
            ("detector-paused", ["seconds": seconds, "count": count.map(Double.init)])
        case .machineSuspended(let seconds): ("suspended", ["seconds": seconds])
        case .overloaded: ("overloaded", [:])
        case .caughtUp(let seconds): ("caught-up", ["seconds": seconds])
        case .clockStepped(let seconds): ("clock-step", ["seconds": seconds])
        case .stateStoreLost: ("state-store-lost", [:])
        case .stateStoreRecovered: ("state-store-recovered", [:])
        case .incident(let step): (step.code, [:])
        case .undecided: ("undecided", [:])
        case .decided: ("decided", [:])
        case .votesChanged(let isLost, let voting, let required):
            (isLost ? "vote-lost" : "vote-regained", ["voting": Double(voting), "required": Double(required)])
        case .other(let code): (code, [:])
        }
    }

    /// Whether it says that the pause of a node begins, changes, or ends.
    package var isAboutPause: Bool {
        switch self {
        case .paused, .resumed: true
        default: false
        }
    }

    package var isAboutAbsence: Bool { if case .absence = self { true } else { false } }

    package var isAboutCarrier: Bool { self == .carrierSilent || self == .carrierHeard }

    /// Whether it says that a suspected node is heard, or is silent again. Only the last such notice of a node counts.
    package var isAboutWithheldTrust: Bool {
        switch self {
        case .heardAgain, .silentAgain: true
        default: false
        }
    }

    /// Whether it has the node's present life and labels, which its last transition may lack.
    package var isAboutPresentLife: Bool {
        switch self {
        case .restarted, .relabelled: true
        default: false
        }
    }

    /// Whether a subscriber needs it beside the last verdicts, because no transition says the same.
    package var amendsVerdicts: Bool {
        switch self {
        case .relabelled, .forgotten, .runFailed, .runSucceeded, .connectionClosed, .failureReported: true
        case .heardAgain, .silentAgain, .probeFailed, .probesUnstable, .probesSteady: true
        default: false
        }
    }
}

extension NoticeMessage {
    /// Setting it keeps the numbers that only people read.
    package var meaning: NoticeMeaning {
        get { NoticeMeaning(code: code, numbers: numbers) }
        set {
            let released = newValue.released
            code = released.code
            for (name, number) in released.numbers { numbers[name] = number }
        }
    }

    /// Of a hold: for how long its nodes have been silent.
    package var silenceSeconds: Double? { numbers["silence_seconds"] }

    /// Of any notice about a node: at how many levels the node is away in a pause.
    package var awayLevels: Int {
        get { numbers["away_levels"].flatMap(Int.init(exactly:)) ?? 0 }
        set { numbers["away_levels"] = newValue > 0 ? Double(newValue) : nil }
    }

    package init(_ meaning: NoticeMeaning, about node: NodeIdentity?, at place: EventPosition) {
        self.meaning = meaning
        group = node?.group
        self.node = node?.name
        self.place = place
    }
}

extension StoredEvent {
    /// False only if its `awayLevels` is 0. It parses no JSON.
    package var mentionsAwayLevels: Bool { json(after: #""away_levels":"#) != nil }
}

extension EventMessage {
    /// Nil for a transition.
    package var meaning: NoticeMeaning? { if case .notice(let notice) = self { notice.meaning } else { nil } }
}
