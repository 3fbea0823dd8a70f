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

    /// Adds, replaces, or with nil removes the line with this id. A new line goes into the state directory, which the detector can write.
    package func setSecret(_ id: String, to line: String?) throws {
        guard let role = Role(rawValue: String(id.prefix { $0 != "/" })), role.hasHashes,
            line.map({ !$0.contains(where: \.isNewline) && Self.id(of: $0, as: role) == id }) ?? true
        else { throw InvalidSecurity("the cluster has an invalid line for \(id.escapingControls)") }
        for folder in folders {
            try edit(role, in: folder) { lines in
                lines.removeAll { Self.id(of: $0, as: role) == id }
                if let line, folder == folders.last { lines.append(line) }
            }
        }
    }

    private static func id(of line: String, as role: Role) -> String? {
        (try? RoleFile(parsing: line, as: role).lines.first).map {
            "\(role.rawValue)/\(fingerprint(of: $0.credential))"
        }
    }
}
