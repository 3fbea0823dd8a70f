import PhiAccrual
import PhiEvents

/// Nodes that should be heard: those of the configuration that are in the detector's shards.
struct ExpectedNodes {
    struct Change: Equatable {
        var removed: Set<NodeIdentity>
        /// In the order of the configuration.
        var added: [NodeIdentity]
    }
    /// The first bytes of the keys of the nodes whose heartbeats are received.
    private var shards: Set<UInt8> = []
    private var configured: [NodeIdentity] = []
    private var expected: Set<NodeIdentity> = []

    var isEmpty: Bool { expected.isEmpty }
    func isInShards(_ key: NodeKey) -> Bool { shards.contains(key.firstByte) }
    func contains(_ node: NodeIdentity) -> Bool { expected.contains(node) }

    /// Nil leaves the configured nodes or the shards as they are.
    mutating func update(configured: [NodeIdentity]? = nil, shards: Set<UInt8>? = nil) -> Change {
        self.configured = configured ?? self.configured
        self.shards = shards ?? self.shards
        let wanted = self.configured.filter { self.shards.contains(NodeKey(of: $0).firstByte) }
        let removed = expected.subtracting(wanted)
        expected.subtract(removed)
        return Change(removed: removed, added: wanted.filter { expected.insert($0).inserted })
    }
}
