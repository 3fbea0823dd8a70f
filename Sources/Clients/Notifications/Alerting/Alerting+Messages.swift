import PhiAccrual
import PhiIncidents
import PhiRequests

extension Alerting {
    /// The program that runs it.
    package enum Role: Sendable { case detector, memberOfCluster, subscriber }

    package enum Input: Sendable {
        case tracker(IncidentTracker.Input)
        /// Replaces the issues of the last such input. The kind of each must have an incident.
        case health([HealthIssue])
        /// Asks for an `IncidentsAnswer`.
        case request
    }

    /// Write `saved` first. Then show the view, and tell the program and the receivers. Flush the file last.
    package struct Effects: Sendable {
        /// For the state folder.
        package var saved: [UInt8]?
        /// For the detectors of a cluster that start later.
        package var savedForOthers: [UInt8]?
        /// The incidents of an earlier run. Only the first step has them.
        package var restored: (open: [Incident], closed: [Incident])?
        package var update = IncidentUpdate()
        /// Nil if they are the same.
        package var down: DownNodes?
        /// The nodes that are down together with their domain or their parent, and were not before.
        package var newCommonCause: [NodeKey] = []
        /// Whether the detector restarts too often to judge its nodes; nil if that has not changed.
        package var isInRestartLoop: Bool?
        /// Another level counts now.
        package var needsSnapshot = false
        /// A snapshot has lacked nodes that are down. The events since this time may say why.
        package var needsEventsSince: Timestamp?
        /// It has no receipts yet, and is for so many of the oldest requests.
        package var answer: (incidents: IncidentsAnswer, requests: Int)?
        package var warnings: [String] = []
    }

    /// What other threads may know.
    package struct View: Sendable {
        /// A beacon comes each second.
        static let maxBeaconAge = Duration.seconds(5)

        /// Nil until those of an earlier run are restored.
        package internal(set) var open: [Incident]?
        /// For the overview.
        package internal(set) var worst = OpenIncidents()
        /// The summaries of the incidents of which the other detectors of a cluster must learn.
        package internal(set) var troubles: [String] = []
        package internal(set) var down = DownNodes()
        /// The issues of the last input `health`.
        package var health: [HealthIssue] = []
        /// The issues that only the incidents show.
        package internal(set) var advice: [HealthIssue] = []
        /// Whether a stop may still leave a group without a node.
        package internal(set) var awaitsStops = false
        /// When the nodes that are not down yet would be.
        var forecast = AlertForecast()
        var lastLook: Instant
        /// The last beacon of a detector that could judge.
        var lastJudgement: Instant

        package init(at now: Instant) {
            lastLook = now
            lastJudgement = now
        }

        package func isRunning(at now: Instant) -> Bool { now - lastLook < Self.maxBeaconAge }
        /// A beacon vouches for the detector loop and the feed.
        package func hasVerdicts(at now: Instant) -> Bool { now - lastJudgement < Self.maxBeaconAge }

        /// Nil if the node is down already.
        package func outlook(of node: NodeIdentity, explainedBy answer: ExplainAnswer) -> AlertOutlook? {
            down.keys.contains(NodeKey(of: node)) ? nil : forecast.outlook(of: node, explainedBy: answer)
        }
    }
}

/// The nodes that incidents call down. So the page, `forget`, and `pause` mean the same nodes as the alerts.
package struct DownNodes: Sendable {
    package internal(set) var keys: Set<NodeKey> = []
    /// Those that the detector no longer watches.
    package internal(set) var dropped: [NodeIdentity: DroppedNode] = [:]
    /// The dead nodes whose places others have taken.
    package internal(set) var replaced: Set<NodeIdentity> = []

    package init() {}
}

extension Alerting.Effects {
    var concernsReceivers: Bool { restored != nil || !update.states.isEmpty }
}

extension Reconciler {
    mutating func follow(_ effects: Alerting.Effects, at now: Instant, time: Timestamp) {
        if let restored = effects.restored {
            synchronize(open: restored.open, closed: restored.closed, at: now, time: time)
        }
        if !effects.update.states.isEmpty { update(effects.update, at: now, time: time) }
    }
}
