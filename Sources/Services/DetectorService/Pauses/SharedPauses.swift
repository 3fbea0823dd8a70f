import PhiAccrual
import PhiRequests
import PhiStateStore

/// The pauses that operators have requested in a cluster, for a reader that is no detector. Maintenance windows are not shared.
package struct SharedPauses {
    private let plan: PausePlan
    private let now: Instant

    /// - Parameter time: The present, in Unix nanoseconds.
    package init(_ records: [SharedRecord], at time: Int64) {
        let stored = records.compactMap { record -> StoredSelectionPause? in
            guard case .pause(let id, let until, let request) = record else { return nil }
            return StoredSelectionPause(id: id, until: until, request: request)
        }
        plan = PausePlan(stored, windows: [], wallOffset: 0)
        now = Instant(nanoseconds: time)
    }

    package var ofAlerts: [AlertPause] { plan.alertPauses(at: now) }

    /// Whether the node itself is paused, and not only its alerts.
    package func covers(_ node: NodeIdentity, labels: [String: String]) -> Bool {
        plan.pause(of: node, labels: labels, at: now) != nil
    }
}
