import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiStateStore
import Testing

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications

/// The invariants of the three values that are too costly to assert in a detector, or that span its restarts.
final class ServicePromises {
    private var lastPublished: (epoch: UInt64, sequence: UInt64)?
    private var lastAtAlerting: UInt64 = 0
    private let checksOrder: Bool

    /// - Parameter checksOrder: False if `Alerting` gets the verdicts of a cluster or a quorum, which have other numbers.
    init(checksOrder: Bool) { self.checksOrder = checksOrder }

    /// The state folder is gone, or was replaced.
    func forgetEarlierRuns() {
        lastPublished = nil
        lastAtAlerting = 0
    }

    /// A process that dies loses nothing that subscribers have seen.
    func check(restored log: EventLog) {
        guard let last = lastPublished else { return }
        require(log.epoch == last.epoch, "a restart has begun a new epoch")
        require(log.lastSequence >= last.sequence, "a restart has lost published events")
        // Events that were stored, and not published any more, are for subscribers to fetch.
        lastPublished = (log.epoch, log.lastSequence)
    }

    func check(publishing event: StoredEvent, in log: EventLog, store: StoreWriter?) {
        require(
            store?.store.map { $0.lastSequence >= event.sequence } ?? true, "an event is published before it is stored")
        if let last = lastPublished { require(event.sequence == last.sequence + 1, "the numbers of events have a gap") }
        lastPublished = (log.epoch, event.sequence)
    }

    func check(atAlerting inputs: [Alerting.Input]) {
        for case .tracker(.events(let events)) in inputs where checksOrder {
            for event in events where event.kind == .transition {
                require(event.place.sequence > lastAtAlerting, "incidents get the verdicts out of order")
                require(event.place.sequence <= lastPublished?.sequence ?? 0, "incidents get an unpublished verdict")
                lastAtAlerting = event.place.sequence
            }
        }
    }

    func check(_ effects: Alerting.Effects, against view: Alerting.View) {
        guard !effects.update.isEmpty else { return }
        let open = Set((view.open ?? []).map(\.id))
        let lastStates = Dictionary(effects.update.states.map { ($0.incident.id, $0.incident) }) { _, last in last }
        for incident in lastStates.values {
            require(open.contains(incident.id) == (incident.ended == nil), "the view lacks a change of an incident")
        }
    }

    func check(_ effects: ClusterEffects, of part: ClusterPart) {
        guard !effects.journal.isEmpty, case let nodes = part.member.table.unexplainedNodes, !nodes.isEmpty else {
            return
        }
        Issue.record("no rule explains the verdicts on \(nodes)")
    }

    private func require(_ holds: Bool, _ fault: Comment) { if !holds { Issue.record(fault) } }
}
