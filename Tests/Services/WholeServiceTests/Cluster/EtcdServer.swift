import PhiAccrual

@testable import PhiDetectorCluster

/// etcd in virtual time: with leases that end, outages, snapshots, and a disk that may be slow.
final class EtcdServer {
    /// Those of the cluster of all simulated detectors.
    static let keys = ClusterKeys(cluster: "c")
    static let leaders = keys.prefix + "leader/"

    var data = SimulatedEtcd()
    let clock: SimulatedClock
    private(set) var isUp = true
    /// Connections do not outlast it.
    private(set) var run = 0
    /// etcd grants no shorter lease than its election timeout allows.
    let minLease: Duration
    /// The time for each node of a transaction.
    var timePerPart = Duration.zero
    /// The changes that were not checked yet, with the highest token that their detector had seen for that key.
    var written: [(version: KeyVersion, seen: Int64)] = []
    private var leaseTimes: [Int64: Duration] = [:]
    private var leaseEnds: [Int64: Instant] = [:]
    private var lastLease: Int64 = 1 << 60

    /// For the delays of all parts.
    var random: SplitMix64

    init(minLease: Duration, seed: UInt64 = 1, clock: SimulatedClock = SimulatedClock(at: Instant(nanoseconds: 0))) {
        self.clock = clock
        self.minLease = minLease
        random = SplitMix64(seed: seed)
    }

    var now: Instant { clock.now }

    func stop() { (isUp, run) = (false, run + 1) }

    /// All leases begin anew, also those of a snapshot.
    func start() {
        isUp = true
        for lease in data.leases { _ = keepAlive(lease) }
    }

    func endLeases() {
        for lease in data.leases.sorted() where isUp && leaseEnds[lease] ?? now <= now { data.end(lease: lease) }
    }

    func grant(_ id: Int64, for time: Duration) -> (id: Int64, time: Duration) {
        lastLease += 1
        let granted = (id: id == 0 ? lastLease : id, time: max(time, minLease))
        data.leases.insert(granted.id)
        leaseTimes[granted.id] = granted.time
        _ = keepAlive(granted.id)
        return granted
    }

    func keepAlive(_ lease: Int64) -> Bool {
        guard data.leases.contains(lease), let time = leaseTimes[lease] else { return false }
        leaseEnds[lease] = now + time
        return true
    }
}

/// The connection of one detector or candidate to the server.
final class EtcdConnection: ClusterStore {
    var isCut = false
    /// Whether its watches bring nothing, while requests work.
    var isSilent = false
    /// Whether its transactions take effect, and then seem to have failed.
    var losesAnswers = false
    /// The changes on their way through the watch.
    var changes = DelayQueue<KeyVersion>(seed: 1)
    private var failures = 0
    /// The highest fencing token of each group that it has passed on.
    var tokens: [String: Int64] = [:]
    private let server: EtcdServer
    /// Until when a slow request blocks the detector's thread.
    private var busyUntil = Instant(nanoseconds: 0)
    private var watch: (range: KeyRange, after: Int64, run: Int)?

    private static let timeout = Duration.seconds(2)

    init(to server: EtcdServer) { self.server = server }

    var now: Instant { max(server.now, busyUntil) }
    func error(_ reason: EtcdError.Reason) -> EtcdError { EtcdError(endpoint: "etcd", reason: reason) }

    func connect() throws(EtcdError) {
        guard server.isUp, !isCut, watch?.run ?? server.run == server.run else {
            watch = nil
            throw error(.unreachable("no connection"))
        }
    }

    private func pass(_ versions: [KeyVersion]) -> [KeyVersion] {
        for version in versions where version.key.hasPrefix(EtcdServer.leaders) {
            tokens[version.key] = max(tokens[version.key] ?? 0, Stored<LeaderRecord>(version).token ?? 0)
        }
        return versions
    }

    func read(_ key: String, at revision: Int64) throws(EtcdError) -> (version: KeyVersion?, revision: Int64) {
        try connect()
        guard revision <= server.data.revision else { throw error(.other("required revision is a future revision")) }
        let version =
            revision == 0
            ? server.data.keys[key] : server.data.history.last { $0.revision <= revision && $0.key == key }
        return (version?.value == nil ? nil : version, server.data.revision)
    }

    func read(_ range: KeyRange, inPages receive: ([KeyVersion]) throws -> Void) throws -> Int64 {
        try connect()
        try receive(pass(server.data.keys.values.filter { range.contains($0.key) }.sorted { $0.key < $1.key }))
        return server.data.revision
    }

    func commit(_ transaction: Transaction) throws(EtcdError) -> Int64? {
        try connect()
        let time = server.timePerPart * transaction.operations.count
        busyUntil = now + min(time, Self.timeout)
        guard time < Self.timeout else { throw error(.unreachable("timeout")) }
        guard let changes = server.data.commit(transaction) else { throw error(.other("requested lease not found")) }
        server.written += changes.map { ($0, tokens[$0.key] ?? 0) }
        if losesAnswers, !changes.isEmpty { throw error(.unreachable("timeout")) }
        return changes.contains { !$0.key.hasSuffix("/last-writer") } ? server.data.revision : nil
    }

    func grantLease(_ id: Int64, seconds: Int) throws(EtcdError) -> (id: Int64, time: Duration) {
        try connect()
        return server.grant(id, for: .seconds(seconds))
    }

    func keepAlive(_ lease: Int64) throws(EtcdError) -> Bool {
        try connect()
        return server.keepAlive(lease)
    }

    func watch(_ range: KeyRange, after revision: Int64) {
        stopWatching()
        watch = (range, revision, server.run)
    }

    /// When its watch has something for it.
    var nextChange: Instant { !isSilent && watch?.after ?? .max < server.data.revision ? now : changes.nextDue }

    func dequeueChanges() throws(EtcdError) -> [KeyVersion] {
        try connect()
        guard let (range, after, _) = watch, !isSilent else { return [] }
        watch?.after = server.data.revision
        if after < server.data.revision { changes.put(history(of: range, after: after), at: now) }
        return pass(changes.drain(at: now))
    }

    private func history(of range: KeyRange, after revision: Int64) -> [KeyVersion] {
        server.data.history.reversed().prefix { $0.revision > revision }.reversed().filter { range.contains($0.key) }
    }

    func replay(
        _ range: KeyRange, after revision: Int64, upTo end: Int64, inPages receive: ([KeyVersion]) throws -> Void
    ) throws {
        guard !isSilent else { throw error(.unreachable("its watch is silent")) }
        try receive(history(of: range, after: revision).filter { $0.revision <= end })
    }

    func stopWatching() {
        watch = nil
        _ = changes.drain(at: Instant(nanoseconds: .max))
    }

    func revoke(_ lease: Int64) throws(EtcdError) {
        try connect()
        server.data.end(lease: lease)
    }

    func failOver() -> Bool {
        failures += 1
        return failures >= 2
    }

    func health() -> EtcdHealth? { nil }
    func backOff() { busyUntil = now + .milliseconds(700) }
    func noteSuccess() { failures = 0 }
}

extension KeyRange {
    fileprivate func contains(_ key: String) -> Bool { key >= start && key < end }
}
