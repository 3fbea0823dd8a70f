import PhiAccrual
import PhiEvents
import PhiIncidents

/// Each detector that watches a node announces its pauses, and one that was away does so late. This picks the first of those notices.
struct LoggedPauses: Sendable {
    /// In Unix nanoseconds.
    private struct Entry {
        let at: Int64
        /// Nil after the pause was ended.
        var end: Int64?
    }
    /// The detectors' notices about one pause give ends that differ by less.
    private static let tolerance: Int64 = 1_000_000_000  // ns

    private var nodes: [NodeIdentity: Entry] = [:]

    /// Give it each event of the log.
    /// - Returns: False if it is a notice about a pause, and says nothing new.
    mutating func admits(_ event: EventMessage) -> Bool {
        if case .transition(let change) = event, change.to == .forgotten, let node = event.node { nodes[node] = nil }
        guard case .notice(let notice) = event, event.isAboutPause, let node = event.node else { return true }
        let time = notice.place.at.unixNanoseconds
        var entry = Entry(at: time, end: nil)
        if case .paused(let seconds) = notice.meaning {
            entry.end = time.addingSaturated(Int64(saturating: (seconds ?? 0) * 1e9))
        }
        if let last = nodes[node] {
            let shift = (entry.end ?? 0).subtractingSaturated(last.end ?? 0)
            guard time >= last.at, shift.magnitude > Self.tolerance else { return false }
        }
        nodes[node] = entry
        return true
    }
}

extension EventMessage {
    /// Whether the feed of a cluster has events of its kind.
    package var isPassedOnByCluster: Bool {
        meaning.map { $0.isAboutPresentLife || $0.amendsVerdicts || $0.isAboutCarrier } ?? true
    }

    /// Whether the incidents of a cluster's detector need this event of its own, because the cluster has none of its kind.
    package var isOnlyForOwnIncidents: Bool {
        !isPassedOnByCluster && kind != .incident && meaning?.isAboutAbsence != true
    }

    /// Whether it says that the pause of a node begins, changes, or ends.
    package var isAboutPause: Bool { meaning?.isAboutPause ?? false }

    /// Whether it is a notice that a detector of a cluster misses if it is away: about a pause, an incident, or a downtime.
    package var isForOtherHistories: Bool {
        guard case .notice(let notice) = self else { return false }
        if case .detectorStarted = notice.meaning { return true }
        return isAboutPause || notice.incident?.isAboutOneDetector == false
    }

    /// Whether it is about a pause that an operator has begun or ended. Windows come from the configuration instead.
    package var dependsOnRequests: Bool {
        guard case .notice(let notice) = self else { return false }
        return isAboutPause && notice.reason != PauseEntry.reasonOfWindows
    }
}
