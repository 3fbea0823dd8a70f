import PhiAccrual

// The lines of tokens and of secrets for pings, which a cluster shares like invitations.

extension InvitedKeys {
    /// Each line by its id, which is the name of its file and its fingerprint, as in `pings/0123456789abcdef`.
    package func secrets() throws -> [String: String] {
        var found: [String: String] = [:]
        for role in Role.allCases where role.hasHashes {
            for path in folders.map({ "\($0)/\(role.rawValue)" }) {
                let text = try RoleFolder.text(of: path)
                do { _ = try RoleFile(parsing: text, as: role) } catch {
                    throw InvalidSecurity("\(path):\(error.number): \(error.reason)")
                }
                for line in Self.lines(in: text) {
                    guard let id = Self.id(of: line, as: role), found[id] == nil else { continue }
                    found[id] = line.split(whereSeparator: \.isWhitespace).joined(separator: " ")
                }
            }
        }
        return found
    }

    /// Adds or replaces the lines with these ids, and removes those whose line is empty. A new line goes into the state directory, which
    /// the detector can write. Each file is written once.
    ///
    /// - Throws: If some changes are impossible. The others are made even so.
    package func setSecrets(_ changes: [String: String]) throws {
        var invalid = Set(changes.keys)
        var failure: (any Error)?
        for role in Role.allCases where role.hasHashes {
            var wanted = changes.filter { Self.isValid($0.value, for: $0.key, as: role) }
            invalid.subtract(wanted.keys)
            for folder in folders where !wanted.isEmpty {
                var present: [String?] = []
                do {
                    try edit(role, in: folder) { lines in
                        present = lines.map { Self.id(of: $0, as: role) }
                        let unchanged = zip(lines, present).filter { _, id in id.flatMap { wanted[$0] } == nil }
                        lines = unchanged.map { line, _ in line }
                        if folder == folders.last { lines += wanted.values.filter { !$0.isEmpty }.sorted() }
                    }
                } catch {
                    failure = error
                    // The old lines are still there, and must not get a second version.
                    for case let id? in present { wanted[id] = nil }
                }
            }
        }
        if let failure { throw failure }
        if let id = invalid.min() {
            throw InvalidSecurity("the cluster has an invalid line for \(id.escapingControls)")
        }
    }

    private static func id(of line: String, as role: Role) -> String? {
        (try? RoleFile(parsing: line, as: role).lines.first).map {
            "\(role.rawValue)/\(fingerprint(of: $0.credential))"
        }
    }

    private static func isValid(_ line: String, for id: String, as role: Role) -> Bool {
        guard id.hasPrefix("\(role.rawValue)/"), !line.contains(where: \.isNewline) else { return false }
        return line.isEmpty || Self.id(of: line, as: role) == id
    }
}
