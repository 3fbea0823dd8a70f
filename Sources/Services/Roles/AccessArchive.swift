import PhiEvents
import PhiInvitations
import PhiPlatform
import PhiZeroMQ

/// What a backup knows about who may come. It has no secret unless `include` has added the detector's key.
///
/// A restore leaves the directory `keys` alone, so that a copy can still be put there. The next start adds what is missing in it.
package struct AccessArchive: Codable, Sendable {
    /// Nil for a detector without `listen`.
    private var publicKey: String?
    private var secretKey: String?
    private var address: String?
    /// The texts of the role files in the state directory, and of those that `security.roles` names.
    private var ownRoles: [String: String]
    private var statedRoles: [String: String]
    /// The `line` of each invitation, by its fingerprint.
    private var invitations: [String: String] = [:]
    /// What the detector had in common with its cluster.
    private var shared: [String]
    private var revoked: [String]
    private var senders: SenderBook.Stored

    /// Nil for a detector that has never used keys or tokens.
    package init?(of settings: SecuritySettings, senders: SenderBook.Stored) throws {
        guard let folder = settings.state.map(KeyFolder.init) else { return nil }
        let start = try? folder.read()
        if start == nil, settings.roles == nil { return nil }
        self.senders = senders
        shared = folder.lines(of: "shared")
        ownRoles = try Self.texts(in: folder.ownRoles)
        statedRoles =
            try settings.roles.flatMap { settings.areRolesOnlyForListen ? nil : try Self.texts(in: $0) } ?? [:]
        revoked = try folder.revocations.read().sorted()
        guard let start else { return }
        publicKey = start.key.description
        address = start.address.description
        // An invalid role file must not prevent a backup, which still has its text.
        for entry in (try? folder.invitations().entries()) ?? [] { invitations[entry.fingerprint] = entry.line }
    }

    private static func texts(in folder: String) throws -> [String: String] {
        let texts = try Role.allCases.map { ($0.rawValue, try RoleFolder.text(of: "\(folder)/\($0.rawValue)")) }
        return Dictionary(uniqueKeysWithValues: texts.filter { !$0.1.isEmpty })
    }

    package mutating func include(_ key: CurveSecretKey) throws {
        guard publicKey == nil || key.publicKey.description == publicKey else {
            throw InvalidSecurity(
                "this is not the key with which the detector listens: name keys/detector.key in its state directory")
        }
        secretKey = key.revealed
    }

    // MARK: Restoring

    private static func waitingFile(in folder: KeyFolder) -> String { "\(folder.state)/restored-keys" }

    /// - Returns: Sentences on what the user must still do.
    package func restore(into folder: KeyFolder) throws -> [String] {
        try folder.revocations.add(revoked)
        var known = senders
        known.nodes.merge((try? SenderBook.Stored.read(inState: folder.state).nodes) ?? [:]) { _, newer in newer }
        try known.write(inState: folder.state)
        let hasKey = publicKey != nil && folder.ownKey?.description == publicKey
        var waiting = self
        // Files that were deleted from an installation that is still there must not come back.
        if hasKey, FileStatus(of: folder.ownRoles) != nil { waiting.ownRoles = [:] }
        try replaceFile(
            at: Self.waitingFile(in: folder), with: String(decoding: WireJSON.encode(waiting), as: UTF8.self),
            permissions: 0o600)

        var advice: [String] = []
        if publicKey != nil, secretKey == nil, !hasKey {
            advice.append(
                "The detector's secret key is missing, and no machine that has joined gets in without it. "
                    + "Unless security.key names that key, copy it before the start: install -D -m 600 OLD/detector.key \(folder.ownKeyFile)"
            )
        }
        if publicKey == nil, let secretKey {
            let path = "\(folder.state)/restored.key"
            try replaceFile(at: path, with: CurveSecretKey(secretKey).fileText(name: "detector"), permissions: 0o600)
            advice.append("If the file of security.key is lost, the key is in \(path).")
        }
        if let address {
            advice.append(
                "Machines that have joined expect the detector at \(address), or under the name in their invitation.")
        }
        if !statedRoles.isEmpty {
            let path = "\(folder.state)/restored-roles"
            mkdir(path, 0o700)
            for role in Role.allCases { unlink("\(path)/\(role.rawValue)") }
            try Self.writeMissing(statedRoles, to: path)
            advice.append("If the directory of security.roles is lost, its files are in \(path).")
        }
        return advice
    }

    static func adoptRestored(in folder: KeyFolder) throws {
        let path = waitingFile(in: folder)
        guard FileStatus(of: path) != nil else { return }
        let text = try RoleFolder.text(of: path)
        guard let archive = try? WireJSON.decode(Self.self, from: text.utf8) else {
            throw InvalidSecurity("\(path) is damaged: run 'phi restore' again")
        }
        if archive.publicKey != nil { try archive.adopt(in: folder) }
        unlink(path)
    }

    private func adopt(in folder: KeyFolder) throws {
        try folder.makeFolders()
        if let secretKey, folder.ownKey?.description != publicKey {
            let key = try CurveSecretKey(secretKey)
            rename(folder.ownKeyFile, "\(folder.ownKeyFile).replaced")
            try replaceFile(at: folder.ownKeyFile, with: key.fileText(name: "detector"), permissions: 0o600)
        }
        // The start learns from these two files which key the invitations expect.
        if let publicKey, let address, (try? folder.read().key.description) != publicKey {
            try replaceFile(
                at: "\(folder.path)/detector.pub", with: CurvePublicKey(publicKey).fileText(name: "detector"),
                permissions: 0o644)
            try folder.keep([address, "roles"], in: "listen")
        }
        try Self.writeMissing(ownRoles, to: folder.ownRoles)
        if folder.lines(of: "shared").isEmpty, !shared.isEmpty { try folder.keep(shared, in: "shared") }
        let keys = try InvitedKeys(in: [folder.ownRoles], folder.revocations)
        let known = try folder.revocations.read().union(keys.entries().map(\.fingerprint))
        try keys.add(lines: invitations.filter { !known.contains($0.key) })
    }

    private static func writeMissing(_ texts: [String: String], to folder: String) throws {
        for name in Role.allCases.map(\.rawValue) where FileStatus(of: "\(folder)/\(name)") == nil {
            if let text = texts[name] { try replaceFile(at: "\(folder)/\(name)", with: text, permissions: 0o644) }
        }
    }
}
