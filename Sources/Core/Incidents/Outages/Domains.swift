import PhiAccrual

/// Sets of nodes that can fail together, with their counts: the fleet, each group, each label value, each address,
/// and each carrier that the detector finds silent.
struct Domains: Sendable {
    typealias ID = Int32
    static let fleet: ID = 0
    private static let maxLabelsPerNode = 16
    /// Further label values form no domain.
    private static let maxLabelValues = 250_000
    /// How long a node that changed a label still counts for the old value.
    private static let memoryOfRelabelling = Duration.seconds(3600)

    enum Key: Hashable {
        case fleet
        case group(String)
        case label(name: String, value: String)
        case carrier(Carrier)
    }
    /// No node is in two domains of one family.
    enum Family: Hashable {
        case fleet, groups, carriers
        case label(String)
    }

    struct Domain {
        var key: Key
        /// Whether its key is made of a `SharedAddress`, and not of a real label.
        fileprivate(set) var isAddress = false
        /// Nodes that are up or down; not those that left.
        fileprivate(set) var watched: Int32 = 0
        /// Trusted or learning. A paused node may be down unnoticed, and counts only if it came back in its pause.
        fileprivate(set) var up: Int32 = 0
        fileprivate(set) var down: Int32 = 0
        /// When a node last came back from an incident of this domain.
        fileprivate(set) var repairedAt: Instant?
        fileprivate var references: Int32 = 0
        fileprivate var relabelled: Int32 = 0
        fileprivate var relabelledUntil = Instant(nanoseconds: .min)

        /// Nodes that speak against a common cause. These include nodes that now have another value: in the last step of a rolling
        /// deploy, all that remain with the old version are down.
        func exceptions(at now: Instant) -> Int { Int(up) + (now < relabelledUntil ? Int(relabelled) : 0) }
    }

    private var domains = [Domain(key: .fleet, references: 1)]
    private var ids: [Key: ID] = [.fleet: Domains.fleet]
    private var free: [ID] = []
    private var valueCounts: [String: Int] = [:]
    private var labelValues = 0

    subscript(id: ID) -> Domain { domains[Int(id)] }

    /// Nil if no node is in it.
    func id(of key: Key) -> ID? { ids[key] }

    /// The number of values of a label.
    func values(of name: String) -> Int { valueCounts[name] ?? 0 }

    /// Keeps a domain until it is released.
    mutating func retain(_ key: Key, isAddress: Bool = false) -> ID {
        let id = ids[key] ?? add(Domain(key: key, isAddress: isAddress))
        domains[Int(id)].references += 1
        return id
    }

    /// Retains the domains of a node.
    ///
    /// - Parameter names: The labels that may form a domain; nil: all, and the address too.
    mutating func retain(domainsOf node: Fleet.Node, names: [String]?) -> [ID] {
        var retained = [retain(.fleet), retain(.group(node.identity.group))]
        let allowed = node.labels.filter {
            names?.contains($0.key) ?? true && Outage.Cause.isDistinct(labelName: $0.key)
        }
        .sorted { $0.key < $1.key }
        for (name, value) in allowed.prefix(Self.maxLabelsPerNode) {
            let key = Key.label(name: name, value: value)
            if labelValues < Self.maxLabelValues || ids[key] != nil { retained.append(retain(key)) }
        }
        if let address = node.address, names == nil, node.labels[address.labelName] == nil {
            retained.append(retain(.label(name: address.labelName, value: address.host), isAddress: true))
        }
        return retained
    }

    mutating func release(_ id: ID) {
        domains[Int(id)].references -= 1
        guard self[id].references == 0 else { return }
        if case .label(let name, _) = self[id].key {
            if !self[id].isAddress { labelValues -= 1 }
            valueCounts[name] = values(of: name) > 1 ? values(of: name) - 1 : nil
        }
        ids[self[id].key] = nil
        domains[Int(id)] = Domain(key: .fleet)
        free.append(id)
    }

    /// - Parameter sign: 1 adds the node to the counts of its domains, and -1 removes it.
    mutating func count(_ node: Fleet.Node, sign: Int32) {
        for index in node.domains.lazy.map(Int.init) where node.verdict != .left {
            domains[index].watched += sign
            if node.isDown {
                domains[index].down += sign
            } else if !node.isAbsent || node.isBackInPause {
                domains[index].up += sign
            }
        }
    }

    mutating func noteRepair(of key: Key, at now: Instant) {
        if let id = ids[key] { domains[Int(id)].repairedAt = now }
    }

    mutating func noteRelabelling(from old: [ID], to new: [ID], at now: Instant) {
        for index in old.lazy.filter({ !new.contains($0) }).map(Int.init) {
            if now >= domains[index].relabelledUntil {
                domains[index].relabelled = 0
                domains[index].relabelledUntil = now + Self.memoryOfRelabelling
            }
            if domains[index].relabelled < .max { domains[index].relabelled += 1 }
        }
        for index in new.lazy.filter({ !old.contains($0) }).map(Int.init) where domains[index].relabelled > 0 {
            domains[index].relabelled -= 1
        }
    }

    private mutating func add(_ domain: Domain) -> ID {
        if case .label(let name, _) = domain.key {
            if !domain.isAddress { labelValues += 1 }
            valueCounts[name, default: 0] += 1
        }
        let id = free.popLast() ?? ID(domains.count)
        if id == domains.count { domains.append(domain) } else { domains[Int(id)] = domain }
        ids[domain.key] = id
        return id
    }
}

extension Domains.Key {
    var subject: String {
        switch self {
        case .fleet: "all"
        case .group(let name): name
        case .label(let name, let value): "\(name)=\(value)"
        case .carrier(let carrier): carrier.description
        }
    }

    /// Follows the word “nodes” in a sentence.
    var phrase: String {
        switch self {
        case .fleet: ""
        case .group(let name): " of group \(name)"
        case .label: " with \(subject)"
        case .carrier(let carrier):
            carrier.kind == .gossipAgent ? " that the \(carrier) watches" : " behind the \(carrier)"
        }
    }

    var family: Domains.Family {
        switch self {
        case .fleet: .fleet
        case .group: .groups
        case .label(let name, _): .label(name)
        case .carrier: .carriers
        }
    }

    var carrier: Carrier? { if case .carrier(let carrier) = self { carrier } else { nil } }

    /// How many of its nodes must be down for an incident. A carrier needs no such proof, because the detector has found it silent.
    var minNodes: Int { carrier == nil ? DomainSearch.minNodes : 1 }

    /// How a sentence names it.
    var name: String { if case .group(let name) = self { "group \(name)" } else { subject } }
}
