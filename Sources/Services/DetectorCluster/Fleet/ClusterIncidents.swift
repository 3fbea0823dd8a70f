import PhiAccrual
import PhiDetectorService
import PhiHeartbeatProtocol
import PhiIncidents
import PhiNotifications

/// Passes the changes of a `FleetTable`, and the troubles of the cluster, on to the detector's incidents and history. Pure.
struct ClusterIncidents: Sendable {
    /// Whether the tracker has got a snapshot, and gets each event.
    private var isTracking = false
    /// The setting `incidents.level`.
    private var level: String?
    /// What the tracker needs beside its first snapshot, about nodes that may have no verdict any more.
    private var amendments: [EventMessage] = []
    private var labels: [NodeIdentity: [String: String]] = [:]
    /// How nodes have left or were forgotten while the detector did not run. Its restored incidents may still have them.
    private var departures: [NodeIdentity: EventMessage] = [:]
    /// The nodes that were paused in its earlier run, until it has caught up.
    var restoredPauses: [NodeIdentity] = []

    init(level: String?) { self.level = level }

    mutating func change(_ settings: IncidentSettings, _ table: FleetTable, into effects: inout ClusterEffects) {
        effects.incidents.append(.settings(settings))
        if exchange(&level, with: settings.level) != level, isTracking {
            effects.incidents.append(.snapshot(table.verdicts))
        }
    }

    mutating func beginTracking(_ table: FleetTable, into effects: inout ClusterEffects) {
        guard !exchange(&isTracking, with: true) else { return }
        effects.incidents += [
            .snapshot(table.verdicts), .labels(exchange(&labels, with: [:])),
            .missedEvents(
                exchange(&amendments, with: []) + exchange(&departures, with: [:]).sortedByName().map(\.value)),
        ]
    }

    mutating func pass(_ changes: [FleetTable.Change], time: Timestamp, into effects: inout ClusterEffects) {
        var logged: [EventMessage] = []
        for change in changes {
            switch change {
            case .confirmation(let event): logged.append(event)
            case .pause(let notice):
                let place = EventPosition(epoch: 0, sequence: 0, previous: 0, at: time)
                effects.incidents.append(.events([.notice(NoticeMessage(notice, at: place))]))
            case .event(let event):
                logged.append(event)
                if !isTracking { keep(event) }
                // The tracker gets this detector's holds from its beacons, and reports those that the cluster has too.
                if isTracking, event.kind != .hold { effects.incidents.append(.events([event])) }
            }
        }
        if !logged.isEmpty { effects.journal.append(.events(logged)) }
    }

    /// These events are from a time in which the detector did not run.
    mutating func pass(past events: [EventMessage], into effects: inout ClusterEffects) {
        for event in events {
            effects.journal.append(.past(event))
            if event.closedIncident != nil { effects.incidents.append(.missedEvents([event])) }
            guard case .transition(let change) = event, let node = event.node, !isTracking,
                change.to == .left || change.isForgottenByOperator
            else { continue }
            if departures.count < IncidentTracker.maxDroppedNodes { departures[node] = event }
        }
    }

    /// The detector loop tells only of the nodes that it still watches.
    mutating func endOutdatedPauses(
        _ table: FleetTable, at now: Instant, time: Timestamp, into effects: inout ClusterEffects
    ) {
        for node in exchange(&restoredPauses, with: []) {
            guard let row = table.rows[node], table.pauses.rule(node, row.labels, now) == nil else { continue }
            pass([.pause(NodeNotice(.resumed, node))], time: time, into: &effects)
        }
    }

    private mutating func keep(_ event: EventMessage) {
        if event.meaning == .relabelled, let node = event.node { return labels[node] = event.labels }
        if event.isNeededBesideState, amendments.count < IncidentTracker.maxDroppedNodes {
            amendments.append(event)
        }
    }

    /// What keeps the cluster, or this detector, from judging.
    static func blindness(of member: ClusterMember, _ status: ClusterStatus, isAlone: Bool) -> [IncidentTracker.Input] {
        let consequence =
            member.table.isolation.isCutOff
            ? "and misses most nodes, so it may be cut off itself, and reports none of them"
            : "and reports dead nodes by its own verdicts"
        let alone =
            "\(member.name) takes no part in the cluster \(status.name), \(consequence): \(status.problem ?? "it cannot catch up with etcd")"
        guard status.scope == .cluster else { return [.blindness(.alone, isAlone ? alone : nil), .holdsOfCluster([])] }
        let names = member.view.missingMembers
        let missing = names.first.map {
            "The cluster \(status.name) lacks \(names.joined(separator: ", ")): start or replace it, "
                + "or remove it with 'etcdctl del \(member.keys.member($0))'"
        }
        let unheard = Blindness.sentence(
            undecidedOn: member.doubts.unheard.lasting,
            advice:
                "only a detector that is gone has had their heartbeats. Start it, let the nodes send to all detectors, or forget them"
        )
        let tie = Blindness.sentence(
            undecidedOn: member.doubts.ties.lasting, advice: "the votes are even, and 'phi explain' shows them")
        return [
            .blindness(.alone, isAlone ? alone : nil), .blindness(.missingMember, missing),
            .blindness(.undecided, unheard ?? tie),
            .holdsOfCluster(member.view.holds.keys.sorted().map(\.heldGroup)),
        ]
    }
}
