import PhiAccrual

/// Collects what the detector must know about the connections of carriers. `Connections` feeds it.
struct CarrierReports {
    typealias ConnectionID = Connections.ConnectionID

    private struct Known {
        let connection: CarrierConnection
        var reportedAt: Instant
    }
    private struct Move {
        let node: NodeKey
        /// Nil if the node is heard through no carrier.
        let connection: CarrierConnection?
    }

    /// A busy carrier is reported as active this often. Each report is recorded.
    private static let activityInterval = Duration.milliseconds(100)

    private var known: [ConnectionID: Known] = [:]
    private var lastID: UInt64 = 0
    private var moves: [Move] = []
    private var active: Set<ConnectionID> = []
    /// Frames mostly come in runs from one connection, which need only one look-up.
    private var lastActive: ConnectionID?
    /// The ids of the connections that have closed, until everything that was sent through them has been received.
    private var closed: [UInt64] = []
    private var drained: [UInt64] = []

    var hasNews: Bool { !moves.isEmpty || !active.isEmpty || !closed.isEmpty }

    func contains(_ id: ConnectionID) -> Bool { known[id] != nil }

    /// - Parameter number: The `id` of a `CarrierConnection`.
    func connection(numbered number: UInt64) -> ConnectionID? { known.first { $0.value.connection.id == number }?.key }

    /// A connection has declared itself a carrier.
    /// - Parameter since: When its first node or job was heard.
    mutating func add(_ id: ConnectionID, of carrier: Carrier, with nodes: Set<NodeKey>, since: Instant) {
        lastID += 1
        known[id] = Known(connection: CarrierConnection(id: lastID, carrier: carrier, since: since), reportedAt: since)
        for node in nodes.sorted(by: { $0.rawValue < $1.rawValue }) { note(node, at: id) }
    }

    /// - Parameter id: Nil if the node is heard without a connection of ZeroMQ.
    mutating func note(_ node: NodeKey, at id: ConnectionID?) {
        moves.append(Move(node: node, connection: id.flatMap { known[$0]?.connection }))
    }

    mutating func noteFrame(at id: ConnectionID) {
        guard !known.isEmpty, exchange(&lastActive, with: id) != id, contains(id) else { return }
        active.insert(id)
    }

    mutating func remove(_ id: ConnectionID) {
        active.remove(id)
        if let former = known.removeValue(forKey: id) { closed.append(former.connection.id) }
    }

    /// Everything has been received that was sent through the connections that are removed by now.
    mutating func noteDrained() { drained += exchange(&closed, with: []) }

    /// - Parameter hasCarrier: Whether the detector has a carrier for a node. Most nodes have never had one.
    mutating func dequeue(at now: Instant, hasCarrier: (NodeKey) -> Bool) -> [CarrierReport] {
        var reports = exchange(&drained, with: []).map(CarrierReport.closed)
        var rest = exchange(&moves, with: [])[...]
        var carried: Set<NodeKey> = []
        while let first = rest.first {
            let nodes = rest.prefix { $0.connection?.id == first.connection?.id }.map(\.node)
            rest.removeFirst(nodes.count)
            if let connection = first.connection {
                reports.append(.carried(nodes, by: connection))
                if !rest.isEmpty { carried.formUnion(nodes) }
            } else {
                let leaving = nodes.filter { hasCarrier($0) || carried.contains($0) }
                if !leaving.isEmpty { reports.append(.direct(leaving)) }
            }
        }
        while let id = active.popFirst() {
            guard let carrier = known[id], now - carrier.reportedAt >= Self.activityInterval else { continue }
            known[id]?.reportedAt = now
            reports.append(.active(carrier.connection.id))
        }
        lastActive = nil
        return reports
    }
}
