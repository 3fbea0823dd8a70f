import HeartbeatProtocol
import Logging
import PhiAccrual
import Platform
import PlatformFoundation

/// What a detector keeps of its cluster in its state folder, because it must outlast etcd's data.
struct ClusterFiles {
    private let folder: String?
    private let logger: Logger
    private(set) var id: String?
    /// The files whose last write failed.
    private var failing: Set<String> = []
    private var nextWrite = Instant(nanoseconds: .min)

    /// Far more than the leaders of all groups take.
    private static let maxSize = 64 << 20

    /// - Parameter folder: Nil if nothing is stored.
    init(in folder: String?, logger: Logger) {
        (self.folder, self.logger) = (folder, logger)
        let text = folder.flatMap { readText(of: "\($0)/cluster-id", size: 256) }
        id = text?.split(whereSeparator: \.isNewline).first.map(String.init)
    }

    func readTokens() -> SeenTokens {
        var status = stat()
        guard let path = folder.map({ "\($0)/cluster-tokens" }), stat(path, &status) == 0 else { return SeenTokens() }
        let text = readText(of: path, size: min(Int(status.st_size), Self.maxSize)) ?? ""
        if let tokens = try? WireJSON.decode(SeenTokens.self, from: Array(text.utf8)) { return tokens }
        logger.warning(
            "cannot read the fencing tokens of an earlier run; after a restore of etcd, only other detectors know them",
            metadata: ["file": "\(path)"])
        return SeenTokens()
    }

    mutating func store(id: String) {
        guard id != self.id else { return }
        self.id = id
        _ = write(Array("\(id)\n".utf8), to: "cluster-id", what: "the id of the cluster")
    }

    /// Takes at most a twentieth of the thread's time, unless it is urgent.
    /// - Returns: False if it has to be called again.
    mutating func store(_ tokens: SeenTokens, isUrgent: Bool, now: () -> Instant) -> Bool {
        guard folder != nil, tokens.highest > 0 else { return true }
        let start = now()
        guard isUrgent || start >= nextWrite else { return false }
        let isStored = write((try? WireJSON.encode(tokens)) ?? [], to: "cluster-tokens", what: "the fencing tokens")
        nextWrite = now() + (isStored ? (now() - start) * 20 : .seconds(5))
        return isStored
    }

    private mutating func write(_ bytes: [UInt8], to name: String, what: String) -> Bool {
        guard let path = folder.map({ "\($0)/\(name)" }) else { return true }
        do { try Data(bytes).write(to: URL(filePath: path), options: .atomic) } catch {
            if failing.insert(name).inserted {
                logger.warning("cannot store \(what)", metadata: ["file": "\(path)", "reason": "\(error)"])
            }
            return false
        }
        failing.remove(name)
        return true
    }
}
