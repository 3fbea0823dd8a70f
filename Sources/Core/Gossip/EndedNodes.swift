import PhiAccrual

/// The last counters of nodes that were forgotten, so that an old counter does not revive them. The oldest are dropped first.
struct EndedNodes: Sendable {
    static let capacity = 10_000
    private var counters: [NodeKey: HeartbeatCounter] = [:]
    private var order: [NodeKey] = []
    private var next = 0

    mutating func insert(_ key: NodeKey, _ counter: HeartbeatCounter) {
        guard counters.updateValue(counter, forKey: key) == nil else { return }
        if order.count < Self.capacity {
            order.append(key)
        } else {
            counters[order[next]] = nil
            order[next] = key
            next = (next + 1) % Self.capacity
        }
    }
    subscript(key: NodeKey) -> HeartbeatCounter? { counters.isEmpty ? nil : counters[key] }

    /// The oldest first.
    var entries: [GossipMessage.Entry] {
        (order[next...] + order[..<next]).compactMap { key in counters[key].map { .init(key: key, counter: $0) } }
    }
}
