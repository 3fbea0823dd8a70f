import PhiAccrual
import PhiEvents

/// Something that is wrong at present, and needs a person. All is well only while a detector has none, and suspects no node.
public struct Problem: Codable, Hashable, Sendable {
    /// In the order in which they are listed.
    package enum Kind: String, CaseIterable, Sendable {
        case address, overload, hold, store, limit, cluster, gossip
        case refusedSender = "refused-sender"
        case sharedName = "shared-name"
        case reload, roles
        case expiringKey = "expiring-key"
        case receiver, incident
    }
    /// Peers cause some kinds, and must not make the list long.
    package static let maxOfKind = 20

    /// Such as `refused-sender` or `reload`. Later versions may add kinds.
    public let kind: String
    /// For people.
    public let text: String
    /// As `group/name`, if it is about one node.
    public let node: String?

    package init(_ kind: Kind, _ text: String, about node: NodeIdentity? = nil) {
        self.kind = kind.rawValue
        self.text = text
        self.node = node?.description
    }

    /// Whether views show it in a table of its own, with more details.
    package var hasOwnView: Bool { kind == Kind.receiver.rawValue || kind == Kind.incident.rawValue }
    package var sentence: String {
        (node.map(text.hasPrefix) == true ? text : text.prefix(1).uppercased() + text.dropFirst()) + "."
    }
}

/// The one rule that says which facts are problems. The status, its exit status, the headline, and the metric all follow its list.
package struct ProblemFacts {
    package var listening = Listening.yes
    /// Names of groups, or `all`.
    package var holds: [String] = []
    package var heldCarriers: [HeldCarrier] = []
    package var storeLoss: String?
    package var limits: [StatusAnswer.LimitStatus] = []
    package var cluster: ClusterStatus?
    package var invalidRoles: [String] = []
    package var receivers: [ReceiverStatus] = []
    package var incidents: [Incident] = []
    /// Those that their owners have worded already.
    package var others: [Problem] = []

    package init() {}

    package var problems: [Problem] {
        var all = others
        if listening == .overloaded {
            all.append(Problem(.overload, "the detector is overloaded: it suspects no node until it has caught up"))
        }
        if listening == .stalled {
            all.append(Problem(.overload, "the detector is stalled: it receives no heartbeats and suspects no node"))
        }
        all += heldCarriers.map {
            Problem(.hold, "nothing arrives through the \($0.carrier): the suspicions of its nodes are held")
        }
        let explained = Set(heldCarriers.lazy.flatMap(\.groups))
        all += holds.filter { !explained.contains($0) }.map {
            Problem(
                .hold,
                "suspicions in \($0 == "all" ? "all groups" : "group \($0)") are held: many nodes fell silent at once")
        }
        if let storeLoss { all.append(Problem(.store, "persistence disabled: \(storeLoss)")) }
        all += limits.filter { ServiceLimit(rawValue: $0.name)?.refusesNodes == true }.compactMap(\.refusal).map {
            Problem(.limit, $0)
        }
        if let cluster, cluster.scope == .local, let reason = cluster.problem {
            all.append(Problem(.cluster, "this detector takes no part in its cluster: \(reason)"))
        }
        all += ((cluster?.problems ?? []) + (cluster?.differences ?? [])).map { Problem(.cluster, $0) }
        all += invalidRoles.map { Problem(.roles, "invalid role file, whose old rules stay in effect: \($0)") }
        all += receivers.filter { $0.failure != nil }.map { Problem(.receiver, "the receiver \($0.name) fails") }
        all += incidents.filter { !$0.isSilenced }.map { Problem(.incident, $0.summary) }
        return Problem.Kind.allCases.flatMap { kind in all.filter { $0.kind == kind.rawValue }.prefix(Problem.maxOfKind)
        }
    }
}

extension StatusAnswer.LimitStatus {
    /// Nil unless the limit refuses something at present.
    package var refusal: String? {
        guard isRefusing, let known = ServiceLimit(rawValue: name) else { return nil }
        let use = used.flatMap { used in limit.map { " (\(used) of \($0))" } } ?? ""
        return "\(name) is reached\(use): \(known.action(refused)) since the start"
    }
}
