import PhiAccrual
import PhiEvents
import PhiInvitations
import PhiPlatform
import PhiZeroMQ

/// Adds, lists, and removes the lines of invitations in role files. Their comments begin with the word `invited`. Other lines stay
/// as they are.
package struct InvitedKeys: ~Copyable {
    package struct Entry: Sendable {
        package let name: String
        /// Of the key, as logs and events show it.
        package let fingerprint: String
        /// Patterns of nodes, `subscriber`, or `operator`, with commas.
        package fileprivate(set) var purpose: String
        package let expires: Timestamp?
        /// The name of its role file, and its line there. A node that also subscribes has a second such line.
        package fileprivate(set) var line: String
        /// Whether it is a token for HTTP, and not a key for ZeroMQ.
        package let isForHTTP: Bool
        /// The first word of its line.
        fileprivate let key: String
    }
    static let marker = "invited"
    private static let roles = [Role.publishers, .operators]

    /// New lines go into the first one.
    let folders: [String]
    private let revocations: Revocations
    private let lock: Int32

    /// - Parameter waits: Whether to wait while another program uses the files. Otherwise it throws.
    init(in folders: [String], _ revocations: Revocations, waits: Bool = true) throws {
        let folder = folders[0]
        let lock = open(folder, O_RDONLY | O_CLOEXEC)
        guard lock >= 0, flock(lock, waits ? LOCK_EX : LOCK_EX | LOCK_NB) == 0 else {
            defer { if lock >= 0 { close(lock) } }
            throw InvalidSecurity("cannot open \(folder): \(lastErrorText)")
        }
        self.folders = folders
        self.revocations = revocations
        self.lock = lock
    }
    deinit { close(lock) }

    /// The invitations that have a key.
    /// - Throws: If one of their role files is invalid, because the detector would then ignore each change of it.
    package func entries() throws -> [Entry] { try entries(as: Self.roles) }

    /// The invitations for HTTP. A cluster shares them together with all other tokens.
    package func tokenEntries() throws -> [Entry] { try entries(as: [.tokens]) }

    private func entries(as roles: [Role]) throws -> [Entry] {
        let revoked = try revocations.read()
        var entries: [Entry] = []
        var positions: [String: Int] = [:]
        for role in roles {
            var seen = revoked
            for path in folders.map({ "\($0)/\(role.rawValue)" }) {
                for entry in try Self.entries(in: RoleFolder.text(of: path), as: role, at: path)
                where seen.insert(entry.fingerprint).inserted {
                    if let position = positions[entry.fingerprint] {
                        entries[position].purpose += "," + entry.purpose
                        entries[position].line += "\n" + entry.line
                    } else {
                        positions[entry.fingerprint] = entries.count
                        entries.append(entry)
                    }
                }
            }
        }
        return entries
    }

    /// Adds the `line` of each of another detector's entries, by their fingerprints. It leaves out what is no invitation for that key.
    package func add(lines: [String: String]) throws {
        for role in Self.roles {
            let start = "\(role.rawValue) "
            let texts = lines.compactMap { fingerprint, line -> String? in
                guard let found = line.split(whereSeparator: \.isNewline).first(where: { $0.hasPrefix(start) }) else {
                    return nil
                }
                let text = String(found.dropFirst(start.count))
                return (try? Self.entries(in: text, as: role, at: "").map(\.fingerprint)) == [fingerprint] ? text : nil
            }
            if !texts.isEmpty { try edit(role) { $0 += texts.sorted() } }
        }
    }

    private static func entries(in text: String, as role: Role, at path: String) throws -> [Entry] {
        let file: RoleFile
        do { file = try RoleFile(parsing: text, as: role, canFilter: true) } catch {
            throw InvalidSecurity("\(path):\(error.number): \(error.reason); nothing was changed")
        }
        let texts = Self.lines(in: text)
        return file.lines.compactMap { line -> Entry? in
            let words = line.name.split(separator: " ")
            guard words.count >= 3, words[0] == Self.marker else { return nil }
            let text = texts.dropFirst(line.number - 1).first ?? ""
            var purposes = line.rights.nodes.map(\.description)
            if !line.rights.requests.isEmpty {
                purposes.append(line.rights.requests == [.read] ? "subscriber" : "operator")
            }
            return Entry(
                name: String(words[1]), fingerprint: fingerprint(of: line.credential),
                purpose: purposes.joined(separator: ","),
                expires: line.validity.upperBound == .max
                    ? nil : Timestamp(unixNanoseconds: line.validity.upperBound),
                line: "\(role.rawValue) \(text)", isForHTTP: role.hasHashes,
                key: role.hasHashes
                    ? BearerToken.written(hash: line.credential)
                    : CurvePublicKey(bytes: line.credential)?.description ?? text)
        }
    }

    /// - Returns: Its name, with a number if another invitation has that name.
    package func add(_ invitation: Invitation, named wish: String, expiring: Timestamp?) throws -> String {
        // A mistake in the file of tokens must not keep a machine from being invited.
        let name = Self.freeName(like: wish, among: try entries() + ((try? tokenEntries()) ?? []))
        // A subscriber that sends alerts also asks for the state of nodes, which the file 'watchers' does not allow.
        let (role, rights): (Role, String) =
            switch invitation.purpose {
            case .nodes(let patterns): (.publishers, patterns.joined(separator: ","))
            case .subscriber: (.operators, "read")
            case .operator: (.operators, "*")
            }
        let key = invitation.key.publicKey.description
        try edit(role) { $0.append(Self.line(key, rights, named: name, expiring: expiring)) }
        if invitation.alsoSubscribes {
            try edit(.operators) { $0.append(Self.line(key, "read", named: name, expiring: expiring)) }
        }
        return name
    }

    /// - Parameter rights: As the file `tokens` has them.
    /// - Returns: Its name, with a number if another invitation has that name.
    package func add(_ token: BearerToken, rights: [String], named wish: String, expiring: Timestamp?) throws -> String
    {
        let name = Self.freeName(like: wish, among: try entries() + tokenEntries())
        let line = Self.line(token.writtenHash, rights.joined(separator: ","), named: name, expiring: expiring)
        // One invalid line would make the detector ignore the whole file.
        do { _ = try RoleFile(parsing: line, as: .tokens) } catch { throw InvalidSecurity(error.reason) }
        try edit(.tokens) { $0.append(line) }
        return name
    }

    private static func freeName(like wish: String, among entries: [Entry]) -> String {
        let taken = Set(entries.map(\.name))
        return (1...).lazy.map { $0 == 1 ? wish : "\(wish).\($0)" }.first { !taken.contains($0) } ?? wish
    }

    private static func line(_ key: String, _ rights: String, named name: String, expiring: Timestamp?) -> String {
        let expiry = expiring.map { " expires=\($0.description.prefix(19))Z" } ?? ""
        return "\(key) \(rights)\(expiry) \(marker) \(name)"
    }

    /// Also removes the lines that someone has added for its key by hand.
    package func revoke(_ entry: Entry) throws {
        try revocations.add([entry.fingerprint])
        for folder in folders {
            for role in Role.allCases where role.hasHashes == entry.isForHTTP {
                try edit(role, in: folder) { $0.removeAll { $0.drop(while: \.isWhitespace).hasPrefix(entry.key) } }
            }
        }
    }

    static func lines(in text: String) -> [String] {
        text.split(omittingEmptySubsequences: false) { ["\n", "\r", "\r\n"].contains($0) }.map(String.init)
    }

    func edit(_ role: Role, in folder: String? = nil, _ change: (inout [String]) -> Void) throws {
        let path = "\(folder ?? folders[0])/\(role.rawValue)"
        let status = FileStatus(of: path)
        var lines = Self.lines(in: try RoleFolder.text(of: path))
        if lines.last == "" { lines.removeLast() }
        let before = lines
        change(&lines)
        guard lines != before else { return }
        // They have no secrets, and the detector may run as another user.
        try replaceFile(
            at: path, with: lines.map { $0 + "\n" }.joined(), permissions: (status?.permissions ?? 0o644) | 0o040)
    }
}
