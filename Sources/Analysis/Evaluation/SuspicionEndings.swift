import PhiAccrual

/// What a suspicion turned out to be. This is the one definition of a false suspicion wherever the truth is not known: on the
/// live page, in metrics, in what-if, and in replays.
package enum SuspicionEnding: Hashable, Sendable {
    /// A false suspicion: the node was only late.
    case mistake
    /// The same after a closed connection. No policy changes these, so they count apart.
    case closingMistake
    /// The node was away: it restarted, its silence overlapped a pause or outlasted the last level, or more than silence spoke
    /// against it.
    case outage

    /// - Parameter isAway: Whether the node restarted, or its silence overlapped a pause or outlasted the last level.
    init(cause: Evidence.Cause, isAway: Bool) {
        switch cause {
        case .timeout where !isAway, .runTimeout where !isAway: self = .mistake
        case .connectionClosed where !isAway: self = .closingMistake
        default: self = .outage
        }
    }

    /// The index of the level whose suspicion makes a silence an outage. Nil if there is only one level: each of its suspicions would
    /// be an outage.
    package static func lastLevel(of levels: Int) -> Int? { levels > 1 ? levels - 1 : nil }
}

/// Numbers of suspicions, by what they turned out to be.
package struct SuspicionCounts: Hashable, Sendable {
    package var mistakes, closingMistakes, outages: Int

    package init(mistakes: Int = 0, closingMistakes: Int = 0, outages: Int = 0) {
        (self.mistakes, self.closingMistakes, self.outages) = (mistakes, closingMistakes, outages)
    }

    package static func + (left: Self, right: Self) -> Self {
        Self(
            mistakes: left.mistakes + right.mistakes, closingMistakes: left.closingMistakes + right.closingMistakes,
            outages: left.outages + right.outages)
    }
    package static func - (left: Self, right: Self) -> Self {
        Self(
            mistakes: left.mistakes - right.mistakes, closingMistakes: left.closingMistakes - right.closingMistakes,
            outages: left.outages - right.outages)
    }
}

/// One silence of a node. It is the same under all policies and at all levels.
package struct Silence: Hashable, Sendable {
    let node: NodeIdentity
    let start: Int64  // ns

    package init(of suspicion: Transition) {
        node = suspicion.node
        start = suspicion.at.nanoseconds.subtractingSaturated(suspicion.evidence.silence)
    }
}

/// Follows the events of a detector, and counts the suspicions of one level by their `SuspicionEnding`.
///
/// A mistake counts when trust returns. An outage counts as soon as it is certain, since the node may never return. Suspicions
/// that began before the first event do not count. It keeps at most two entries for each watched node.
package struct SuspicionEndings: Sendable {
    package private(set) var counts = SuspicionCounts()

    private struct Suspicion {
        let start: Instant
        let life: UInt32
        /// What it is if the same life is trusted next.
        var ending: SuspicionEnding
    }
    let level: Int
    private let lastLevel: Int?
    private var longSilences: Set<Silence>?
    private var open: [NodeIdentity: Suspicion] = [:]
    private var pauseEnds: [NodeIdentity: Instant] = [:]

    /// - Parameters:
    ///   - levels: The number of the detector's levels.
    ///   - longSilences: The silences that outlast the last level; nil: those that it suspects in these events. A trial of another
    ///     policy needs them, or it would be its own judge.
    package init(level: Int, of levels: Int, longSilences: Set<Silence>? = nil) {
        (self.level, self.longSilences) = (level, longSilences)
        lastLevel = longSilences == nil ? SuspicionEnding.lastLevel(of: levels) : nil
    }

    /// - Returns: The suspicion that the event ends: when it began, and what it was.
    @discardableResult
    package mutating func apply(_ event: Event) -> (start: Instant, ending: SuspicionEnding)? {
        switch event {
        case .transition(let change) where change.to == .suspected:
            if change.level == level { begin(change) }
            if change.level == lastLevel { noteOutage(of: change.node) }
        case .transition(let change) where change.level == level: return end(change)
        case .notice(let notice):
            guard let node = notice.node else { break }
            if notice.code == .paused { noteOutage(of: node) }
            // A node that was never heard has no silence, and may vanish without an event.
            if notice.code == .resumed, notice.silence != nil { pauseEnds[node] = notice.at }
        case .transition, .hold, .carrier: break
        }
        return nil
    }

    /// Adds to the long silences while the events arrive.
    mutating func noteLong(_ silence: Silence) {
        if open[silence.node] == nil { longSilences?.insert(silence) } else { noteOutage(of: silence.node) }
    }

    /// Makes the node's present suspicion an outage, if it has one.
    mutating func noteOutage(of node: NodeIdentity) {
        guard let ending = open[node]?.ending, ending != .outage else { return }
        open[node]?.ending = .outage
        counts.outages += 1
    }

    /// The node's present suspicion: when it began, and what it is if the node is heard next.
    func suspicion(of node: NodeIdentity) -> (start: Instant, ending: SuspicionEnding)? {
        open[node].map { ($0.start, $0.ending) }
    }

    /// Forgets the node's present suspicion, as if it had never begun.
    mutating func discardSuspicion(of node: NodeIdentity) {
        if open.removeValue(forKey: node)?.ending == .outage { counts.outages -= 1 }
    }

    /// Makes all present suspicions outages: while the detector is down, nothing can show that a node was only late.
    mutating func noteDowntime() { for node in Array(open.keys) { noteOutage(of: node) } }

    private mutating func begin(_ change: Transition) {
        let cause = change.evidence.cause ?? .timeout
        guard cause != .restored else { return }
        let silence = Silence(of: change)
        let wasPaused = pauseEnds.removeValue(forKey: change.node).map { $0.nanoseconds > silence.start } ?? false
        let ending = SuspicionEnding(cause: cause, isAway: wasPaused || longSilences?.contains(silence) == true)
        open[change.node] = Suspicion(start: change.at, life: change.life, ending: ending)
        if ending == .outage { counts.outages += 1 }
    }

    private mutating func end(_ change: Transition) -> (start: Instant, ending: SuspicionEnding)? {
        if change.to == .forgotten { pauseEnds[change.node] = nil }
        let isMissedRun = change.evidence.job?.hasMissedRun == true
        if change.to == .forgotten || change.life != open[change.node]?.life || isMissedRun {
            noteOutage(of: change.node)
        }
        guard let suspicion = open.removeValue(forKey: change.node) else { return nil }
        if suspicion.ending == .mistake { counts.mistakes += 1 }
        if suspicion.ending == .closingMistake { counts.closingMistakes += 1 }
        return (suspicion.start, suspicion.ending)
    }
}
