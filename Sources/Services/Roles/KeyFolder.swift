import Invitations
import PhiAccrual
import Platform
import ZeroMQ

/// The directory `keys` in a state directory. A detector with `listen` keeps its key and its role files there, and leaves what
/// `phi invite` needs to know.
package struct KeyFolder {
    private let state: String
    private var path: String { "\(state)/keys" }
    private var listenFile: String { "\(path)/listen" }

    package init(inState state: String) { self.state = state }

    /// Makes what is missing.
    /// - Returns: The settings with a key and role files. Those that they name themselves stay.
    package func prepare(_ stated: SecuritySettings) throws -> SecuritySettings {
        guard let address = stated.listen else { return stated }
        var settings = stated
        for slash in path.indices.dropFirst() where path[slash] == "/" { mkdir(String(path[..<slash]), 0o700) }
        mkdir(path, 0o700)
        if stated.roles == nil { mkdir("\(path)/roles", 0o755) }
        let keyFile = stated.key ?? "\(path)/detector.key"
        if stated.key == nil, FileStatus(of: keyFile) == nil, errno == ENOENT {
            try replaceFile(at: keyFile, with: CurveSecretKey().fileText(name: "detector"), permissions: 0o600)
        }
        settings.key = keyFile
        settings.roles = stated.roles ?? "\(path)/roles"
        settings.isKeyOnlyForListen = stated.key == nil
        settings.areRolesOnlyForListen = stated.roles == nil
        let key = try CurveSecretKey(contentsOfFile: keyFile).publicKey
        try update("\(path)/detector.pub", to: key.fileText(name: "detector"))
        try update(listenFile, to: "\(address)\n\(stated.roles.map(Self.absolute) ?? "roles")\n")
        return settings
    }

    /// What the detector has left at its last start.
    package func read() throws -> (address: DetectorAddress, key: CurvePublicKey, roles: String) {
        guard let text = readText(of: listenFile, size: 8192) else {
            let advice = "start the detector with --listen and --state, and give the same --state here"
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
