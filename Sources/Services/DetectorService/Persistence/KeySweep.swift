import HeapModule
import PhiAccrual

/// Nodes that wait to be persisted. They leave in ascending sweeps over their keys, which is the order of the database.
struct KeySweep {
    private var ahead = Heap<UInt64>()
    /// The present sweep has passed these keys.
    private var behind = Heap<UInt64>()
    private var position: UInt64 = 0
    private var keys: Set<NodeKey> = []

    var isEmpty: Bool { keys.isEmpty }

    func contains(_ key: NodeKey) -> Bool { keys.contains(key) }

    mutating func insert(_ key: NodeKey) {
        guard keys.insert(key).inserted else { return }
        if key.rawValue > position { ahead.insert(key.rawValue) } else { behind.insert(key.rawValue) }
    }

    mutating func dequeue(upTo count: Int) -> [NodeKey] {
        if ahead.isEmpty { swap(&ahead, &behind) }
        let next = (0..<count).compactMap { _ in ahead.popMin().map(NodeKey.init) }
        position = next.last?.rawValue ?? position
        keys.subtract(next)
        // This gives the memory back.
        if keys.isEmpty { self = KeySweep() }
        return next
    }
}
