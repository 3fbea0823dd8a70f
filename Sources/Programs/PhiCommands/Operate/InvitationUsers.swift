import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiRoles
import PhiWatching

/// Which nodes use each invitation, as the detector has last saved it.
struct InvitationUsers {
    private struct User: Encodable {
        let node: String
        let address: String?
        let state: SenderBook.State
    }
    private struct Row: Encodable {
        let name: String
        let key: String
        let rights: [String]
        let http: Bool
        let expires: Timestamp?
        let nodes: [User]
    }
    private var byKey: [String: [User]] = [:]

    /// A damaged file must not prevent a revocation.
    init(inState state: String) {
        do {
            for (node, record) in try SenderBook.Stored.read(inState: state).nodes.sorted(by: { $0.key < $1.key }) {
                byKey[record.key, default: []].append(User(node: node, address: record.address, state: record.state))
            }
        } catch { Console.error("it is unknown which nodes use the invitations: \(error)") }
    }

    /// Nil if there are none.
    func living(with entry: InvitedKeys.Entry) -> String? {
        Self.phrase(byKey[entry.fingerprint, default: []].filter { $0.state == .up }, limit: 20)
    }

    func show(_ entries: [InvitedKeys.Entry], asJSON: Bool) throws {
        let rows = entries.map {
            Row(
                name: $0.name, key: $0.fingerprint, rights: $0.purpose.split(separator: ",").map(String.init),
                http: $0.isForHTTP, expires: $0.expires, nodes: byKey[$0.fingerprint] ?? [])
        }
        if asJSON { return Console.print(try WireJSON.encode(["invitations": rows])) }
        guard !rows.isEmpty else { return Console.note("there are no invitations") }
        let times = TimeText(isUTC: false, today: .now)
        let cells = rows.map { row in
            let end = row.expires.map { times.format($0) + ($0 < .now ? " (expired)" : "") }
            let users = Self.phrase(row.nodes.filter { $0.state != .left }, limit: 3)
            let rights = row.rights.joined(separator: ",") + (row.http ? " (HTTP)" : "")
            return [row.name, row.key, rights, end ?? "never", users ?? "-"]
        }
        for line in aligned([["NAME", "KEY", "FOR", "EXPIRES", "NODES"]] + cells) { Console.print(line) }
    }

    private static func phrase(_ users: [User], limit: Int) -> String? {
        let rest = users.count > limit ? ["and \(users.count - limit) more"] : []
        return users.isEmpty ? nil : (users.prefix(limit).map(\.node) + rest).joined(separator: ", ")
    }
}
