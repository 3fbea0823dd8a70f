import PhiAccrual

/// Tells a simulated detector which nodes it hears through which relay, as the service does for its connections.
struct SimulatedRelays {
    private struct Link {
        let connection: CarrierConnection
        var nodes: Set<NodeKey> = []
    }

    private var links: [String: Link] = [:]
    private var lastID: UInt64 = 0
    private var reports: [CarrierReport] = []

    /// - Parameter isAwaited: Whether the detector waits for a sign of life of a relay.
    mutating func note(_ node: NodeKey, through relay: String, isAwaited: Bool, at now: Instant) {
        var link = links.removeValue(forKey: relay) ?? open(relay, at: now)
        defer { links[relay] = link }
        if isAwaited { reports.append(.active(link.connection.id)) }
        if link.nodes.insert(node).inserted { reports.append(.carried([node], by: link.connection)) }
    }

    mutating func note(_ closed: ClosedConnection) {
        guard closed.isShared, let index = links.firstIndex(where: { !$0.value.nodes.isDisjoint(with: closed.nodes) })
        else { return }
        reports.append(.closed(links.remove(at: index).value.connection.id))
    }

    mutating func dequeueReports() -> [CarrierReport] { reports.isEmpty ? [] : exchange(&reports, with: []) }

    private mutating func open(_ relay: String, at now: Instant) -> Link {
        lastID += 1
        return Link(
            connection: CarrierConnection(id: lastID, carrier: Carrier(keyName: nil, address: relay), since: now))
    }
}
