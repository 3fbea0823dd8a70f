import PhiAccrual

/// The shards that a detector receives: its own, and others while their owners do not hear a node in them.
struct WatchedShards: Sendable {
    /// Why a node needs more detectors than its owners.
    enum Need: Hashable, Sendable {
        /// This detector hears it, and an owner does not yet.
        case handover
        /// This detector has heard it, and an owner has waited for it in vain, which lasts through the node's outages. Or this
        /// detector hears it, and all owners have lost it.
        case missed
        /// The cluster trusts it, an owner has waited for it in vain, and no detector hears it. It may only know other detectors.
        case search(since: Instant)
    }
    /// With the end of the handover for those that it does not own. Nil before the first are known.
    private var ends: [UInt8: Instant?]? {
        didSet { if ends != oldValue { all = ends.map { Set($0.keys) } } }
    }
    private var needs: [NodeIdentity: (need: Need, shard: UInt8)] = [:]

    /// How long a detector at least watches a shard that it does not own. A new owner hears most nodes three times meanwhile.
    static let handover = Duration.seconds(15)

    /// Nil before the first are known.
    private(set) var all: Set<UInt8>?
    var count: Int { ends?.count ?? 0 }
    func contains(_ shard: UInt8) -> Bool { ends.map { $0[shard] != nil } ?? true }

    var needingNodes: some Sequence<NodeIdentity> { needs.keys }
    func need(of node: NodeIdentity) -> Need? { needs[node]?.need }
    mutating func note(_ need: Need?, of node: NodeIdentity, in shard: UInt8) { needs[node] = need.map { ($0, shard) } }

    mutating func own(_ shards: Set<UInt8>, at now: Instant) {
        var next: [UInt8: Instant?] = (ends ?? [:]).mapValues { $0 ?? now + Self.handover }
        for shard in shards { next[shard] = .some(nil) }
        ends = next
    }

    /// Adds the shards in which a node needs this detector, and ends the handover of others.
    mutating func followNeeds(at now: Instant) {
        guard let ends, !needs.isEmpty || ends.values.contains(where: { $0 != nil }) else { return }
        let needed = Set(needs.values.lazy.map(\.shard))
        var next = ends.filter { needed.contains($0.key) || $0.value.map { $0 > now } ?? true }
        for shard in needed where next[shard] == nil { next[shard] = now + Self.handover }
        self.ends = next
    }
}
