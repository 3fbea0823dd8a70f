import PhiAccrual
import PhiEvents
import PhiInvitations

/// The way into a detector at one time. It judges whether the nodes of a `SenderBook` would still get in. Pure.
package struct Entrance: Sendable {
    package struct Obstacle: Hashable, Sendable {
        /// A clause about one node.
        package let reason: String
        /// What the detector lacks, and the remedy, as a clause; nil if the node's own key has ended.
        package var lockout: String?
    }
    /// What is wrong with all nodes of a book.
    package struct Survey: Sendable {
        /// By `Obstacle.lockout`.
        package var lockedOut: [String: [NodeIdentity]] = [:]
        /// The other nodes that were suspected because they are refused, with their reasons.
        package var refused: [NodeIdentity: String] = [:]
        /// The number of nodes that are up, by the fingerprint of their key and by their group.
        package var users: [String: [String: Int]] = [:]

        package init() {}
    }
    private let rules: AccessRules
    private let servers: Set<String>
    private let listen: DetectorAddress?
    private let listenKey: String?

    /// `servers` has the fingerprints of all keys of the detector, and `listenKey` the one that invited machines meet.
    package init(_ rules: AccessRules, servers: Set<String>, listen: DetectorAddress?, listenKey: String?) {
        self.rules = rules
        self.servers = servers
        self.listen = listen
        self.listenKey = listenKey
    }

    /// Nil if the node would get in as it did last time, or is not in the book.
    package func obstacle(for node: NodeIdentity, in book: SenderBook) -> Obstacle? {
        guard let record = book[node] else { return nil }
        if let address = record.listen, listen?.includes(address) != true, !book.forwardedAddresses.contains(address) {
            let reason = "the detector no longer listens at \(address)"
            return Obstacle(
                reason: reason, lockout: "\(reason). Start it with --listen \(address), or let the machines join again")
        }
        if let server = record.server, record.listen == nil ? !servers.contains(server) : server != listenKey {
            let reason = "the detector no longer has the key \(server)"
            let place = record.listen == nil ? "the file of security.key" : "keys/detector.key of the state directory"
            let remedy = "Put that key into \(place), and restart"
            return Obstacle(reason: reason, lockout: "\(reason). \(remedy). If it is lost, let the machines join again")
        }
        guard let reason = rules.objection(to: record.key, named: record.keyName, sendingFor: node) else { return nil }
        let isLostAtStart = book.awaited.contains(node) && !rules.knows(record.key)
        let lockout =
            "role files lack keys that were in use. Start with the former --roles, restore a backup, or let the machines join again"
        return Obstacle(reason: reason, lockout: isLostAtStart ? lockout : nil)
    }

    /// Nodes that had left or died before they were refused do not count.
    package func survey(_ book: SenderBook) -> Survey {
        var survey = Survey()
        for (node, record) in book.records {
            if record.state == .up { survey.users[record.key, default: [:]][node.group, default: 0] += 1 }
            guard record.state == .refused || record.state == .up && book.awaited.contains(node),
                let obstacle = obstacle(for: node, in: book)
            else { continue }
            if let lockout = obstacle.lockout {
                survey.lockedOut[lockout, default: []].append(node)
            } else if record.state == .refused {
                survey.refused[node] = obstacle.reason
            }
        }
        return survey
    }
}
