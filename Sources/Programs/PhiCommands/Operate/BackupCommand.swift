import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiPlatform
import PhiPlatformFoundation
import PhiRequests

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Copy the state of a running detector to a file.",
        discussion: """
            The file has the detector's state: what it has learned, its history, role files, tuned policies, pauses, \
            incidents, and what its receivers were told. The detector goes on working meanwhile, and needs room for one more \
            copy of its state on its disk. An earlier file is replaced only when the new one is complete.

            The backup also has the detector's secret key, if this command can read it. Keep the file secret.

            With keys, the command needs the permission 'backup'. 'phi restore' is the way back.

            Example: phi backup /srv/backups/phi.backup
            """)

    @Argument(help: "The file to write; '-' is standard output.")
    var file: String
    @Option(
        help: ArgumentHelp(
            "The file with the detector's secret key, or 'none' (default: the file that the detector names).",
            valueName: "file"))
    var includeKey: String?
    @OptionGroup var service: RequestOptions

    private struct Summary: Encodable {
        let file: String
        let bytes: Int
        let hasKey: Bool

        private enum CodingKeys: String, CodingKey {
            case file, bytes
            case hasKey = "has_key"
        }
    }

    func run() throws {
        if file == "-", Console.isTerminal {
            throw ValidationError("a backup is not text: name a file, or redirect the output")
        }
        // Renaming would replace a device or a pipe.
        guard file == "-" || !file.isEmpty && FileStatus(of: file)?.isRegular ?? true else {
            throw ValidationError("\"\(file.escapingControls)\" is not a regular file: name the file to write")
        }
        var key = try BackupKey(option: includeKey)
        if file == "-" { return try writeToOutput(&key) }
        let size = try writeFile(&key)
        if service.json {
            Console.print(try WireJSON.encode(Summary(file: file, bytes: size, hasKey: key.secret != nil)))
            if key.secret == nil, let sentence = key.sentence { Console.note(sentence) }
        } else {
            Console.print("wrote \(file.escapingControls) (\(counted(size, "byte")))")
            if let sentence = key.sentence { Console.print(sentence) }
        }
    }

    /// - Returns: The size of the backup, in bytes.
    private func writeFile(_ key: inout BackupKey) throws -> Int {
        let target = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        // The name is always the same, so that interrupted runs leave at most one such file.
        let partial = target + ".partial"
        let descriptor = open(partial, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw CannotWrite(path: file, code: errno) }
        defer { close(descriptor) }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw ValidationError("another 'phi backup' is writing \(file.escapingControls)")
        }
        do {
            guard ftruncate(descriptor, 0) == 0 else { throw CannotWrite(path: file, code: errno) }
            fchmod(descriptor, 0o600)
            var client = try service.makeClient()
            try fetch(try begin(with: &client, &key), with: &client, into: descriptor)
            try key.add(toBackup: partial)
            guard flushToDisk(descriptor), rename(partial, target) == 0 else {
                throw CannotWrite(path: file, code: errno)
            }
        } catch {
            unlink(partial)
            throw error
        }
        return FileStatus(of: target)?.size ?? 0
    }

    private func writeToOutput(_ key: inout BackupKey) throws {
        // The shell has made the file for all to read.
        if FileStatus(of: "/dev/stdout")?.isRegular == true { fchmod(STDOUT_FILENO, 0o600) }
        var client = try service.makeClient()
        let copy = try begin(with: &client, &key)
        if key.secret == nil {
            try fetch(copy, with: &client, into: STDOUT_FILENO)
        } else {
            // SQLite adds the key, and needs a file for that.
            var template = Array("\(FileManager.default.temporaryDirectory.path)/phi-backup-XXXXXX".utf8CString)
            let descriptor = mkstemp(&template)
            let path = String(decoding: template.dropLast().map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
            guard descriptor >= 0 else { throw CannotWrite(path: path, code: errno) }
            defer { close(descriptor) }
            let whole: ReadableFile?
            do {
                defer { unlink(path) }
                try fetch(copy, with: &client, into: descriptor)
                try key.add(toBackup: path)
                whole = ReadableFile(path: path)
            }
            try print(whole)
        }
        if let sentence = key.sentence { Console.note(sentence) }
    }

    private func print(_ backup: ReadableFile?) throws {
        guard let backup else { throw CannotWrite(path: file, code: EIO) }
        let partSize = 1 << 20
        for offset in stride(from: 0, to: backup.size, by: partSize) {
            guard let part = backup.bytes(at: offset, upTo: partSize), writeAll(part, to: STDOUT_FILENO) == nil else {
                throw CannotWrite(path: file, code: errno)
            }
        }
    }

    /// - Returns: What identifies the copy that the detector now makes.
    private func begin(with client: inout ControlClient, _ key: inout BackupKey) throws -> Timestamp {
        let answer: BackupAnswer = try client.request(
            ControlFrame(.backup(copy: nil, from: 0)), within: service.timeout ?? .seconds(3))
        try key.find(namedIn: answer)
        return answer.from
    }

    private func fetch(_ copy: Timestamp, with client: inout ControlClient, into descriptor: Int32) throws {
        var offset = 0
        while true {
            let answer: BackupAnswer = try client.request(
                ControlFrame(.backup(copy: copy, from: offset)), within: service.timeout ?? .seconds(30))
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
            if offset >= size { return }
        }
    }
}
