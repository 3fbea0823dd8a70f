import PhiAccrual

// The targets that DNS lists.

extension ProbedFleet {
    /// Compares the targets with the last answers about all names. A target may move from one name to another.
    mutating func followListings(at now: Int64) {
        var notes: [ProberNote] = []
        let listings = plan.discoveries.map { listed(by: $0, noting: &notes) }
        let identities = listings.map { Set(($0 ?? []).map(\.identity)) }
        for case let node? in nodes {
            guard case .discovered(let index) = node.origin else { continue }
            setListed(identities[index].contains(node.target.identity), node.number, at: now)
        }
        for (index, discovery) in plan.discoveries.enumerated() {
            guard let targets = listings[index] else { continue }
            var refused = 0
            for target in targets where !admit(target, from: index, at: now, noting: &notes) { refused += 1 }
            if refused > 0 {
                let reason = "the limit on open files allows only \(maxTargets) targets"
                notes.append(.omitted(name: discovery.query.name, targets: refused, reason: reason))
            }
            updatePlaceholder(of: discovery, isEmpty: targets.isEmpty, at: now)
        }
        actions += notes.filter { !omissions.contains($0) }.map(ProberAction.log)
        omissions = Set(notes)
    }

    /// Nil before the first answer.
    func listed(by discovery: ProbeDiscovery, noting notes: inout [ProberNote]) -> [ProbeTarget]? {
        let lookup = names.lookUp(discovery.query)
        guard case .found(let entries) = lookup else { return lookup == .pending ? nil : [] }
        let (name, limit) = (discovery.query.name, ProbeDiscovery.maxTargets)
        let targets = entries.compactMap { discovery.target(at: $0.host, port: $0.port) }
        if targets.count < entries.count {
            let reason = "their hosts and ports are too long for names of nodes"
            notes.append(.omitted(name: name, targets: entries.count - targets.count, reason: reason))
        }
        if targets.count > limit {
            notes.append(.omitted(name: name, targets: targets.count - limit, reason: "a name has at most \(limit)"))
        }
        return Array(targets.prefix(limit))
    }

    /// - Returns: False if there is no room for it.
    private mutating func admit(
        _ target: ProbeTarget, from discovery: Int, at now: Int64, noting notes: inout [ProberNote]
    ) -> Bool {
        if let number = numbers[target.identity], let holder = nodes[number] {
            guard holder.listing != .listed else {
                if holder.origin != .discovered(discovery) { notes.append(.nameInUse(target.identity)) }
                return true
            }
            remove(number)
        }
        if numbers.count >= maxTargets {
            guard let left = nodes.firstIndex(where: { $0?.hasLeft == true && $0?.origin == .discovered(discovery) })
            else { return false }
            remove(left)
        }
        // The labels were checked with the longest name.
        return (try? add(target, origin: .discovered(discovery), at: now)) != nil
    }

    /// A name without targets is a node that fails. Otherwise that node says goodbye, since an earlier run may have reported it.
    private mutating func updatePlaceholder(of discovery: ProbeDiscovery, isEmpty: Bool, at now: Int64) {
        guard let target = discovery.placeholder else { return }
        let origin = ProbedNode.Origin.placeholder(discovery.query)
        if let number = numbers[target.identity], let node = nodes[number] {
            guard node.origin == origin, node.hasLeft == isEmpty else { return }
            guard isEmpty else { return sayGoodbye(number, at: now) }
            remove(number)
        }
        if let number = try? add(target, origin: origin, at: now), !isEmpty { sayGoodbye(number, at: now) }
    }
}
