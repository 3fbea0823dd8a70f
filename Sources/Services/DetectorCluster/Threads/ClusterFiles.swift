import Logging
import PhiAccrual
import PhiDurableFiles
import PhiEventLoop
import PhiEvents
import PhiPlatform

/// Keeps a `ClusterMemory` in the state folder.
struct ClusterFiles {
    private enum File: String {
        case id = "cluster-id"
        case progress = "cluster-records"
        case tokens = "cluster-tokens"
        case alerts = "cluster-alerts"
        case pings = "cluster-pings"
        case position = "cluster/position"

        var contents: String {
            switch self {
            case .id: "the id of the cluster"
            case .progress: "which records of the cluster this detector has"
            case .tokens: "the fencing tokens"
            case .alerts: "the open alerts of the cluster"
            case .pings: "the pings that wait for etcd"
            case .position: "how much of the cluster's history this detector has"
            }
        }
    }

    private(set) var stored = ClusterMemory()
    private let folder: String?
    private let clock: LoopClock
    private let logger: Logger
    /// The files whose last write failed.
    private var failing: Set<File> = []
    private var nextWrites: [File: Instant] = [:]
    /// A position is stored one round late, when the history surely has all events up to it.
    private var reached: (position: FeedPosition?, at: Instant)?

    /// - Parameter folder: Nil if nothing is stored.
    init(in folder: String?, clock: LoopClock = .system, logger: Logger) {
        self.folder = folder
        self.clock = clock
        self.logger = logger
        func words(_ bytes: [UInt8]) -> [Substring] {
            String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        }
        stored.id = read(.id) {
            String(decoding: $0, as: UTF8.self).split(whereSeparator: \.isNewline).first.map(String.init)
        }
        stored.progress = read(.progress) { try WireJSON.decode(RecordExchange.Progress.self, from: $0) }
        stored.tokens = read(.tokens) { try WireJSON.decode(SeenTokens.self, from: $0) } ?? SeenTokens()
        stored.alerts = read(.alerts) { try WireJSON.decode(ClusterMemory.Alerts.self, from: $0) }
        stored.keptPings = Dictionary(grouping: read(.pings, OrderedPing.all) ?? [], by: \.ping.node.identity)
        stored.position = read(.position) { bytes in
            let numbers = words(bytes).compactMap { UInt64($0) }
            return numbers.count == 2
                ? FeedPosition(epoch: numbers[0], revision: Int64(numbers[1] / ClusterEvent.perRevision)) : nil
        }
    }

    private func open(_ file: File) -> DurableFile? {
        folder.map {
            DurableFile(path: "\($0)/\(file.rawValue)", layout: file == .alerts || file == .pings ? .twoCopies : .text)
        }
    }

    private func read<Value>(_ file: File, _ parse: ([UInt8]) throws -> Value?) -> Value? {
        do { return try open(file)?.read().flatMap(parse) } catch {
            logger.warning(
                "cannot read \(file.contents) of an earlier run", metadata: ["file": "\(open(file)?.path ?? "")"])
            return nil
        }
    }

    /// Whether a later call of `store` is going to write some of these pings.
    func awaits(pingsOf memory: ClusterMemory) -> Bool {
        folder != nil && !failing.contains(.pings) && stored.keptPings != memory.keptPings
    }

    /// Writes what has changed. Each file takes only a share of the thread's time, unless the detector stops.
    mutating func store(_ memory: ClusterMemory, isLast: Bool = false) {
        if isLast { nextWrites = [:] }
        func json(_ value: some Encodable) -> [UInt8] { (try? WireJSON.encode(value)) ?? [] }
        store(\.keptPings, memory.keptPings, in: .pings) { OrderedPing.json(of: $0.values.joined()) }
        store(\.id, memory.id, in: .id) { Array("\($0 ?? "")\n".utf8) }
        store(\.progress, memory.progress, in: .progress, as: json)
        store(\.tokens, memory.tokens, in: .tokens, as: json)
        store(\.alerts, memory.alerts, in: .alerts, as: json)

        let now = clock.now
        guard reached.map({ now - $0.at >= .seconds(3) }) ?? true,
            let position = exchange(&reached, with: (memory.position, now))?.position, isHistoryComplete
        else { return }
        store(\.position, position, in: .position) { _ in
            Array("\(position.epoch) \(ClusterEvent.lastSequence(of: position.revision))\n".utf8)
        }
    }

    /// The state store of the history removes this file while it cannot write. The next run must then read those events from etcd again.
    private var isHistoryComplete: Bool { folder.flatMap { FileStatus(of: "\($0)/cluster/complete") } != nil }

    private mutating func store<Value: Equatable>(
        _ path: WritableKeyPath<ClusterMemory, Value>, _ value: Value, in file: File, as bytes: (Value) -> [UInt8]
    ) {
        let start = clock.now
        guard start >= nextWrites[file] ?? start, stored[keyPath: path] != value, let target = open(file) else {
            return
        }
        do {
            try target.write(bytes(value))
            stored[keyPath: path] = value
            failing.remove(file)
            nextWrites[file] = start + (clock.now - start) * (file == .pings ? 2 : 20)
        } catch {
            nextWrites[file] = start + .seconds(5)
            guard failing.insert(file).inserted else { return }
            logger.warning("cannot store \(file.contents)", metadata: ["file": "\(target.path)", "reason": "\(error)"])
        }
    }
}
