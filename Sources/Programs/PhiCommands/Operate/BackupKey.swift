import PhiAccrual
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiRoles
import PhiStateStore
import PhiZeroMQ

/// The detector's secret key on its way into a backup.
///
/// The detector never sends its key, so the right to make backups is no right to impersonate it. The command reads the file itself.
struct BackupKey {
    /// Nil if the backup gets no key.
    private(set) var secret: CurveSecretKey?
    private let isWanted: Bool
    /// Why the backup lacks the key of a detector that has one.
    private var obstacle: String?

    /// - Parameter option: The value of `--include-key`.
    init(option: String?) throws {
        isWanted = option?.asSwitch != false
        if isWanted, let option { secret = try CurveSecretKey(contentsOfFile: option.expandingHome) }
    }

    /// Reads the file that the detector names, unless the user has named one.
    /// - Throws: If the user's file has another key.
    mutating func find(namedIn answer: BackupAnswer) throws {
        guard isWanted, let fingerprint = answer.key, let path = answer.keyFile else { return }
        if let secret {
            guard secret.publicKey.fingerprint != fingerprint else { return }
            throw InvalidSecurity("this is not the key with which the detector listens: that is in \(path)")
        }
        do {
            // The detector may run on another machine, where the path means something else.
            guard FileStatus(of: path)?.isRegular != false else { throw InvalidSecurity("\(path) is no file") }
            let found = try CurveSecretKey(contentsOfFile: path)
            guard found.publicKey.fingerprint == fingerprint else { throw InvalidSecurity("\(path) has another key") }
            secret = found
        } catch { obstacle = "\(error)" }
    }

    func add(toBackup path: String) throws {
        guard let secret else { return }
        try Backup.changeAccess(in: path) { json in
            var archive = try WireJSON.decode(AccessArchive.self, from: json)
            try archive.include(secret)
            return try WireJSON.encode(archive)
        }
    }

    /// What the user must know of the finished backup; nil if no key is concerned.
    var sentence: String? {
        if secret != nil { return "The backup has the detector's secret key, so keep it secret." }
        return obstacle.map {
            "The backup lacks the detector's secret key (\($0.escapingControls)), and no machine gets in without that key. "
                + "Run the command with sudo on the detector's machine, or name the key with --include-key."
        }
    }
}
