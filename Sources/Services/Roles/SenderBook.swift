import HeartbeatProtocol
import Invitations
import PhiAccrual
import Platform

/// How each node last got in. It tells who uses a key, and why a node can no longer get in. Pure, except for `read` and `write`.
package struct SenderBook: Sendable {
    package enum State: String, Codable, Sendable {
        case up, down, left
        /// It was suspected because it is refused.
        case refused
    }
    package struct Record: Codable, Hashable, Sendable {
        /// The fingerprint of its key, token, or secret.
        package var key: String
        package var keyName: String
        /// Nil over HTTP, where a proxy hides it.
        package var address: String?
        /// The fingerprint of the detector's key; nil over HTTP.
        package var server: String?
        /// The detector's `listen`; nil unless the node has an invitation.
        package var listen: String?
        package var state = State.up

        package init(of holder: AccessRules.Holder) {
            key = holder.fingerprint
            keyName = holder.name
        }
    }
    /// The form in the file `senders` of a state directory, and in a backup.
    package struct Stored: Codable, Sendable {
        var version = 1
        /// By `GROUP/NODE`.
        package var nodes: [String: Record] = [:]
    }
    /// The file stays below 32 MiB. Further nodes are watched, but only refusals that are seen are explained.
    private static let maxNodes = 100_000
    private static let maxUnconfirmed = 10_000
    /// Bounds the work for one refused handshake.
    private static let maxLookedUp = 200

    package private(set) var records: [NodeIdentity: Record] = [:]
    /// The nodes of earlier runs that have not got in during this one.
    package private(set) var awaited: Set<NodeIdentity> = []
    /// Former addresses of the detector whose nodes have found the present one, because they know it by a name.
    package private(set) var forwardedAddresses: Set<String> = []
    /// Rises with each change.
    package private(set) var revision = 0
    /// New nodes, until the detector has accepted them.
    private var unconfirmed: [NodeIdentity: Record] = [:]
    private var byKeyOrAddress: [String: Set<NodeIdentity>] = [:]

    package init(_ stored: Stored? = nil) {
        for (name, record) in stored?.nodes ?? [:] {
            if let node = try? NodeIdentity(writtenAs: name) { set(record, for: node) }
        }
        awaited = Set(records.keys)
        revision = 0
    }

    package var stored: Stored {
        Stored(nodes: Dictionary(records.map { ($0.description, $1) }) { first, _ in first })
    }

    /// - Parameter isWatched: Whether the detector has the node already.
    package mutating func noteAdmission(of node: NodeIdentity, _ admission: Record, isWatched: Bool) {
        let former = records[node]
        guard isWatched || former != nil else {
            if unconfirmed.count >= Self.maxUnconfirmed { unconfirmed = [:] }
            unconfirmed[node] = admission
            return
        }
        if let address = former?.listen, address != admission.listen, former?.key == admission.key {
            forwardedAddresses.insert(address)
        }
        if awaited.remove(node) != nil { revision += 1 }
        set(admission, for: node)
    }

    package mutating func note(_ state: State, of node: NodeIdentity) {
        guard var record = unconfirmed.removeValue(forKey: node) ?? records[node] else { return }
        record.state = state
        set(record, for: node)
    }

    package mutating func forget(_ node: NodeIdentity) {
        awaited.remove(node)
        unconfirmed[node] = nil
        set(nil, for: node)
    }

    /// The node that is most likely behind a refused key: one that has used it, or else one at that address that is missed.
    /// - Parameter isAddressShared: True for an address that says nothing about a sender by itself.
    package func node(behind key: String, at address: String?, isAddressShared: Bool) -> NodeIdentity? {
        let nodes = byKeyOrAddress[address ?? key, default: []].prefix(Self.maxLookedUp).sorted {
            $0.description < $1.description
        }
        let users = nodes.filter { records[$0]?.key == key }
        let candidates = users.isEmpty && !isAddressShared ? nodes : users
        return candidates.first { records[$0]?.state != .up } ?? candidates.first
    }

    private mutating func set(_ record: Record?, for node: NodeIdentity) {
        let former = records[node]
        guard record != former, former != nil || records.count < Self.maxNodes else { return }
        for case let index? in [former?.key, former?.address] {
            byKeyOrAddress[index]?.remove(node)
            if byKeyOrAddress[index]?.isEmpty == true { byKeyOrAddress[index] = nil }
        }
        for case let index? in [record?.key, record?.address] { byKeyOrAddress[index, default: []].insert(node) }
        records[node] = record
        revision += 1
    }
}

extension SenderBook.Stored {
    package static func read(inState state: String) throws -> Self {
        let text = try RoleFolder.text(of: "\(state)/senders")
        if text.isEmpty { return Self() }
        guard let stored = try? WireJSON.decode(Self.self, from: text.utf8), stored.version == Self().version else {
            throw InvalidSecurity("\(state)/senders is damaged, or from a later version")
        }
        return stored
    }

    package func write(inState state: String) throws {
        try replaceFile(
            at: "\(state)/senders", with: String(decoding: WireJSON.encode(self), as: UTF8.self), permissions: 0o644)
    }
}
