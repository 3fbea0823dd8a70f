import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiHeartbeatProtocol
import PhiPlatform
import PhiPlatformFoundation
import PhiRoles
import PhiStateStore
import PhiZeroMQ

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Copy the state of a running detector to a file.",
        discussion: """
            The file has the detector's state: what it has learned, its history, role files, tuned policies, pauses, \
            incidents, and what its receivers were told. The detector goes on working meanwhile, and needs room for one more \
            copy of its state on its disk. An earlier file is replaced only when the new one is complete.

            With keys, the command needs the permission 'backup'. 'phi restore' is the way back.

            Example: phi backup /srv/backups/phi.backup
            """)

    @Argument(help: "The file to write; '-' is standard output.")
    var file: String
    @Option(
        help: ArgumentHelp(
            "Add the detector's secret key from this file, such as STATE/keys/detector.key. The backup is then a secret.",
            valueName: "file"))
    var includeKey: String?
    @OptionGroup var service: RequestOptions

    private struct Summary: Encodable {
        let file: String
        let bytes: Int
    }

    func run() throws {
        let key = try includeKey.map { try CurveSecretKey(contentsOfFile: $0.expandingHome) }
        if file == "-" {
            guard key == nil else { throw ValidationError("--include-key needs a file to write, and not '-'") }
            guard !Console.isTerminal else {
                throw ValidationError("a backup is not text: name a file, or redirect the output")
            }
            _ = try fetch(into: 1)
            return
        }
        // Renaming would replace a device or a pipe.
        guard !file.isEmpty, FileStatus(of: file)?.isRegular ?? true else {
            throw ValidationError("\"\(file.escapingControls)\" is not a regular file: name the file to write")
        }
        let target = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        // The name is always the same, so that interrupted runs leave at most one such file.
        let partial = target + ".partial"
        let descriptor = open(partial, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw CannotWrite(path: file, code: errno) }
        defer { close(descriptor) }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw ValidationError("another 'phi backup' is writing \(file.escapingControls)")
        }
        var size: Int
        do {
            guard ftruncate(descriptor, 0) == 0 else { throw CannotWrite(path: file, code: errno) }
            size = try fetch(into: descriptor)
            if let key {
                guard fchmod(descriptor, 0o600) == 0 else { throw CannotWrite(path: file, code: errno) }
                try include(key, in: partial)
                size = FileStatus(of: partial)?.size ?? size
            }
            guard fsync(descriptor) == 0 || errno == EINVAL, rename(partial, target) == 0 else {
                throw CannotWrite(path: file, code: errno)
            }
        } catch {
            unlink(partial)
            throw error
        }
        if service.json { return Console.print(try WireJSON.encode(Summary(file: file, bytes: size))) }
        Console.print("wrote \(file.escapingControls) (\(counted(size, "byte")))")
    }

    /// The detector never sends its key, so the right to make backups is no right to impersonate it.
    private func include(_ key: CurveSecretKey, in path: String) throws {
        try Backup.changeAccess(in: path) { json in
            var archive = try WireJSON.decode(AccessArchive.self, from: json)
            try archive.include(key)
            return try WireJSON.encode(archive)
        }
    }

    /// - Returns: The size of the backup, in bytes.
    private func fetch(into descriptor: Int32) throws -> Int {
        var client = try service.makeClient()
        var id: Timestamp?
        var offset = 0
        while true {
            let answer: BackupAnswer = try client.request(
                ControlFrame(.backup(copy: id, from: offset)), within: service.timeout ?? .seconds(id == nil ? 3 : 30))
            id = answer.from
            guard let size = answer.size else {
                usleep(50_000)
                continue
            }
            guard let part = Data(base64Encoded: answer.data), !part.isEmpty else {
                throw ControlError(
                    .malformed, "invalid reply from \(try service.endpoint): a part of the backup is missing")
            }
            if let code = writeAll(Array(part), to: descriptor) { throw CannotWrite(path: file, code: code) }
            offset += part.count
            if offset >= size { return size }
        }
    }
}
