import PhiAccrual
import PhiHeartbeatFormat

// The addresses of targets, and what a detector is told about trouble with DNS.

extension ProbedFleet {
    /// Applies what a name server said.
    /// - Parameter isFromServer: False for an answer from `/etc/hosts`.
    package mutating func apply(
        _ answer: NameAnswer, to query: ProbeDiscovery.Query, isFromServer: Bool = true, at now: Int64
    ) {
        let hadOutage = names.hasOutage
        let isNew = names.apply(answer, to: query, isFromServer: isFromServer, at: now, into: &actions)
        // A name or a place may have become free.
        if isNew || !omissions.isEmpty, plan.discoveries.contains(where: { $0.query == query }) {
            followListings(at: now)
        }
        if names.hasOutage != hadOutage {
            for number in nodes.indices { updateRemarks(number) }
        }
        for number in waiting.removeValue(forKey: query)?.sorted() ?? [] {
            continueRedirects(of: number, to: query, at: now)
            beginOverdue(number, at: now)
        }
    }

    mutating func followNoLonger(_ query: ProbeDiscovery.Query) {
        names.followNoLonger(query, into: &actions)
        if !names.isFollowed(query) { waiting[query] = nil }
    }

    /// Those of the host that the node's probes ask first.
    mutating func addresses(of node: ProbedNode, at now: Int64) -> KnownNames.Lookup {
        if case .placeholder(let query) = node.origin {
            let lookup = names.lookUp(query)
            if case .found = lookup { return .failed("no target of \(query.name) can be probed") }
            return lookup
        }
        guard let host = node.target.host(of: node.rule.present.check) else { return .found([]) }
        // The host of a service vanishes from DNS together with its record, but the two answers expire at different times.
        let instant: Int64 =
            node.origin == .configured ? .max : node.listing == .listed ? now - Self.timeUnlisted : .min
        return addresses(of: host, for: node.number, asOf: instant)
    }

    /// If DNS has not answered yet, the node waits for it.
    mutating func addresses(of host: String, for number: Int, asOf instant: Int64) -> KnownNames.Lookup {
        if let fixed = KnownNames.fixedAddresses(of: host) { return .found(fixed.map { .init(host: $0) }) }
        let lookup = names.lookUp(.addresses(host), asOf: instant)
        if lookup == .pending { waiting[.addresses(host), default: []].insert(number) }
        return lookup
    }

    mutating func updateRemarks(_ number: Int) {
        guard let node = nodes[number] else { return }
        var remarks = node.remarks
        remarks.sharesHost = sharingHost.contains(node.target.identity)
        remarks.dns = dnsTrouble(of: node)
        if remarks != node.remarks { change(number) { node, actions in node.note(remarks, into: &actions) } }
    }

    /// A target without an old address fails, and its own alert names the error.
    private func dnsTrouble(of node: ProbedNode) -> ProbeRemarks.DNSTrouble? {
        guard names.hasFailures else { return nil }
        var queries = node.queries
        if case .discovered(let index) = node.origin { queries.append(plan.discoveries[index].query) }
        guard queries.contains(where: names.usesOldEntries) else { return nil }
        return names.hasOutage ? .outage : .oldAddress
    }
}
