import PhiPlatform

/// All files that decide who may come: the stated role files, those of the state directory, and the revocations.
package struct RoleSources: Sendable {
    private var folders: [RoleFolder] = []
    private let revocations: Revocations?
    private var statusOfRevocations: FileStatus?
    package private(set) var revoked: Set<String> = []

    /// Nil without role files.
    package init?(_ settings: SecuritySettings) throws(InvalidSecurity) {
        // An error in the files of the state directory is a problem, but does not prevent the start.
        if let path = settings.rolesOfState { folders.append(RoleFolder(toleratingProblemsAt: path)) }
        if let path = settings.roles {
            folders.append(
                settings.areRolesOnlyForListen ? RoleFolder(toleratingProblemsAt: path) : try RoleFolder(at: path))
        }
        if folders.isEmpty { return nil }
        revocations = settings.state.map(Revocations.init)
        try readRevocations()
    }

    /// The lines of all folders. If two have a line for one key, the stated folder wins.
    package var files: [Role: RoleFile] {
        folders.reduce(into: [:]) { all, folder in all.merge(folder.files) { $0.overridden(by: $1) } }
    }

    package mutating func hasSettledChange() -> Bool {
        let changes = folders.indices.map { folders[$0].hasSettledChange() }
        return changes.contains(true) || revocations.flatMap { FileStatus(of: $0.path) } != statusOfRevocations
    }

    /// - Returns: A sentence for each file that cannot be used, and keeps its lines.
    package mutating func read() -> [String] {
        var problems = folders.indices.flatMap { folders[$0].read() }
        do { try readRevocations() } catch { problems.append(error.description) }
        return problems
    }

    private mutating func readRevocations() throws(InvalidSecurity) {
        guard let revocations else { return }
        statusOfRevocations = FileStatus(of: revocations.path)
        revoked = try revocations.read()
    }
}
