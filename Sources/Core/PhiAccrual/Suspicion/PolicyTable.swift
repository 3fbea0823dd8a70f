/// The policy of each level: a global one, and overrides for groups and single nodes.
///
/// Node settings override group settings, which override global ones. Within one scope, sources override each other:
/// `phi tune` overrides options, which override the environment, then the file, then the default.
package struct PolicyTable: Hashable, Sendable {
    /// A policy for a group or a node, or a global one that was tuned.
    package struct Entry: Hashable, Sendable {
        /// Index of the level in `levels`.
        package var level: Int
        package var policy: Policy
        package var origin: Origin
        package init(level: Int, policy: Policy, origin: Origin) {
            (self.level, self.policy, self.origin) = (level, policy, origin)
        }
    }
    /// A policy in effect, and where it comes from.
    package struct EffectivePolicy: Hashable, Sendable {
        /// Each event has a copy, and all copies share this allocation.
        private enum Shared: Hashable, Sendable { indirect case value(Policy, Origin) }
        private let shared: Shared

        package init(policy: Policy, origin: Origin = Origin(.standard)) { shared = .value(policy, origin) }

        package var policy: Policy {
            switch shared {
            case .value(let policy, _): policy
            }
        }
        package var origin: Origin {
            switch shared {
            case .value(_, let origin): origin
            }
        }
    }

    /// All levels with their configured global policies, in order of rising certainty.
    package let levels: [Level]
    /// Everything that was set, in rising precedence: global, then for groups, then for nodes, each by name.
    package private(set) var entries: [Entry] = []
    /// The same by scope, for look-ups.
    private var entriesOfScope: [PolicyScope: [Entry]] = [:]

    /// - Precondition: Between one and eight levels, all with different names.
    package init(levels: [Level]) {
        precondition((1...8).contains(levels.count), "between one and eight levels")
        precondition(Set(levels.map(\.name)).count == levels.count, "level names are unique")
        self.levels = levels
    }

    /// Index of the level with this name; nil if no level has it.
    package func level(named name: String) -> Int? {
        levels.firstIndex { $0.name.utf8.elementsEqual(name.utf8) }
    }

    /// Sets a policy, or removes it if `policy` is nil. The configured global policies are part of `levels` and stay.
    package mutating func set(_ policy: Policy?, level: Int, from origin: Origin) {
        precondition(levels.indices.contains(level), "no such level")
        entries.set(policy, level: level, from: origin)
        entriesOfScope[origin.scope, default: []].set(policy, level: level, from: origin)
        if entriesOfScope[origin.scope]?.isEmpty ?? false { entriesOfScope[origin.scope] = nil }
    }

    /// The configured global policies of all levels, and everything that was set.
    package var allPolicies: [Policy] { levels.map(\.policy) + entries.map(\.policy) }

    /// Whether no group and no node has its own policy.
    package var isUniform: Bool { entries.last.map { $0.origin.scope == .everyone } ?? true }

    /// Two levels whose stated maximum timeouts contradict their order, for the nodes of a scope; nil if there are none.
    /// Bounds in different units cannot be compared; the detector then raises the later one.
    package func contradiction(within scope: PolicyScope) -> String? {
        var previous: (text: String, bound: TimeoutBound)?
        for level in levels.indices {
            let policy = effectivePolicy(within: scope, level: level).policy
            guard let within = policy.bounds.within else { continue }
            let text = "\(policy.within == nil ? "timeout" : "within")=\(within) of level \(levels[level].name)"
            if let previous, previous.bound.isAbove(within) == true {
                return "\(previous.text) is longer than \(text): the more certain level must not suspect a node earlier"
            }
            previous = (text, within)
        }
        return nil
    }

    /// Sentences about stated maximum timeouts that are shorter than two intervals: those of any node, or the configured ones.
    package func warnings(under rules: RuleTable) -> [String] {
        let configured = levels.indices.map { Entry(level: $0, policy: levels[$0].policy, origin: levels[$0].origin) }
        return (configured + entries).compactMap { entry in
            let interval =
                switch entry.origin.scope {
                case .everyone: rules.all.interval
                case .group(let name): rules[name].interval
                case .node(let node): rules[node.group].interval
                }
            return entry.policy.warning(level: levels[entry.level].name, interval: interval)
        }
    }

    /// Maximum number of groups and nodes with their own policies.
    package static let maxScopes = 60_000
    package var isTooLarge: Bool {
        entries.count > Self.maxScopes && Set(entries.map(\.origin.scope)).count > Self.maxScopes
    }

    /// The effective policy of a node at a level; `identity` is nil while the node's name is not known.
    package func effectivePolicy(_ identity: NodeIdentity?, level: Int) -> EffectivePolicy {
        effectivePolicy(within: identity.map { .node($0) } ?? .everyone, level: level)
    }

    /// The effective policy at a level: globally, for nodes of a group without their own policy, or for a node.
    package func effectivePolicy(within scope: PolicyScope, level: Int) -> EffectivePolicy {
        let scopes: [PolicyScope] =
            switch scope {
            case .everyone: []
            case .group: [scope]
            case .node(let identity): [scope, .group(identity.group)]
            }
        for scope in scopes + [.everyone] {
            if let entry = entriesOfScope[scope]?.last(where: { $0.level == level }) {
                return EffectivePolicy(policy: entry.policy, origin: entry.origin)
            }
        }
        return EffectivePolicy(policy: levels[level].policy, origin: levels[level].origin)
    }
}

extension [PolicyTable.Entry] {
    /// Sets a policy, or removes it if `policy` is nil. The entries stay in order.
    fileprivate mutating func set(_ policy: Policy?, level: Int, from origin: Origin) {
        // Changes entries in place: with many of them, sorting all at each change would take long.
        let index = index(of: origin, level: level)
        let isSet = index < count && self[index].level == level && self[index].origin == origin
        switch (isSet, policy) {
        case (true, let policy?): self[index].policy = policy
        case (true, nil): remove(at: index)
        case (false, let policy?): insert(Element(level: level, policy: policy, origin: origin), at: index)
        case (false, nil): break
        }
    }

    /// Index of the entry, or the index where it belongs.
    private func index(of origin: Origin, level: Int) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = low + (high - low) / 2
            if self[middle].isBefore(origin, level: level) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension PolicyTable.Entry {
    fileprivate func isBefore(_ other: Origin, level otherLevel: Int) -> Bool {
        let (scope, otherScope) = (origin.scope.place, other.scope.place)
        if scope.kind != otherScope.kind { return scope.kind < otherScope.kind }
        // Compares bytes, because texts that look the same can be different names.
        for (name, otherName) in [(scope.group, otherScope.group), (scope.node, otherScope.node)]
        where !name.utf8.elementsEqual(otherName.utf8) {
            return name.utf8.lexicographicallyPrecedes(otherName.utf8)
        }
        let (source, otherSource) = (origin.source.precedence, other.source.precedence)
        return source == otherSource ? level < otherLevel : source < otherSource
    }
}

extension PolicyScope {
    /// Sort key of the scope.
    fileprivate var place: (kind: Int, group: String, node: String) {
        switch self {
        case .everyone: (0, "", "")
        case .group(let name): (1, name, "")
        case .node(let identity): (2, identity.group, identity.name)
        }
    }
}

extension Origin.Source {
    fileprivate var precedence: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}
