import PhiAccrual
import PhiEvents

/// Something that is wrong at present, and needs a person. All is well only while a detector has none, and suspects no node.
public struct Problem: Codable, Hashable, Sendable {
    /// The released names, in the order in which they are listed. `HealthRule` says which issue has which.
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

    /// A few words for a headline. The text may go on with a cause and with advice.
    package var brief: String {
        switch Kind(rawValue: kind) {
        case .address: "the detector cannot be reached at an address"
        case .overload: "the detector is overloaded or stalled"
        case .hold: "suspicions are held"
        case .store: "the detector has trouble with its stored state"
        case .limit: "a limit is reached"
        case .cluster: "the cluster has a problem"
        case .gossip: "gossip has a problem"
        case .refusedSender: "\(node ?? "a sender") is refused"
        case .sharedName: "several senders use \(node.map { "the name \($0)" } ?? "one name")"
        case .reload: "the configuration was not reloaded"
        case .roles: "a role file is invalid"
        case .expiringKey: "a key expires soon"
        case .receiver, .incident, nil: text
        }
    }
    /// Whether views show it in a table of its own, with more details.
    package var hasOwnView: Bool { kind == Kind.receiver.rawValue || kind == Kind.incident.rawValue }
    package var sentence: String {
        (node.map(text.hasPrefix) == true ? text : text.prefix(1).uppercased() + text.dropFirst()) + "."
    }
}

extension [Problem] {
    /// The list that the status, its exit status, the headline, and the metric all follow.
    package func listed(with incidents: [Incident]) -> [Problem] {
        let all = self + incidents.filter { !$0.isSilenced }.map { Problem(.incident, $0.summary) }
        return Problem.Kind.allCases.flatMap { kind in
            all.filter { $0.kind == kind.rawValue }.prefix(Problem.maxOfKind)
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
