import PhiAccrual
import PhiPlatform
import PhiRequests
import Synchronization

/// Says which users of this machine need no key once a service has keys: root, the service's user, and the members of its group.
/// It also keeps the pings and scrapes of other users that were refused, because their senders tell no one.
package final class LocalUsers: Sendable {
    /// What a refused program came for.
    package enum Errand: Hashable, Sendable {
        /// A ping, or a heartbeat over HTTP.
        case report(NodeIdentity)
        case scrape(by: LocalUser?)

        /// A nightly job must still be listed in the morning, while Prometheus returns within two minutes.
        fileprivate var memory: Duration { if case .report = self { .seconds(25 * 3600) } else { .seconds(300) } }
        fileprivate var node: NodeIdentity? { if case .report(let node) = self { node } else { nil } }
    }

    package let owners: SocketOwners
    let strangers: StrangerDescriptors
    private let group = getegid()
    private let refusals = Mutex<[Errand: (text: String, end: Instant)]>([:])

    package init() {
        let owners = SocketOwners()
        self.owners = owners
        strangers = StrangerDescriptors { connection in
            let user = owners.owner(ofPeerOf: connection)
            return Self.trusts(user) ? .trusted : .stranger(user)
        }
    }

    /// - Parameter peer: Nil if the kernel does not say who it is.
    package func trusts(_ peer: LocalUser?) -> Bool { Self.trusts(peer) }

    private static func trusts(_ peer: LocalUser?) -> Bool {
        guard let peer else { return false }
        return peer.id == 0 || peer.id == geteuid() || peer.isMember(of: getegid())
    }

    /// Says that a peer needs a key or a token, and how to give it one.
    package func demand(_ credential: String, of peer: LocalUser?, remedy: String) -> String {
        guard let peer else { return "a program whose user the kernel does not name needs a \(credential): \(remedy)" }
        let demand = "the user \(peer) needs a \(credential): \(remedy)"
        // The group of root gives too much.
        guard group != 0, let name = UserGroup(id: group)?.name else { return demand }
        return "\(demand); or give the user all rights with 'adduser \(peer) \(name)'"
    }

    // MARK: Refusals

    package func noteRefusal(of errand: Errand, because reason: String, at now: Instant) {
        let subject = errand.node?.description ?? "a scrape of /metrics"
        refusals.withLock { refusals in
            // Any user can invent names, so the list is bounded. A full one drops the report that was refused longest ago.
            if refusals[errand] == nil, refusals.count >= Problem.maxOfKind {
                let reports = refusals.filter { $0.key.node != nil || $0.value.end <= now }
                guard let oldest = reports.min(by: { $0.value.end < $1.value.end }) else { return }
                refusals[oldest.key] = nil
            }
            refusals[errand] = ("\(subject) is refused, because \(reason)", now + errand.memory)
        }
    }

    package func noteAdmission(of errand: @autoclosure () -> Errand) {
        refusals.withLock { if !$0.isEmpty { $0[errand()] = nil } }
    }

    /// - Returns: Whether there were any.
    func forgetRefusals(of isChosen: (NodeIdentity?) -> Bool) -> Bool {
        refusals.withLock { refusals in
            let count = refusals.count
            refusals = refusals.filter { !isChosen($0.key.node) }
            return refusals.count < count
        }
    }

    func issues(at now: Instant) -> [HealthIssue] {
        let present = refusals.withLock { $0 }.filter { $0.value.end > now }
        return present.map { HealthIssue(.refusedSender, $0.value.text, node: $0.key.node) }
    }
}
