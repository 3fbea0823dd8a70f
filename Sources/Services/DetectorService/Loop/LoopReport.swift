import PhiAccrual
import PhiEventLoop
import PhiEvents
import Synchronization

/// What the detector loop last reported about itself, for the beacons.
///
/// The event publisher sends them on another thread, which goes on if the loop is stuck.
final class LoopReport: Sendable {
    struct Turn: Hashable, Sendable {
        var at: Instant
        var listening: Listening
        /// Groups whose suspicions are held; nil stands for all nodes.
        var heldGroups: [String?] = []
        /// Groups with paused nodes that stay members only because many nodes fell silent at once.
        var heldPausedGroups: [String] = []
        var heldCarriers: [HeldCarrier] = []
        /// Nil until the loop has turned once.
        var silentCarriers: [Carrier]?
        var sharedNames = SharedNames()
    }
    private let last: Mutex<Turn>

    init(at now: Instant) { last = Mutex(Turn(at: now, listening: .recovering)) }

    /// Called by the loop, at each turn.
    func note(_ turn: Turn) { last.withLock { $0 = turn } }

    /// Called by the loop before it passes events on. A list that was older than the last notice would undo that notice.
    func note(silentCarriers: [Carrier]) { last.withLock { $0.silentCarriers = silentCarriers } }

    /// The last turn, as it must be understood at `now`.
    func turn(at now: Instant) -> Turn {
        var turn = last.withLock { $0 }
        turn.listening = SelfObservation.listening(reported: turn.listening, ago: now - turn.at)
        return turn
    }

    /// The last turn, for a beacon that may be late. If the whole process was stopped, the loop has not had its next turn yet, but is
    /// not stuck. The next beacon will show it if it is.
    func turn(at now: Instant, forBeaconDueAt due: Instant) -> Turn {
        var present = turn(at: now)
        if present.listening == .stalled, turn(at: due).listening != .stalled { present.listening = .recovering }
        return present
    }
}

extension LoopReport.Turn {
    /// Adds what only the loop knows to a beacon of the event log.
    func completing(_ ofLog: Beacon, at now: Instant) -> Beacon {
        var beacon = ofLog
        beacon.listening = listening
        beacon.loopSecondsAgo = max(0, (now - at).nanoseconds.seconds)
        beacon.holds = heldGroups.map { $0 ?? "all" }
        beacon.silentCarriers = silentCarriers
        return beacon
    }
}
