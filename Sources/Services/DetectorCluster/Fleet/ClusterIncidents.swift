import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiRequests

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
    /// The groups that had an idle job at the last look.
    private var unclaimed: Set<GroupName> = []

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

    mutating func pass(_ changes: [FleetChange], time: Timestamp, into effects: inout ClusterEffects) {
        var logged: [EventMessage] = []
        for change in changes {
            switch change {
            case .confirmation(let event): logged.append(event)
            case .pause(let notice):
                let place = EventPosition(epoch: 0, sequence: 0, previous: 0, at: time)
                effects.incidents.append(.events([.notice(NoticeMessage(notice, at: place))]))
            case .pastSuspicions(let all):
                logged += all.flatMap { [.transition($0.begin), .transition($0.end)] }
                let lengths = all.map {
                    $0.end.place.at.unixNanoseconds.subtractingSaturated($0.begin.place.at.unixNanoseconds)
                }
                guard let longest = zip(all, lengths).max(by: { $0.1 < $1.1 })?.0 else { continue }
                effects.incidents.append(.pastSuspicion(longest.begin, end: longest.end, foundAt: time))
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

    private mutating func keep(_ event: EventMessage) {
        if event.meaning == .relabelled, let node = event.node { return labels[node] = event.labels }
        if event.isNeededBesideState, amendments.count < IncidentTracker.maxDroppedNodes {
            amendments.append(event)
        }
    }

    /// What the tracker must know of the leaders' jobs and of the carriers.
    ///
    /// - Parameters:
    ///   - view: Nil while the detector takes no part in its cluster.
    ///   - ownCarriers: Those that this detector finds silent, if it judges alone.
    mutating func state(in view: ClusterView?, failedJobs: JobFailures, ownCarriers: [Carrier]?) -> [IncidentTracker
        .Input]
    {
        var inputs = view.map { warnings(ofLeadersIn: $0, after: failedJobs) } ?? []
        if let carriers = ownCarriers ?? view?.agreedSilentCarriers { inputs.append(.silentCarriers(carriers)) }
        return inputs
    }

    /// The warnings about jobs that their leaders may not run, and the ends of earlier ones.
    private mutating func warnings(ofLeadersIn view: ClusterView, after failures: JobFailures) -> [IncidentTracker
        .Input]
    {
        let sentences = IdleJobs.warnings(in: view, after: failures)
        return exchange(&unclaimed, with: Set(sentences.keys)).union(sentences.keys).sorted().map {
            .health(.unclaimedLead, about: $0.description, sentences[$0])
        }
    }

    /// What the loss of etcd means for this detector's judgement.
    static func blindness(
        alone member: ClusterMember, _ status: ClusterStatus, _ standing: ClusterStanding, at now: Instant
    )
        -> [IncidentTracker.Input]
    {
        guard standing.isAlone(at: now) else { return [.health(.alone, nil), .health(.cutOff, nil)] }
        func sentence(_ consequence: String) -> String {
            "\(member.name) takes no part in the cluster \(status.name), and \(consequence): \(status.problem ?? "it cannot catch up with etcd")"
        }
        var alone = "reports dead nodes by its own verdicts"
        if member.table.isolation.getsPingsSince == nil { alone += ", but missed runs only when etcd is back" }
        if standing.isCovered(at: now) { alone = "leaves the alerts to the other detectors" }
        var cutOff: String?
        if member.shards.count <= UInt8.max { cutOff = "watches only the nodes of its own shards" }
        if member.table.isolation.isCutOff {
            cutOff = "misses most nodes, so it may be cut off itself, and reports none of them"
        }
        return [.health(.alone, sentence(cutOff ?? alone)), .health(.cutOff, cutOff.map(sentence))]
    }

    /// What the cluster lacks, and what keeps it from judging.
    static func blindness(ofCluster member: ClusterMember, _ status: ClusterStatus, _ etcd: EtcdHealth, time: Timestamp)
        -> [IncidentTracker.Input]
    {
        guard status.scope == .cluster else { return [.holdsOfCluster([])] }
        let redundancy = Redundancy(view: member.view, time: time)
        let unheard = HealthIssue.sentence(
            undecidedOn: member.doubts.unheard.lasting,
            advice:
                "only a detector that is gone has had their heartbeats. Start it, let the nodes send to all detectors, or forget them"
        )
        return [
            .health(.missingMember, redundancy.missingDetectors(of: status.name)),
            .health(.impairedMember, redundancy.impairedDetectors),
            .health(.missingEtcdMember, etcd.missingMembers),
            .health(.undecided, unheard),
            .holdsOfCluster(member.view.holds.keys.sorted().map(\.heldGroup)),
        ]
    }
}
