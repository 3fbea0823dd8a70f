import PhiAccrual
import PhiAlertTiming

/// Finds out whether a detector restarts too often to judge its nodes.
///
/// After a start, each node gets time to connect, and then its timeout. A run that ends sooner suspects no one. That is harmless if
/// the run has heard all its nodes. Otherwise the detector was as good as absent, and five such runs are a loop.
package struct ShortRuns: Hashable, Sendable {
    /// A run of this length has given its nodes the time to connect, and the longest usual timeout.
    private static let longRun = Duration.seconds(30)
    /// Even a long run says nothing about a node with a longer timeout.
    package static let longestTimeout = longRun - SelfObservation.reconnectionTime

    /// The runs before this one that have left nodes unjudged, since the last long run.
    private var earlier: UInt8
    private var awaitsNodes = false
    /// Nil once this run is long.
    private(set) var longAt: Instant?

    /// - Parameter saved: The `count` of the last run.
    init(after saved: UInt8 = 0, at now: Instant) {
        earlier = min(saved, UInt8(RecentAbsences.countOfLoop))
        longAt = now + Self.longRun
    }

    /// What the next run must know if this one ends now.
    var count: UInt8 { earlier + (awaitsNodes ? 1 : 0) }

    package var isLoop: Bool { earlier >= RecentAbsences.countOfLoop }

    /// - Parameter awaitsNodes: Whether this run has neither heard nor suspected some node of the last run.
    mutating func note(awaitsNodes: Bool) { self.awaitsNodes = awaitsNodes && longAt != nil }

    mutating func advance(to now: Instant) {
        guard now >= longAt ?? .never else { return }
        earlier = 0
        awaitsNodes = false
        longAt = nil
    }
}
