import PhiBinaryCoding

/// Learned state of one node, as bytes that `Detector.restore` reads.
package struct PersistedNode: Hashable, Sendable {
    package var key: NodeKey
    package var identity: NodeIdentity
    /// On the clock of the detector that wrote it; nil if it was never heard.
    package var lastArrival: Instant?
    package var bytes: [UInt8]

    package init(key: NodeKey, identity: NodeIdentity, lastArrival: Instant?, bytes: [UInt8]) {
        (self.key, self.identity, self.lastArrival, self.bytes) = (key, identity, lastArrival, bytes)
    }
}

extension Inspector {
    /// Persisted state of the named nodes in at most `limit` slots from `cursor` on, and the next cursor; nil after the
    /// last slot.
    package func persistedNodes(from cursor: Int, limit: Int, at now: Instant) -> (page: [PersistedNode], next: Int?) {
        let (slots, next) = nodes.page(from: cursor, limit: max(1, limit))
        return (slots.compactMap { persistedNode(ofSlot: $0, at: now) }, next)
    }

    /// Persisted state of one node; nil if the node or its name is unknown.
    package func persistedNode(of key: NodeKey, at now: Instant) -> PersistedNode? {
        nodes.slot(of: key).flatMap { persistedNode(ofSlot: $0, at: now) }
    }

    private func persistedNode(ofSlot slot: Int, at now: Instant) -> PersistedNode? {
        guard let identity = nodes.coldStates[slot].identity else { return nil }
        var writer = BinaryWriter()
        writer.write(countdown(slot, at: now))
        SavedNode.write(slot, in: nodes, clocks: clocks, to: &writer)
        let isHeard = nodes[slot].state.phase != .new
        return PersistedNode(
            key: NodeKey(rawValue: nodes[slot].key), identity: identity,
            lastArrival: isHeard ? clocks.lastHeard(slot, in: nodes) : nil, bytes: writer.bytes)
    }
}
