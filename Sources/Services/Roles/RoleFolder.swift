import PhiAccrual
import PhiEvents
import PhiPlatform
import PhiZeroMQ

/// The role files of a folder, each as it was when it was last valid. A missing file has no lines.
package struct RoleFolder: Sendable {
    package let path: String
    package private(set) var files: [Role: RoleFile] = [:]
    private var lastRead: [FileStatus?] = []
    private var lastSeen: [FileStatus?] = []

    /// Whether subscribers can be limited to some topics. In earlier versions, `ZMQ_XPUB_MANUAL` can end the process when a subscriber
    /// leaves (pull request 4137 of libzmq).
    package static var canFilter: Bool { libraryVersion >= (4, 3, 5) }
    private static let maxSize = 32 << 20  // bytes

    /// - Throws: If the folder or one of its files cannot be used.
    package init(at path: String) throws(InvalidSecurity) {
        self.path = path
        let problems = read()
        guard problems.isEmpty else { throw InvalidSecurity(problems.joined(separator: "\n")) }
    }

    /// Takes the valid files. The folder counts as changed, so the next reading reports the others.
    init(toleratingProblemsAt path: String) {
        self.path = path
        if !read().isEmpty { lastRead = [] }
    }

    /// Whether a file has changed since it was read, but not since the last call: a program may be in the middle of writing it.
    package mutating func hasSettledChange() -> Bool {
        let present = statuses
        defer { lastSeen = present }
        return present != lastRead && present == lastSeen
    }

    /// Reads all files.
    /// - Returns: A sentence for each file that cannot be used, and keeps its lines.
    package mutating func read() -> [String] {
        lastRead = statuses
        guard let folder = FileStatus(of: path), folder.isFolder else {
            return [
                "\(path.escapingControls) is not a directory with role files: make one with 'phi keygen --init DIR'"
            ]
        }
        if let problem = Self.openness(of: path, folder) { return [problem] }
        return Role.allCases.compactMap { read($0) }
    }

    /// A sentence for each line that does not apply now, and for each pattern that matches none of these nodes, if there are any.
    package func warnings(at now: Timestamp, nodes: [NodeIdentity]) -> [String] {
        var warnings = Role.allCases.flatMap { role in
            files[role]?.lines.compactMap { $0.lapse(in: role, at: now) } ?? []
        }
        let names = Set(nodes.map(\.description))
        for line in files[.publishers]?.lines ?? [] where !nodes.isEmpty {
            for pattern in line.rights.nodes
            where !names.contains(pattern.description)
                && !nodes.contains(where: { pattern.matches(group: $0.group, node: $0.name) })
            {
                warnings.append(
                    "\(path(of: .publishers)):\(line.number): the pattern \(pattern) matches no node that the configuration expects"
                )
            }
        }
        return warnings
    }

    /// The text of a file about access; empty if it is missing.
    static func text(of path: String) throws(InvalidSecurity) -> String {
        guard let status = FileStatus(of: path) else {
            if errno == ENOENT { return "" }
            throw InvalidSecurity("cannot read \(path): \(lastErrorText)")
        }
        guard status.isRegular, status.size <= maxSize else {
            throw InvalidSecurity("\(path) must be a file of at most 32 MiB")
        }
        guard let text = readText(of: path, size: status.size) else {
            throw InvalidSecurity("cannot read \(path): \(lastErrorText)")
        }
        return text
    }

    private func path(of role: Role) -> String { "\(path)/\(role.rawValue)" }
    private var statuses: [FileStatus?] { Role.allCases.map { FileStatus(of: path(of: $0)) } }

    private static func openness(of path: String, _ status: FileStatus) -> String? {
        // A volume of Kubernetes has such a folder, and is mounted for reading.
        status.permissions & 0o002 == 0 || FileStatus(of: "\(path)/..data")?.owner == 0 && access(path, W_OK) != 0
            ? nil : "every user can write to \(path.escapingControls): run 'chmod o-w \(path.escapingControls)'"
    }

    private mutating func read(_ role: Role) -> String? {
        let (path, name) = (path(of: role), path(of: role).escapingControls)
        guard let status = FileStatus(of: path) else {
            guard errno == ENOENT else { return "cannot read \(name): \(lastErrorText)" }
            files[role] = nil
            return nil
        }
        guard status.isRegular, status.size <= Self.maxSize else { return "\(name) must be a file of at most 32 MiB" }
        if let problem = Self.openness(of: path, status) { return problem }
        guard let text = readText(of: path, size: status.size) else {
            defer { lastRead = [] }  // tried again: peers may have used up the file descriptors for a while
            return "cannot read \(name): \(lastErrorText)"
        }
        do { files[role] = try RoleFile(parsing: text, as: role, canFilter: Self.canFilter) } catch {
            return "\(name):\(error.number): \(error.reason)"
        }
        return nil
    }
}
