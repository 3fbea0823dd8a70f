import PhiAccrual
import PhiIncidents
import PhiRequests

@testable import PhiNotifications

/// A reconciler in virtual time, with receivers that answer at once.
struct Bench {
    static let origin = Origin(scope: "here", page: "https://ops.invalid/phi")

    var reconciler: Reconciler
    var now = Instant(nanoseconds: 0)
    var answer: (Delivery) -> Outcome = { _ in .accepted }
    var canJudge = true
    private(set) var attempts: [(delivery: Delivery, at: Duration, outcome: Outcome)] = []
    private(set) var log: [String] = []

    init(_ kinds: Receiver.Kind...) { self.init(kinds.map { Receiver($0, "http://receiver.invalid/topic") }) }
    init(_ receivers: [Receiver]) {
        reconciler = Reconciler(receivers, seed: 1, at: now)
        reconciler.origin = Self.origin
        reconciler.synchronize(open: [], at: now, time: time)
    }

    var time: Timestamp { Timestamp(unixNanoseconds: now.nanoseconds) }
    var accepted: [Delivery] { attempts.filter { $0.outcome == .accepted }.map(\.delivery) }
    /// Such as `opened a`.
    var messages: [String] { accepted.flatMap(\.messages).map { "\($0.step) \($0.incident.id)" } }
    var state: ReceiverStatus { reconciler.statuses[0] }

    mutating func update(_ incidents: Incident...) { update(incidents.map(IncidentState.init(named:))) }

    /// - Parameter departures: By name, why nodes have left their incidents.
    mutating func update(_ states: [IncidentState], departures: [String: Incident.EndReason] = [:]) {
        let byKey = Dictionary(uniqueKeysWithValues: departures.map { (IncidentState.Member($0.key).key, $0.value) })
        reconciler.update(IncidentUpdate(states: states, departures: byKey), at: now, time: time)
    }

    mutating func reload(_ receivers: [Receiver]) { reconciler.reload(receivers, at: now, time: time) }

    mutating func restart(with receivers: [Receiver], open: [Incident]) throws {
        reconciler = Reconciler(receivers, restoring: try SavedLedgers(reconciler.saved.bytes), seed: 2, at: now)
        reconciler.origin = Self.origin
        reconciler.synchronize(open: open, at: now, time: time)
        update(open.map(IncidentState.init(named:)))
    }

    mutating func run(for duration: Duration) {
        let end = now + duration
        while true {
            var next: Instant?
            for key in reconciler.keys {
                switch reconciler.next(for: key, canJudge: canJudge, at: now, time: time) {
                case .send(let delivery):
                    let outcome = answer(delivery)
                    attempts.append((delivery, .nanoseconds(now.nanoseconds), outcome))
                    log += reconciler.finish(delivery, for: key, with: outcome, at: now, time: time).map(\.sentence)
                    next = now
                case .wait(let time?): next = min(time, next ?? time)
                case .wait(nil), nil: break
                }
            }
            guard let next, next <= end else { return now = end }
            now = next
        }
    }
}

extension Incident {
    /// - Parameter node: Nil: the id.
    static func down(_ id: String, node: String? = nil, labels: [String: String] = [:]) -> Incident {
        var incident = Incident()
        let node = node ?? id
        (incident.id, incident.group, incident.node, incident.subject) = (id, "db", node, "db/\(node)")
        (incident.summary, incident.count, incident.nodes) = ("db/\(node) is down", 1, ["db/\(node)"])
        (incident.labels, incident.labelValues, incident.groups) = (labels, labels.mapValues { [$0] }, ["db"])
        return incident
    }

    func changed(_ change: (inout Incident) -> Void) -> Incident {
        var incident = self
        incident.revision += 1
        change(&incident)
        return incident
    }

    func closed(_ reason: EndReason = .recovered) -> Incident {
        changed { ($0.ended, $0.endReason) = (Timestamp(unixNanoseconds: 1), reason) }
    }
}

extension IncidentState.Member {
    /// - Parameter name: As `group/name`.
    init(_ name: String, _ labels: [String: String] = [:]) {
        let parts = name.split(separator: "/", maxSplits: 1).map(String.init)
        guard let node = try? NodeIdentity(group: parts[0], name: parts[1]) else {
            preconditionFailure("invalid name \(name)")
        }
        self.init(node, key: NodeKey(of: node), labels: labels)
    }
}

extension IncidentState {
    /// With the nodes that the incident names.
    init(named incident: Incident) {
        self.init(incident)
        guard incident.ended == nil else { return }
        members = incident.nodes.map { Member($0, incident.labels) }
        for index in members.indices { members[index].isPaused = incident.isSilenced }
    }

    /// The open incident `rack` with these nodes.
    static func rack(_ members: [Member]) -> IncidentState {
        var incident = Incident()
        incident.id = "rack"
        incident.kind = .domain
        incident.subject = "rack=2"
        incident.summary = "\(members.count) nodes with rack=2 are down"
        incident.name(members)
        incident.isSilenced = members.allSatisfy(\.isPaused)
        var state = IncidentState(incident)
        state.members = members
        return state
    }
}
