import DequeModule
import PhiAccrual

/// Nodes whose keys may need a write, each once. Urgent ones come first, so that no death waits for the opinions on a thousand healthy nodes.
struct PendingNodes: Sendable {
    private var urgent: Deque<NodeIdentity> = []
    private var others: Deque<NodeIdentity> = []
    /// Whether each is urgent. A node that became so is in both queues.
    private var members: [NodeIdentity: Bool] = [:]

    var isEmpty: Bool { members.isEmpty }

    mutating func insert(_ node: NodeIdentity, isUrgent: Bool) {
        guard members[node].map({ isUrgent && !$0 }) ?? true else { return }
        members[node] = isUrgent
        if isUrgent { urgent.append(node) } else { others.append(node) }
    }

    mutating func remove(_ node: NodeIdentity) {
        members[node] = nil
        guard urgent.count + others.count > 4 * members.count + 1000 else { return }
        urgent = Deque(members.filter(\.value).keys.sortedByName())
        others = Deque(members.filter { !$0.value }.keys.sortedByName())
    }

    mutating func dequeue() -> NodeIdentity? {
        while let node = urgent.popFirst() ?? others.popFirst() {
            if members.removeValue(forKey: node) != nil { return node }
        }
        return nil
    }
}
