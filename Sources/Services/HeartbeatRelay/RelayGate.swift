import PhiAccrual
import PhiEvents
import PhiReceivingService
import PhiZeroMQ

/// Checks that each key publishes only for its own nodes. A detector cannot: it sees the key of the relay.
struct RelayGate {
    private let access: AccessControl
    private var gate: PublisherGate
    /// The refused nodes whose reasons were passed on, and when.
    private var explained: [NodeKey: Instant] = [:]
    /// Each node's name, and the number of the key that announced it. Most heartbeats have no name.
    private var nodes: [NodeKey: (name: NodeIdentity, key: Int)] = [:]
    /// About 50 MB.
    private static let maxNodes = 190_000

    /// Nil if the relay uses no keys.
    init?(_ access: AccessControl) {
        guard let gate = PublisherGate(access) else { return nil }
        self.gate = gate
        self.access = access
    }

    mutating func admits(_ message: borrowing Message, of node: NodeKey) throws(MalformedHeartbeat) -> Bool {
        gate.followRules()
        guard let peer = Peer(of: message) else { return false }
        if gate.hasAdmitted(peer, for: node) { return true }
        let announced = try message.withUnsafeBytes { (frame) throws(MalformedHeartbeat) -> NodeIdentity? in
            let tail = UnsafeRawBufferPointer(rebasing: frame[HeartbeatFrame.compactSize...])
            return tail.isEmpty ? nil : try NodeAnnouncement(decoding: tail, key: node).identity
        }
        let name = nodes[node]?.name ?? announced
        guard gate.admits(peer, for: node, known: name, announced: announced, address: message.property("Peer-Address"))
        else { return false }
        nodes[node] = name.map { ($0, peer.key) }
        explained[node] = nil
        if nodes.count > Self.maxNodes { makeRoom() }
        return true
    }

    /// What to tell the detectors about a refused message, so that the node's alert has the reason. Nil if another sender only
    /// claims the node's name, or if they were told a moment ago.
    mutating func reason(forRefusing message: borrowing Message, of node: NodeKey, at now: Instant) -> FailureReason? {
        guard let name = nodes[node]?.name, let peer = Peer(of: message),
            explained[node].map({ now - $0 > .seconds(1) }) ?? true,
            let reason = access.reasonForRefusal(of: name, with: peer)
        else { return nil }
        explained[node] = now
        return FailureReason("it is refused by its relay, because \(reason)", of: name)
    }

    /// Forgets a tenth of the names, first those of the keys that have most: a key that invents nodes harms only its own. A node that
    /// lives announces its name again within ten seconds.
    private mutating func makeRoom() {
        let byKey = Dictionary(grouping: nodes.keys) { nodes[$0]?.key }
        for node in byKey.values.sorted(by: { $0.count > $1.count }).joined().prefix(Self.maxNodes / 10) {
            if let name = nodes.removeValue(forKey: node)?.name { _ = access.forget(name) }
            explained[node] = nil
            gate.forget(node)
        }
    }
}
