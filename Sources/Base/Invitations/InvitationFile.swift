import PhiBasics
import PhiPlatform
import PhiZeroMQ

/// The file in which `phi join` keeps its tokens.
package struct InvitationFile: Sendable {
    /// It has a token, the path of such a file, or `none`.
    package static let variable = "PHI_INVITATION"
    /// It begins the line of each further token. Version 0.5 takes such a line for a comment, and still reads the first token.
    private static let also = "#also "
    private static let maxSize = 2 * Invitation.maxLength
    /// The packages make this group. Its members may read the invitation of the system.
    private static let group = "phi-agent"
    private static let ofSystem = InvitationFile(path: "/etc/phi/invitation")

    package let path: String

    package init(path: String) { self.path = path }

    private static var configurationFolder: String? {
        environmentValue("XDG_CONFIG_HOME").flatMap { $0.isEmpty ? nil : $0 }
    }
    private static var ofUser: InvitationFile {
        InvitationFile(path: (configurationFolder ?? "~/.config".expandingHome) + "/phi/invitation")
    }

    /// Where clients look, in order. systemd passes the system's file to Phi's units as a credential.
    static var usual: [InvitationFile] {
        let credential = environmentValue("CREDENTIALS_DIRECTORY").map { InvitationFile(path: "\($0)/phi-invitation") }
        return [credential, ofUser, ofSystem].compactMap(\.self)
    }

    /// Where `phi join` writes. An operator's invitation is personal, and must not replace that of the machine.
    package static func place(for invitation: Invitation) -> InvitationFile {
        geteuid() == 0 && configurationFolder == nil && invitation.purpose != .operator ? ofSystem : ofUser
    }

    package var isOfSystem: Bool { path == Self.ofSystem.path }
    private var readers: gid_t? { isOfSystem ? getgrnam(Self.group)?.pointee.gr_gid : nil }

    var adviceOnAccess: String {
        guard let readers, let status = FileStatus(of: path) else { return "" }
        let isShared = status.group == readers && status.permissions & 0o040 != 0
        let sharing = isShared ? "" : "; chgrp \(Self.group) \(path); chmod 640 \(path)"
        return " (root can allow that with 'adduser USER \(Self.group)\(sharing)')"
    }

    var exists: Bool { FileStatus(of: path) != nil }
    var isReadable: Bool { access(path, R_OK) == 0 }

    /// Empty if the file says `none`, as the credential of a machine does that has not joined.
    package func read() throws(InvalidInvitation) -> [Invitation] {
        // A mistyped token is taken for a path, and must not reach a log.
        guard let status = FileStatus(of: path) else {
            throw InvalidInvitation(
                "\(Self.variable) is neither a token nor a file: a token begins with \(Invitation.prefix)")
        }
        do throws(InvalidInvitation) {
            guard status.isRegular else { throw InvalidInvitation("it is a directory or a device") }
            guard let text = readText(of: path, size: 4 * Invitation.maxLength) else {
                throw InvalidInvitation(lastErrorText)
            }
            guard text.trimmedSetting != "none" else { return [] }
            guard status.isPrivate else {
                throw InvalidInvitation("other users have access to it: run 'chmod 600' on it")
            }
            var found = [try Invitation(parsing: text)]
            for line in text.split(whereSeparator: \.isNewline).map({ $0.drop(while: \.isWhitespace) })
            where line.hasPrefix(Self.also) {
                found.append(try Invitation(parsing: String(line.dropFirst())))
            }
            return found
        } catch {
            throw InvalidInvitation("cannot use the invitation in \(path): \(error)")
        }
    }

    package func write(_ invitations: [Invitation]) throws(InvalidInvitation) {
        for slash in path.indices.dropFirst() where path[slash] == "/" {
            let folder = String(path[..<slash])
            // The umask must not keep the group from the file of the system.
            if mkdir(folder, 0o755) == 0, isOfSystem { chmod(folder, 0o755) }
        }
        let tokens = invitations.map(\.token).joined(separator: "\n" + Self.also)
        let text = "# The invitations of this machine to a Phi detector. Do not share this file.\n\(tokens)\n"
        guard text.utf8.count <= Self.maxSize else {
            throw InvalidInvitation("\(path) has too many invitations: join with one that covers all of their nodes")
        }
        // A file that its owner has made private stays private.
        let isShared = FileStatus(of: path).map { $0.permissions & 0o040 != 0 } ?? true
        try replaceFile(at: path, with: text, permissions: 0o600)
        if let readers, chown(path, 0, readers) == 0, isShared { chmod(path, 0o640) }
    }
}

/// Replaces a file in one step, which survives a power cut. The new file never has wider permissions than these.
/// Unless it is private, it keeps the owner and the group of the old one, so that a service can still read it.
/// - Parameter model: A path whose owner gets the file instead, if this process may give it away.
package func replaceFile(
    at path: String, with text: String, permissions: UInt16, ownedLike model: String? = nil
) throws(InvalidInvitation) {
    guard FileStatus(of: path)?.isRegular ?? true else {
        throw InvalidInvitation("cannot write \(path): it is a directory or a device")
    }
    var name = Array("\(path).XXXXXX".utf8CString)
    let file = mkstemp(&name)
    guard file >= 0 else { throw InvalidInvitation("cannot write \(path): \(lastErrorText)") }
    defer { close(file) }
    if model != nil || permissions & 0o077 != 0, let status = FileStatus(of: model ?? path) {
        fchown(file, status.owner, status.group)
    }
    let new = String(decoding: name.dropLast().map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
    guard fchmod(file, mode_t(permissions)) == 0,
        writeAndRename(Array(text.utf8), descriptor: file, from: new, to: path)
    else {
        defer { unlink(new) }
        throw InvalidInvitation("cannot write \(path): \(lastErrorText)")
    }
}
