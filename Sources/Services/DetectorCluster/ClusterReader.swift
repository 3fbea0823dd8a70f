import PhiAccrual
import PhiConfiguration
import PhiEventLoop

/// What readers of a cluster share: they find a member of etcd that works, and notice when it no longer does, or when all detectors are gone.
final class ClusterReader {
    let etcd: EtcdClient
    let keys: ClusterKeys
    /// How many are registered. Nil until the present watch has counted them.
    private(set) var detectors: Int?
    /// The revision that etcd had at the last check of the present watch.
    private(set) var lastRevision: Int64 = 0
    private var hasDetectors = true
    private let cluster: String

    /// A silent watch looks like a calm cluster, so requests check the member and the detectors this often.
    private static let checkInterval = Duration.seconds(1)
    /// After this silence, it asks whether the watch has missed a key. etcd reads the whole range for that.
    private static let proofInterval = Duration.seconds(10)

    init(cluster: String, etcd: EtcdAccess, stop: WakeUp) {
        (self.etcd, keys, self.cluster) = (EtcdClient(etcd, stop: stop), ClusterKeys(cluster: cluster), cluster)
    }

    /// Runs `session` with the cluster's definition and the present revision, again and again until the reader is stopped.
    /// - Parameter onProblem: Called after each attempt that fails, unless another member may still work.
    func repeatSessions(_ session: (ClusterDefinition, Int64) throws -> Void, onProblem: (String) -> Void) throws {
        while !etcd.isStopped {
            do {
                try etcd.connect()
                let (version, revision) = try etcd.read(keys.definition)
                if let definition = Stored<ClusterDefinition>(version).value {
                    try session(definition, revision)
                } else {
                    onProblem(
                        "etcd has no cluster \(cluster): check the name, or start 'phi detect --cluster \(cluster)'")
                    etcd.pause(.milliseconds(300))
                }
            } catch let error as EtcdError {
                guard etcd.failOver(), !etcd.isStopped else { continue }
                onProblem("\(error)")
                etcd.backOff()
            }
        }
    }

    /// Passes on changes until the reader is stopped or the cluster is no longer the same.
    /// - Parameter receive: Also called without changes, once a second while etcd answers. It gets a sentence when the last detector
    ///   has gone, and when one is back.
    func watch(
        _ range: KeyRange, after revision: Int64, in definition: ClusterDefinition,
        receive: ([KeyVersion], _ news: String?) throws -> Void
    ) throws {
        etcd.watch(range, after: revision)
        detectors = nil
        lastRevision = 0
        var proof = WatchProof(after: revision)
        var examined = (revision: revision, at: MonotonicClock.now)
        var nextCheck = MonotonicClock.now + Self.checkInterval
        while !etcd.isStopped {
            etcd.wait(for: nextCheck - MonotonicClock.now)
            let changes = try etcd.dequeueChanges()
            if let last = changes.last {
                proof.noteChanges(upTo: last.revision, at: MonotonicClock.now)
                examined = (last.revision, MonotonicClock.now)
            } else if proof.isStalled(at: MonotonicClock.now) {
                throw etcd.error(.unreachable("its watch is silent"))
            } else if lastRevision > examined.revision, MonotonicClock.now - examined.at >= Self.proofInterval {
                proof.expect(
                    try etcd.revision(ofAnyKeyIn: range, after: examined.revision) ?? 0, at: MonotonicClock.now)
                examined = (lastRevision, MonotonicClock.now)
            }
            var news: String?
            if MonotonicClock.now >= nextCheck {
                let (version, present) = try etcd.read(keys.definition)
                guard Stored(version).value == definition else { return }
                lastRevision = present
                news = try countDetectors()
                etcd.noteSuccess()
                nextCheck = MonotonicClock.now + Self.checkInterval
            }
            try receive(changes, news)
        }
    }

    private func countDetectors() throws(EtcdError) -> String? {
        let count = try etcd.count(keys.detectors)
        defer { (detectors, hasDetectors) = (count, count > 0) }
        guard hasDetectors != (count > 0) else { return nil }
        guard count == 0 else { return "the cluster \(cluster) has a detector again" }
        return "the cluster \(cluster) has no detector, so no node is watched: "
            + "check that 'phi detect --cluster \(cluster)' runs and reaches etcd"
    }
}
