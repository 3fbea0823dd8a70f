import PhiAccrual
import PhiEvents
import PhiIncidents

/// Which alerts a detector of a cluster sends.
package enum SendingRole: Hashable, Sendable {
    /// Another detector sends. This one only ends the alerts that it has begun, and reports own trouble that no other one covers.
    case standby
    /// It has the cluster's lease for sending.
    case sender
    /// It has no etcd, and finds no other detector that works. So it sends everything, under its name.
    case alone(detector: String)
}

/// What the sender of a cluster leaves in etcd for its successor.
struct SharedAlerts: Codable, Sendable {
    var at: Timestamp
    var ledgers: SavedLedgers
    /// The keys of the receivers whose last attempt has failed; nil if there are none.
    var failing: [String]?
}

extension SavedLedgers {
    /// Another detector may have another subject for an incident with the same id, above all if it runs another release. Its messages
    /// must still go to the alert that the receiver has, or that alert would stay open for ever.
    mutating func stateTopicsInKeys() {
        receivers = receivers.mapValues { records in
            records.map { record in
                var stated = record
                stated.key?.inheritedTopic = record.key?.inheritedTopic ?? record.topicInKey
                return stated
            }
        }
    }
}

/// Passes the incidents of a cluster's detector on to its ledgers, as far as its role says so.
///
/// All detectors find their incidents in the same verdicts, so a new sender needs only the ledgers of the former one. Its ids may
/// still differ, for example if it has started later. An inherited alert then goes on under the id that the receivers know.
struct AlertDuty: Sendable {
    private struct Ended {
        let open: IncidentState
        let end: IncidentState
        let at: Instant
    }
    private static let maxEnded = 200
    /// Longer than a cluster is without a sender.
    private static let memory: Int64 = 60_000_000_000  // ns
    /// Two detectors end an incident within this time.
    private static let tolerance: Int64 = 2_000_000_000  // ns

    private(set) var role = SendingRole.standby
    /// Whether the role may have changed without its knowledge. It then sends nothing.
    var isInDoubt = false
    /// Whether other detectors can do this one's work. Their sender then warns of this one's trouble, which needs no page.
    var isCovered = true
    /// The time of the last `SharedAlerts` that the ledgers include.
    var includedUntil = Timestamp(unixNanoseconds: .min)
    /// The incidents whose alerts the cluster's sender may not know.
    private var own: Set<String>
    /// The incidents for which it has paged while it was alone. The sender may have ended their alerts before that.
    private var pagedAlone: Set<String> = []
    /// By this detector's id of an incident, the id that receivers know.
    private var aliases: [String: String] = [:]
    private var unclaimed: [Alert.Topic: (id: String, until: Instant)] = [:]
    /// The incidents that have ended while another detector was to send.
    private var ended: [Ended] = []

    /// - Parameter restored: The incidents in the ledgers of its state folder.
    init(restored: Set<String>) { own = restored }

    func isOwn(_ incident: Incident) -> Bool {
        incident.isAboutOneDetector || own.contains(incident.id) || pagedAlone.contains(incident.id)
    }
    /// Whether sound detectors of the cluster make up for it.
    func covers(_ incident: Incident) -> Bool { isCovered && incident.healthRule.map { $0.reach != .cluster } == true }
    func knownID(of id: String) -> String { aliases[id] ?? id }

    mutating func change(to role: SendingRole) {
        self.role = role
        if role == .sender {
            own = []
            pagedAlone = []
        }
        if role == .standby { unclaimed = [:] }
    }

    /// Keeps the memory bounded.
    mutating func forget(allBut ids: Set<String>) {
        own.formIntersection(ids)
        pagedAlone.formIntersection(ids)
        aliases = aliases.filter { ids.contains($0.value) }
    }

    /// The incident as the ledgers get it; nil if it is another detector's duty.
    /// - Parameter alerted: The ids of the incidents in the ledgers.
    mutating func outgoing(_ open: OpenIncident, alerted: Set<String>, at now: Instant) -> OpenIncident? {
        var state = open.state
        if let earlier = unclaimed.removeValue(forKey: Alert.Topic(state.incident)), now < earlier.until {
            aliases[state.incident.id] = earlier.id
        }
        state.incident.id = knownID(of: state.incident.id)
        if role == .standby, !isOwn(state.incident) { return nil }
        if covers(state.incident), !alerted.contains(state.incident.id) { return nil }
        if case .alone(let name) = role, state.incident.ended == nil {
            if !alerted.contains(state.incident.id) { own.insert(state.incident.id) }
            if own.contains(state.incident.id), state.incident.kind != .blind {
                state.incident.summary += " (reported by \(name) alone, without its cluster)"
            }
        }
        return state.incident == open.state.incident ? open : OpenIncident(state)
    }

    mutating func note(sending messages: [Message]) {
        guard case .alone = role else { return }
        for message in messages where message.phase == .firing && !message.isRepeat && !message.isReminder {
            pagedAlone.insert(message.incident.id)
        }
    }

    mutating func noteEnd(_ end: IncidentState, of open: IncidentState, at now: Instant) {
        guard role == .standby, !isOwn(end.incident) else { return }
        ended = ended.suffix(Self.maxEnded - 1) + [Ended(open: open, end: end, at: now)]
    }

    /// Takes over the alerts of the former sender.
    /// - Parameter open: This detector's incidents, by id.
    /// - Returns: The changes that it has missed of incidents that are over, in order.
    mutating func inherit(_ shared: SharedAlerts, open: [String: OpenIncident], at now: Instant, time: Timestamp)
        -> [IncidentState]
    {
        includedUntil = shared.at
        let records = Array(shared.ledgers.receivers.values.joined())
        let continued = records.filter { $0.end == nil && $0.takenOverNodes == nil }.map(\.incident)
        for incident in continued where open[incident.id] == nil {
            unclaimed[Alert.Topic(incident)] = (incident.id, now + IncidentTiming.changeDelay)
        }
        let known = Set(records.map { Alert.Topic($0.incident) })
        let since = max(shared.at.unixNanoseconds.addingSaturated(Self.tolerance), time.unixNanoseconds - Self.memory)
        let openTopics = Set(open.values.map { Alert.Topic($0.state.incident) })
        return exchange(&ended, with: []).flatMap { each -> [IncidentState] in
            let topic = Alert.Topic(each.end.incident)
            // An outage that has grown has a new incident with the same topic, and the inherited alert belongs to that one.
            if each.end.incident.endReason == .merged, openTopics.contains(topic) { return [] }
            // The clock may have been corrected since.
            let end = time.unixNanoseconds.subtractingSaturated((now - each.at).nanoseconds)
            if continued.contains(where: { Alert.Topic($0) == topic && $0.began.unixNanoseconds < end }) {
                return [each.end]
            }
            return end > since && !known.contains(topic) ? [each.open, each.end] : []
        }
    }
}

extension Alert.Topic {
    init(_ incident: Incident) { self.init(incident, group: nil) }
}

extension SavedLedgers {
    func filter(_ isIncluded: (Incident) -> Bool) -> SavedLedgers {
        SavedLedgers(receivers: receivers.mapValues { $0.filter { isIncluded($0.incident) } }, roles: roles)
    }
}
