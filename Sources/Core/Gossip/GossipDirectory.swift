import PhiAccrual
import PhiEvents

/// What an agent says of itself once: its name and labels, and where it is reached.
package struct GossipPeer: Hashable, Sendable {
    package var announcement: NodeAnnouncement
    package var address: String

    package init(announcement: NodeAnnouncement, address: String) {
        (self.announcement, self.address) = (announcement, address)
    }
}

/// Numbers the nodes, and knows their names and addresses.
///
/// Agents of one process share its storage until one of them changes its own.
package struct GossipDirectory: Sendable {
    private var peers: [GossipPeer?] = []
    /// By number, apart from the rest, because messages need only these. A number that is free has an old one.
    private var keys: [NodeKey] = []
    private var numbers: KeyTable
    private var free: [Int32] = []

    /// - Parameter seed: A random number, so that no sender can choose keys that make look-ups slow.
    package init(seed: UInt64 = 0) { numbers = KeyTable(seed: seed) }

    /// One more than the highest number.
    package var end: Int { peers.count }
    package func number(of key: NodeKey) -> Int? { numbers[key.rawValue] }
    /// - Precondition: The number is in use.
    package func key(of number: Int) -> NodeKey { keys[number] }
    package subscript(number: Int) -> GossipPeer? { peers.indices.contains(number) ? peers[number] : nil }

    /// Adds a node, or replaces what was known of it.
    @discardableResult
    package mutating func insert(_ peer: GossipPeer) -> Int {
        let key = peer.announcement.key
        if let number = number(of: key) {
            if peers[number] != peer { peers[number] = peer }  // otherwise shared storage stays shared
            return number
        }
        let number = free.popLast().map(Int.init) ?? peers.count
        if number == peers.count {
            peers.append(peer)
            keys.append(key)
        } else {
            (peers[number], keys[number]) = (peer, key)
        }
        numbers.insert(key.rawValue, slot: number)
        return number
    }

    package mutating func remove(_ number: Int) {
        guard let peer = self[number] else { return }
        numbers.remove(peer.announcement.key.rawValue)
        peers[number] = nil
        free.append(Int32(number))
    }
}
