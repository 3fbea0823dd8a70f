import PhiAccrual
import PhiEvents
import PhiInvitations
import PhiPlatform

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
    /// The nodes behind one relay have equal records, and share their memory.
    private final class Entry: Sendable {
        let record: Record
        init(_ record: Record) { self.record = record }
    }

    private static let maxRecentEntries = 1024
    /// The file stays below 32 MiB. Further nodes are watched, but only refusals that are seen are explained.
    private static let maxNodes = 100_000
    private static let maxUnconfirmed = 10_000
    /// Bounds the work for one refused handshake.
    private static let maxLookedUp = 200

    private var entries: [NodeIdentity: Entry] = [:]
    /// The entries that were made last.
    private var recentEntries: [Record: Entry] = [:]
    /// The nodes of earlier runs that have not got in during this one.
    package private(set) var awaited: Set<NodeIdentity> = []
    /// Former addresses of the detector whose nodes have found the present one, because they know it by a name.
    package private(set) var forwardedAddresses: Set<String> = []
    /// Rises with each change of a record.
    package private(set) var revision = 0
    /// New nodes, until the detector has accepted them.
    private var unconfirmed: [NodeIdentity: Record] = [:]
    private var byKeyOrAddress: [String: Set<NodeIdentity>] = [:]

    package init() {}

    /// Adds nodes of an earlier run.
    package mutating func restore(_ stored: Stored) {
        for (name, record) in stored.nodes {
            guard let node = try? NodeIdentity(writtenAs: name) else { continue }
            set(record, for: node)
            if self[node] != nil { awaited.insert(node) }
        }
        revision = 0
    }

    package subscript(node: NodeIdentity) -> Record? { entries[node]?.record }
    package var records: some Collection<(node: NodeIdentity, record: Record)> {
        entries.lazy.map { (node: $0, record: $1.record) }
    }

    package var stored: Stored {
        Stored(nodes: Dictionary(records.map { ($0.description, $1) }) { first, _ in first })
    }

    package func write(inState state: String) throws {
        try Stored.write(records.lazy.map { ($0.description, $1) }, inState: state)
    }

    /// - Parameter isWatched: Whether the detector has the node already.
    package mutating func noteAdmission(of node: NodeIdentity, _ admission: Record, isWatched: Bool) {
        let former = self[node]
        guard isWatched || former != nil else {
            if unconfirmed.count >= Self.maxUnconfirmed { unconfirmed = [:] }
            unconfirmed[node] = admission
            return
        }
        if let address = former?.listen, address != admission.listen, former?.key == admission.key {
            forwardedAddresses.insert(address)
        }
        // An empty set would keep its memory.
        if awaited.remove(node) != nil, awaited.isEmpty { awaited = [] }
        set(admission, for: node)
    }

    package mutating func note(_ state: State, of node: NodeIdentity) {
        guard var record = unconfirmed.removeValue(forKey: node) ?? self[node] else { return }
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
        let users = nodes.filter { self[$0]?.key == key }
        let candidates = users.isEmpty && !isAddressShared ? nodes : users
        return candidates.first { self[$0]?.state != .up } ?? candidates.first
    }

    package func hasNodes(at address: String) -> Bool { byKeyOrAddress[address] != nil }

    /// The nodes that have said goodbye from an address.
    package func leftNodes(at address: String) -> [NodeIdentity] {
        byKeyOrAddress[address, default: []].filter { self[$0]?.state == .left }
    }

    private mutating func set(_ record: Record?, for node: NodeIdentity) {
        let former = self[node]
        guard record != former, former != nil || entries.count < Self.maxNodes else { return }
        for case let index? in [former?.key, former?.address] {
            byKeyOrAddress[index]?.remove(node)
            if byKeyOrAddress[index]?.isEmpty == true { byKeyOrAddress[index] = nil }
        }
        for case let index? in [record?.key, record?.address] { byKeyOrAddress[index, default: []].insert(node) }
        entries[node] = record.map { entry(for: $0) }
        revision += 1
    }

    private mutating func entry(for record: Record) -> Entry {
        if let known = recentEntries[record] { return known }
        if recentEntries.count >= Self.maxRecentEntries { recentEntries = [:] }
        let entry = Entry(record)
        recentEntries[record] = entry
        return entry
    }
}

/// The file has a line of JSON for each thousand nodes, because a coder needs ten times the memory of its text.
extension SenderBook.Stored {
    private static let nodesPerLine = 1000

    package static func read(inState state: String) throws -> Self {
        var all = Self()
        try readPieces(inState: state) { all.nodes.merge($0.nodes) { _, later in later } }
        return all
    }

    package static func readPieces(inState state: String, _ body: (Self) -> Void) throws {
        for line in try RoleFolder.text(of: "\(state)/senders").utf8.split(separator: UInt8(ascii: "\n")) {
            guard let stored = try? WireJSON.decode(Self.self, from: line), stored.version == Self().version else {
                throw InvalidSecurity("\(state)/senders is damaged, or from a later version")
            }
            body(stored)
        }
    }

    package func write(inState state: String) throws { try Self.write(nodes.lazy.map { ($0, $1) }, inState: state) }

    fileprivate static func write(_ records: some Sequence<(String, SenderBook.Record)>, inState state: String) throws {
        var text = ""
        var piece = Self()
        func endLine() throws {
            text += try String(decoding: WireJSON.encode(exchange(&piece, with: Self())), as: UTF8.self) + "\n"
        }
        for (name, record) in records {
            if piece.nodes.count == nodesPerLine { try endLine() }
            piece.nodes[name] = record
        }
        try endLine()
        try replaceFile(at: "\(state)/senders", with: text, permissions: 0o600)
    }
}
