import PhiEvents
import PhiIncidents

/// What a receiver is told about one alert.
struct Message: Hashable, Sendable {
    let step: IncidentChange.Step
    /// With only the nodes that the receiver selects.
    let incident: Incident
    /// The group of its nodes, if the receiver gets one alert for each group.
    var group: String?
    /// As in `Alert.ID`.
    var node: String?
    /// Nil for a receiver that keeps no alerts.
    var key: AlertKey?
    /// Whether it only keeps the alert alive at Alertmanager, and tells its people nothing.
    var isRepeat = false
    /// Whether it fires again after the receiver was told of a pause.
    var isReopened = false
    /// Whether its incident ended before the receiver acknowledged the opening.
    var wasMissed = false
    /// Whether it only says that the incident is still open.
    var isReminder = false
    /// When the step happened.
    var time: Timestamp
    /// The id of the delivery that first told the receiver of the alert; nil until one was accepted.
    var thread: String?

    init(_ step: IncidentChange.Step, _ incident: Incident) {
        self.step = step
        self.incident = incident
        time = incident.ended ?? incident.began
    }

    var phase: Alert.Phase { Alert.Phase(of: incident) }

    var alertID: Alert.ID { Alert.ID(incident: incident.id, group: group, node: node).sent(under: key) }
}

extension Incident {
    var topicInKey: String { "\(kind.rawValue)/\(subject)" }

    /// In the words of Alertmanager and PagerDuty.
    var severity: String {
        kind == .unstable || healthRule?.isWarning == true ? "warning" : "critical"
    }
}

/// What PagerDuty and Alertmanager know an alert by, beside the kind and the subject of its incident.
///
/// The id of the incident is no part of it, so that redundant subscribers, which give an incident different ids, share one alert.
/// An alert keeps the key under which it was first sent.
struct AlertKey: Hashable, Sendable {
    /// The installation that sends it.
    let scope: String
    /// Usually 1. It is higher if an earlier alert about the same subject was still open.
    let firstNumber: Int
    /// Alertmanager tells no one that an alert has changed, so each piece of news is one more alert, with the next number.
    var lastNumber: Int
    /// The kind and the subject under which it was first sent, if a wider incident or another sender has inherited the key.
    var inheritedTopic: String?

    init(scope: String, number: Int = 1) {
        self.scope = scope
        firstNumber = number
        lastNumber = number
    }
}
