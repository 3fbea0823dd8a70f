import Foundation
import PhiEvents

@testable import PhiNotifications

/// A receiver as it really behaves, with the alerts that its people see.
///
/// The identity of an alert is read from the request. Its nodes are read from the delivery, since texts name only the first eight.
final class ModelReceiver {
    struct Alert {
        let kind: Incident.Kind
        /// The nodes that its people were told of.
        var nodes: Set<String>
        /// The fewest nodes that a message about a group has stated.
        var groupSize: Int?
    }
    /// What one message did to an alert.
    enum Effect {
        case opened(Alert)
        case added(nodes: Set<String>)
        case ended(Alert)
    }
    enum Failure {
        case refusesConnections, answersWithErrors
        /// A request arrives although its answer is lost.
        case losesAnswers
    }
    var receiver: Receiver
    var failsUntil = 0
    var failure = Failure.refusesConnections
    /// The ids under which it has got two different bodies.
    private(set) var reusedIDs: [String] = []
    private var bodies: [String: [UInt8]?] = [:]
    private(set) var alerts: [String: Alert] = [:]
    /// What a chat has shown.
    private(set) var lines: [(second: Int, text: Substring)] = []
    private var effects: [Effect] = []

    init(_ receiver: Receiver) { self.receiver = receiver }

    /// A receiver without a filter.
    convenience init(_ kind: Receiver.Kind) {
        var receiver = Receiver(kind, "http://\(kind).invalid")
        receiver.secret = kind == .pagerduty ? Array("key".utf8) : nil
        self.init(receiver)
    }

    func dequeueEffects() -> [Effect] { exchange(&effects, with: []) }

    func covers(_ node: String) -> Bool { alerts.values.contains { $0.kind != .group && $0.nodes.contains(node) } }

    func receive(_ delivery: Delivery, second: Int, time: Timestamp) throws -> Outcome {
        let isWorking = second >= failsUntil
        guard isWorking || failure == .losesAnswers else {
            return failure == .refusesConnections
                ? .unavailable("it is away") : .rejected("it answered with status 500")
        }
        if receiver.kind == .webhook { noteID(of: delivery.request(at: time)) }
        if receiver.kind == .slack { lines += Text(delivery).body.split(separator: "\n").map { (second, $0) } }
        let incidents = delivery.messages.map(\.incident)
        switch receiver.kind {
        case .pagerduty: try receiveAsPagerDuty(delivery.request(at: time), about: incidents[0])
        case .alertmanager: try receiveAsAlertmanager(delivery.request(at: time), about: incidents, at: time)
        default:
            // A chat only appends, so its last message about an incident counts.
            for incident in incidents {
                note(incident, as: incident.id, isFiring: incident.ended == nil && !incident.isSilenced)
            }
        }
        return isWorking ? .accepted : .rejected("it gave no answer")
    }

    private func noteID(of request: Request) {
        let id = request.fields["webhook-id"] ?? ""
        if let earlier = bodies.updateValue(request.body, forKey: id), earlier != request.body { reusedIDs.append(id) }
    }

    /// PagerDuty keeps one alert for each key, and adds further triggers to its log.
    private func receiveAsPagerDuty(_ request: Request, about incident: Incident) throws {
        struct Event: Decodable {
            let key: String, action: String
            enum CodingKeys: String, CodingKey {
                case key = "dedup_key"
                case action = "event_action"
            }
        }
        let event = try JSONDecoder().decode(Event.self, from: Data(request.body ?? []))
        note(incident, as: event.key, isFiring: event.action == "trigger")
    }

    /// Alertmanager knows an alert by its labels, routes it by its label `group`, and tells no one of new annotations.
    private func receiveAsAlertmanager(_ request: Request, about incidents: [Incident], at time: Timestamp) throws {
        struct Posted: Decodable {
            let labels: [String: String], annotations: [String: String]
            let endsAt: Timestamp
        }
        for posted in try JSONDecoder().decode([Posted].self, from: Data(request.body ?? [])) {
            let key = posted.labels.map { "\($0)=\($1)" }.sorted().joined(separator: ",")
            let isFiring = posted.endsAt > time
            guard isFiring != (alerts[key] != nil) else { continue }
            let versions = incidents.filter { $0.id == posted.annotations["incident"] }
            var incident = versions[0]
            let route = "\(posted.labels["group"] ?? "")/"
            incident.nodes = versions.flatMap(\.nodes).filter { $0.hasPrefix(route) }
            note(incident, as: key, isFiring: isFiring)
        }
    }

    private func note(_ incident: Incident, as key: String, isFiring: Bool) {
        guard isFiring else {
            if let alert = alerts.removeValue(forKey: key) { effects.append(.ended(alert)) }
            return
        }
        let size =
            incident.kind == .group
            ? incident.summary.split(separator: " ").dropFirst(2).first.flatMap { Int($0) } : nil
        let told = Alert(kind: incident.kind, nodes: Set(incident.nodes), groupSize: size)
        guard var alert = alerts[key] else {
            alerts[key] = told
            return effects.append(.opened(told))
        }
        if incident.kind != .group { effects.append(.added(nodes: told.nodes.subtracting(alert.nodes))) }
        alert.nodes.formUnion(told.nodes)
        alert.groupSize = [alert.groupSize, size].compactMap(\.self).min()
        alerts[key] = alert
    }
}
