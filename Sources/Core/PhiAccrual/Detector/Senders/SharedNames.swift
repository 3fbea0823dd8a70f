/// Some names that several senders have used lately. It is not stored, because it changes no verdict and is soon found again.
package struct SharedNames: Hashable, Sendable {
    private static let capacity = 20
    /// `OtherSenders` confirms a shared name after every ten heartbeats.
    private static let intervalsToLast = 25.0

    private var ends: [NodeIdentity: Instant] = [:]

    package init() {}

    /// - Parameter interval: Of the node, in nanoseconds.
    mutating func note(_ node: NodeIdentity, interval: Int64?, at now: Instant) {
        if ends.count == Self.capacity, let over = ends.firstIndex(where: { $0.value <= now }) { ends.remove(at: over) }
        guard ends.count < Self.capacity || ends[node] != nil else { return }
        ends[node] =
            now + max(.seconds(10), .nanoseconds(Int64(saturating: Self.intervalsToLast * Double(interval ?? 0))))
    }

    package func names(at now: Instant) -> [NodeIdentity] {
        ends.filter { $0.value > now }.keys.sorted { $0.description < $1.description }
    }
}

extension Detector {
    package var sharedNames: SharedNames { nodes.sharedNames }
}
