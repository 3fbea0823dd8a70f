import PhiAccrual
import PhiInvitations
import PhiPlatform
import PhiZeroMQ

/// The directory `keys` in a state directory. A detector with `listen` keeps its key and its role files there, and leaves what
/// `phi invite` needs to know.
package struct KeyFolder {
    let state: String
    var path: String { "\(state)/keys" }
    private var listenFile: String { "\(path)/listen" }
    /// It exists if the last start had no `listen`.
    private var closedFile: String { "\(path)/closed" }
    var ownRoles: String { "\(path)/roles" }
    package var ownKeyFile: String { "\(path)/detector.key" }
    package var revocations: Revocations { Revocations(inState: state) }
    package var isClosed: Bool { FileStatus(of: closedFile) != nil }

    /// Whether a detector has ever started here with `listen`.
    package var hasListened: Bool { FileStatus(of: listenFile) != nil }

    package init(inState state: String) { self.state = state }

    /// Makes what is missing.
    /// - Returns: The settings with a key and role files. Those that they name themselves stay.
    package func prepare(_ stated: SecuritySettings) throws -> SecuritySettings {
        var settings = stated
        settings.state = state
        try AccessArchive.adoptRestored(in: self)
        guard let address = stated.listen else {
            guard hasListened else { return settings }
            try? update(closedFile, to: "")
            // Files that cannot be read may list keys.
            settings.hasFormerKeys = (try? hasCredentials) ?? true
            return settings
        }
        try makeFolders()
        unlink(closedFile)
        if stated.key == nil, FileStatus(of: ownKeyFile) == nil, errno == ENOENT {
            try replaceFile(at: ownKeyFile, with: CurveSecretKey().fileText(name: "detector"), permissions: 0o600)
        }
        let roles = Self.absolute(stated.roles ?? ownRoles)
        settings.key = stated.key ?? ownKeyFile
        settings.roles = stated.roles ?? ownRoles
        settings.isKeyOnlyForListen = stated.key == nil
        settings.areRolesOnlyForListen = stated.roles == nil
        if roles != Self.absolute(ownRoles), FileStatus(of: ownRoles) != nil { settings.rolesOfState = ownRoles }
        if let key = stated.key, hasInvitationsToOwnKey, !isExpectedByInvitedNodes(keyIn: key) {
            settings.listenKey = ownKeyFile
        }
        // Invitations that are missing in other role files were not revoked, as a cluster would conclude from this file.
        if let former = try? read().roles, ![roles, Self.absolute(ownRoles)].contains(Self.absolute(former)) {
            unlink("\(path)/shared")
        }
        let key = try CurveSecretKey(contentsOfFile: settings.listenKey ?? stated.key ?? ownKeyFile).publicKey
        try update("\(path)/detector.pub", to: key.fileText(name: "detector"))
        try update(listenFile, to: "\(address)\n\(stated.roles == nil ? "roles" : roles)\n")
        return settings
    }

    func makeFolders() throws {
        for slash in ownRoles.indices.dropFirst() where ownRoles[slash] == "/" {
            let folder = String(ownRoles[..<slash])
            guard mkdir(folder, 0o700) != 0, case let reason = lastErrorText, FileStatus(of: folder) == nil else {
                continue
            }
            throw InvalidSecurity(
                "cannot use \(state) as state directory: cannot create \(folder): \(reason); "
                    + "name a writable directory with --state DIR, or change its owner with chown; --state none works only without --listen"
            )
        }
        mkdir(ownRoles, 0o700)
    }

    var ownKey: CurvePublicKey? { try? CurveSecretKey(contentsOfFile: ownKeyFile).publicKey }

    private func isExpectedByInvitedNodes(keyIn file: String) -> Bool {
        guard let key = try? CurveSecretKey(contentsOfFile: file).publicKey.fingerprint else { return false }
        return (try? SenderBook.Stored.read(inState: state))?.nodes.values.contains {
            $0.listen != nil && $0.server == key
        } == true
    }

    private var hasInvitationsToOwnKey: Bool {
        ownKey != nil && ownKey == (try? read().key) && (try? invitations().entries().isEmpty) == false
    }

    /// - Parameter waits: Whether to wait while another program uses the files. Otherwise it throws.
    package func invitations(waits: Bool = true) throws -> InvitedKeys {
        let roles = try read().roles
        return try InvitedKeys(in: roles == ownRoles ? [roles] : [roles, ownRoles], revocations, waits: waits)
    }

    /// Whether the role files of the detector's last start list a key, a token, or a secret, or one was revoked.
    package var hasCredentials: Bool {
        get throws {
            let folders = [try read().roles, ownRoles].map { RoleFolder(toleratingProblemsAt: $0) }
            let hasLines = folders.contains { $0.files.values.contains { !$0.lines.isEmpty } }
            return hasLines || (try? revocations.read().isEmpty) == false
        }
    }

    /// The name of the Unix group with which the detector has run; nil for that of root.
    package var detectorGroup: String? {
        var status = stat()
        guard stat(listenFile, &status) == 0, status.st_gid != 0 else { return nil }
        return UserGroup(id: status.st_gid)?.name
    }

    /// What the detector has left at its last start.
    package func read() throws -> (address: DetectorAddress, key: CurvePublicKey, roles: String) {
        guard let text = readText(of: listenFile, size: 8192) else {
            let advice =
                "start the detector with --listen, and run this command as its user, with sudo, or with its --state"
            throw InvalidSecurity(
                errno == ENOENT
                    ? "no detector has listened with \(state): \(advice)"
                    : "cannot read \(listenFile): \(lastErrorText)")
        }
        let lines = text.split(whereSeparator: \.isNewline).map(String.init)
        guard lines.count >= 2, let address = DetectorAddress(lines[0]) else {
            throw InvalidSecurity("\(listenFile) is damaged: restart the detector, which writes it anew")
        }
        return (
            address, try CurvePublicKey(contentsOfFile: "\(path)/detector.pub"),
            lines[1].hasPrefix("/") ? lines[1] : "\(path)/\(lines[1])"
        )
    }

    /// The addresses at which the detectors of the cluster listen.
    package var clusterAddresses: [DetectorAddress] { lines(of: "cluster").compactMap { DetectorAddress($0) } }

    /// The URL under which clients reach the detector, for `phi invite --http`; nil if the detector serves no HTTP.
    package var httpURL: String? { lines(of: "http").first }

    package func keep(httpURL: String?) throws { try keep(httpURL.map { [$0] } ?? [], in: "http") }

    /// Empty if the file is missing.
    package func lines(of name: String) -> [String] {
        (readText(of: "\(path)/\(name)", size: 1 << 20) ?? "").split(whereSeparator: \.isNewline).map(String.init)
    }

    package func keep(_ lines: [String], in name: String) throws {
        try update("\(path)/\(name)", to: lines.map { $0 + "\n" }.joined())
    }

    /// A full disk must not keep a detector from starting again.
    private func update(_ file: String, to text: String) throws {
        if readText(of: file, size: 1 << 20) != text { try replaceFile(at: file, with: text, permissions: 0o644) }
    }

    static func absolute(_ path: String) -> String {
        guard let resolved = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
