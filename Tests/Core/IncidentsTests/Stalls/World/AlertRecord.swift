import PhiIncidents

/// What receivers were told in one history. Nodes are given by their paths, and times in seconds.
struct AlertRecord {
    /// A time in which critical alerts named a node without a break.
    struct Alert {
        /// A time in which one incident had the node.
        struct Part {
            let start: Double
            let incident: Incident

            var isCommon: Bool { incident.kind == .domain }
        }
        var parts: [Part]
        var end = Double.infinity

        var start: Double { parts[0].start }
    }

    /// The opening of an incident, which may be a warning.
    struct Page {
        let at: Double
        let incident: Incident
    }

    private(set) var alerts: [String: [Alert]] = [:]
    private(set) var pages: [Page] = []
    /// When `phi explain` was asked, and the time that it gave for the alert.
    private(set) var forecasts: [String: [(at: Double, due: Double?)]] = [:]
    /// By id, the open incidents that are critical.
    private var open: [String: IncidentState] = [:]

    mutating func note(_ update: IncidentUpdate, at now: Double) {
        for notice in update.notices where notice.step == .opened && !notice.incident.isSilenced {
            pages.append(Page(at: now, incident: notice.incident))
        }
        guard !update.states.isEmpty else { return }
        for state in update.states where state.incident.kind == .node || state.incident.kind == .domain {
            open[state.incident.id] = state.incident.ended == nil ? state : nil
        }
        var incidents: [String: Incident] = [:]
        for (_, state) in open.sorted(by: { $0.key < $1.key }) {
            for member in state.members where !member.isPaused {
                incidents[member.identity.description] = state.incident
            }
        }
        for node in Set(alerts.keys).union(incidents.keys) { note(incidents[node], of: node, at: now) }
    }

    mutating func note(forecast secondsLeft: Double?, for node: String, at now: Double) {
        forecasts[node, default: []].append((now, secondsLeft.map { now + $0 }))
    }

    private mutating func note(_ incident: Incident?, of node: String, at now: Double) {
        let part = incident.map { Alert.Part(start: now, incident: $0) }
        guard let last = alerts[node]?.indices.last, alerts[node]?[last].end == .infinity else {
            if let part { alerts[node, default: []].append(Alert(parts: [part])) }
            return
        }
        guard let part else {
            alerts[node]?[last].end = now
            return
        }
        if alerts[node]?[last].parts.last?.incident.id != part.incident.id { alerts[node]?[last].parts.append(part) }
    }
}

extension AlertRecord.Alert: CustomStringConvertible {
    var description: String {
        parts.map { "\($0.incident.subject) from \($0.start.brief)" }.joined(separator: ", ") + " until \(end.brief)"
    }
}

extension Double {
    /// Rounded to hundredths, for messages.
    var brief: String { "\((self * 100).rounded() / 100)" }
}
