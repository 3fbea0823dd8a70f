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
    /// Whether a counter says nothing new of a node that was forgotten.
    func covers(_ key: NodeKey, _ counter: HeartbeatCounter) -> Bool {
        counters.isEmpty ? false : counters[key].map { counter <= $0 } ?? false
    }
}
