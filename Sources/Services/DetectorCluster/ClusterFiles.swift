import DurableFiles
import HeartbeatProtocol
import Logging
import PhiAccrual

/// What a detector keeps of its cluster in its state folder, because it must outlast etcd's data.
struct ClusterFiles {
    private let folder: String?
    private let logger: Logger
    private(set) var id: String?
    private(set) var progress: RecordExchange.Progress?
    /// The files whose last write failed.
    private var failing: Set<String> = []
    private var nextWrite = Instant(nanoseconds: .min)

    /// - Parameter folder: Nil if nothing is stored.
    init(in folder: String?, logger: Logger) {
        (self.folder, self.logger) = (folder, logger)
        let text = (try? file("cluster-id")?.read()).map { String(decoding: $0, as: UTF8.self) }
        id = text?.split(whereSeparator: \.isNewline).first.map(String.init)
        progress = (try? file("cluster-records")?.read()).flatMap {
            try? WireJSON.decode(RecordExchange.Progress.self, from: $0)
        }
    }

    private func file(_ name: String) -> DurableFile? {
        folder.map { DurableFile(path: "\($0)/\(name)", layout: .text) }
    }

    func readTokens() -> SeenTokens {
        guard let file = file("cluster-tokens") else { return SeenTokens() }
        if let tokens = try? file.read().map({ try WireJSON.decode(SeenTokens.self, from: $0) }) ?? SeenTokens() {
            return tokens
        }
        logger.warning(
            "cannot read the fencing tokens of an earlier run; after a restore of etcd, only other detectors know them",
            metadata: ["file": "\(file.path)"])
        return SeenTokens()
    }

    mutating func store(id: String) {
        guard id != self.id else { return }
        self.id = id
        _ = write(Array("\(id)\n".utf8), to: "cluster-id", what: "the id of the cluster")
    }

    mutating func store(_ progress: RecordExchange.Progress) {
        guard progress != self.progress else { return }
        self.progress = progress
        _ = write(
            (try? WireJSON.encode(progress)) ?? [], to: "cluster-records",
            what: "which records of the cluster this detector has")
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
        guard let file = file(name) else { return true }
        do { try file.write(bytes) } catch {
            if failing.insert(name).inserted {
                logger.warning("cannot store \(what)", metadata: ["file": "\(file.path)", "reason": "\(error)"])
            }
            return false
        }
        failing.remove(name)
        return true
    }
}
