import OrderedCollections
import PhiAccrual
import PhiEvents
import PhiPlatform

/// From where the nodes were last heard.
struct NodeAddresses: Sendable {
    /// The other end of a connection.
    struct Peer: Hashable {
        /// A `node` sends by ZeroMQ, and a `caller` by HTTP.
        enum Role { case node, caller, proxy, carrier }
        var address: String
        var role: Role
    }
    /// By name, because a transition has no key, and a key takes long to compute. A plain dictionary would take twice the memory.
    private var entries: OrderedDictionary<NodeIdentity, (key: NodeKey, peer: Peer?)> = [:]

    subscript(node: NodeIdentity) -> Peer? { entries[node]?.peer }

    /// - Parameter peer: Nil if the node is heard within this process.
    mutating func note(_ peer: Peer?, of key: NodeKey, in detector: Detector) {
        // Nodes may be dropped without an event.
        if entries.count > 2 * detector.nodeCount { entries = entries.filter { detector.knows($0.value.key) } }
        guard let node = detector.identity(of: key), peer != self[node] else { return }
        entries[node] = (key, peer)
    }

    /// What a transition says about the address of its node.
    ///
    /// A carrier's address is not that of its nodes. Loopback says nothing about a node, but a proxy there can fail by itself.
    func address(in transition: Transition, _ probes: ProbeRecords) -> SharedAddress? {
        guard transition.run == nil else { return nil }
        if transition.incarnation == 0, let target = probes.target(of: transition.node) {
            return Self.host(ofTarget: target).flatMap(Self.unlessLoopback)
        }
        guard let peer = self[transition.node] else { return nil }
        // A socket for both kinds of address gives those of IPv4 in the form of IPv6.
        let host = peer.address.hasPrefix("::ffff:") ? String(peer.address.dropFirst(7)) : peer.address
        switch peer.role {
        case .node, .caller: return Self.unlessLoopback(host)
        case .proxy: return SharedAddress(host, isProxy: true)
        case .carrier: return nil
        }
    }

    /// - Parameter target: As a prober describes it: `SCHEME://HOST:PORT/PATH`, or `exec PROGRAM`, which has no host.
    static func host(ofTarget target: String) -> String? {
        let parts = target.split(separator: "/", maxSplits: 2)
        guard parts.count > 1, parts[0].hasSuffix(":"), let colon = parts[1].lastIndex(of: ":") else { return nil }
        return parts[1][..<colon].lowercased().filter { $0 != "[" && $0 != "]" }
    }

    private static func unlessLoopback(_ host: String) -> SharedAddress? {
        host == "localhost" || InternetAddress(host)?.isLoopback == true ? nil : SharedAddress(host)
    }
}
