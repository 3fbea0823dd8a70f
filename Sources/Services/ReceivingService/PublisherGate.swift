import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRoles

/// Decides whether a peer may publish for a node.
///
/// Each node keeps the peer that was last checked for it, so nearly every heartbeat costs one comparison. What it keeps is a grant: the
/// number of a key together with its patterns. A key whose patterns change gets a new grant, and its nodes are checked again.
package struct PublisherGate: Sendable {
    private let access: AccessControl
    private var rules = AccessRules()
    private var version = -1
    /// By the number of the key.
    private var grants: [Int] = []
    /// By the number of the grant.
    private var keys: [Int] = []
    /// The `stamp` of each node's last peer.
    private var checked = KeyTable(seed: .random(in: .min ... .max))
    /// The peers that were reported for a node: one that is heard through two relays changes its peer all the time.
    private var reported: [NodeKey: [Peer]] = [:]

    /// Nil if the service uses no keys.
    package init?(_ access: AccessControl) {
        guard access.key != nil else { return nil }
        self.access = access
        followRules()
    }

    /// Applies changed rules. Call it before each batch of heartbeats.
    package mutating func followRules() {
        guard access.version != version else { return }
        let old = rules
        version = access.version
        rules = access.rules
        for (key, holder) in rules.holders.enumerated() where holder.rights.nodes != old[key]?.rights.nodes {
            if key < grants.count { grants[key] = keys.count } else { grants.append(keys.count) }
            keys.append(key)
        }
    }

    /// Whether this peer was admitted for the node last, under its present patterns.
    package func hasAdmitted(_ peer: Peer, for node: NodeKey) -> Bool {
        peer.key < grants.count && checked[node.rawValue] == stamp(peer)
    }

    /// Checks the patterns of the peer, and reports a refusal, and a change of peer.
    /// - Parameters:
    ///   - known: The name under which the caller keeps the node. It must call `forget` when it no longer does.
    ///   - announced: The name in the heartbeat.
    ///   - address: Of the peer, for people.
    package mutating func admits(
        _ peer: Peer, for node: NodeKey, known: NodeIdentity?, announced: NodeIdentity?, address: String?
    ) -> Bool {
        followRules()  // the key may be newer than the batch
        guard let holder = rules[peer.key] else { return false }
        // The detector that has passed a ping on knows who sent it.
        if holder == .cluster { return true }
        // Both names, since a peer may search for one with the same key as another's node.
        for name in [known ?? announced, announced ?? known] where !holder.rights.mayPublish(for: name) {
            access.audit.refuse(
                name == nil ? .unnamed : .heartbeat, by: holder.name, Self.refusal(of: holder, for: name))
            // A machine whose key was removed, and whose node was forgotten, is a stranger.
            guard let name, known != nil || !holder.rights.nodes.isEmpty || holder.lapse != nil else { return false }
            access.problems.noteRefusal(
                of: .node(name), holder: holder.fingerprint, at: MonotonicClock.now,
                "\(name) is refused: \(rules.objection(to: holder.fingerprint, named: holder.name, sendingFor: name) ?? "")"
                    + (known == nil ? "; if the name was a mistake, 'phi forget' ends this" : "")
            )
            return false
        }
        if let name = known ?? announced {
            let source = address.flatMap { InternetAddress($0)?.description } ?? "localhost"
            access.noteAdmission(of: name, with: holder, from: source, isWatched: known != nil)
        }
        guard let known else { return true }
        if let last = checked[node.rawValue] { reportChange(to: peer, at: address, after: last, node, known) }
        checked.remove(node.rawValue)
        checked.insert(node.rawValue, slot: stamp(peer))
        return true
    }

    /// Whether a line of the peer's key has expired, or is not valid yet.
    package func hasLapsed(_ peer: Peer) -> Bool { rules[peer.key]?.lapse != nil }

    package mutating func forget(_ node: NodeKey) {
        checked.remove(node.rawValue)
        reported[node] = nil
    }

    private func stamp(_ peer: Peer) -> Int { grants[peer.key] << Peer.addressBits | peer.address }

    private static func refusal(of holder: AccessRules.Holder, for node: NodeIdentity?) -> String {
        guard let node else {
            return
                "Refused a heartbeat from key \(holder.name): the name of its node is not known, so its rights cannot be checked."
        }
        let reason = holder.lapse ?? "the file 'publishers' does not list this node for it"
        return "Refused a heartbeat of \(node) from key \(holder.name): \(reason)."
    }

    private mutating func reportChange(
        to peer: Peer, at address: String?, after last: Int, _ node: NodeKey, _ name: NodeIdentity
    ) {
        let (grant, lastAddress) = last.quotientAndRemainder(dividingBy: 1 << Peer.addressBits)
        guard keys[grant] != peer.key || lastAddress != peer.address, reported[node]?.contains(peer) != true else {
            return
        }
        reported[node] = (reported[node] ?? []).suffix(3) + [peer]
        let (new, old) = (rules.holders[peer.key].name, rules.holders[keys[grant]].name)
        let before = keys[grant] == peer.key ? "another address" : "key \(old)"
        access.audit.recordRarely(
            .senderChanged, by: new, about: .node(name),
            "A heartbeat of \(name) came from key \(new) at \(address ?? "localhost"); the one before came from \(before)."
        )
    }
}
