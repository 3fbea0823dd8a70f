import EventLoop
import PhiAccrual
import PhiConfiguration

/// What readers of a cluster share: they find a member of etcd that works, and notice when it no longer does.
struct ClusterReader {
    let etcd: EtcdClient
    let keys: ClusterKeys
    private let cluster: String

    /// A silent watch looks like a calm cluster, so a request checks the member this often.
    private static let checkInterval = Duration.seconds(1)

    init(cluster: String, etcd: EtcdAccess, stop: WakeUp) {
        (self.etcd, keys, self.cluster) = (EtcdClient(etcd, stop: stop), ClusterKeys(cluster: cluster), cluster)
    }

    /// Runs `session` with the cluster's definition and the present revision, again and again until the reader is stopped.
    /// - Parameter onFailure: Called after each attempt that fails, with the reason unless another member may still work.
    func repeatSessions(_ session: (ClusterDefinition, Int64) throws -> Void, onFailure: (String?) -> Void) throws {
        while !etcd.isStopped {
            do {
                try etcd.logIn()
                let (version, revision) = try etcd.read(keys.definition)
                if let definition = Stored<ClusterDefinition>(version).value {
                    try session(definition, revision)
                } else {
                    onFailure(
                        "etcd has no cluster \(cluster): check the name, or start 'phi detect --cluster \(cluster)'")
                    etcd.pause(.milliseconds(300))
                }
            } catch let error as EtcdError {
                onFailure(etcd.failOver() && !etcd.isStopped ? "\(error)" : nil)
            }
        }
    }

    /// Passes on changes until the reader is stopped or the cluster is no longer the same.
    /// - Parameter receive: Also called without changes, about once a second while etcd answers.
    func watch(
        _ range: KeyRange, after revision: Int64, in definition: ClusterDefinition, receive: ([KeyVersion]) -> Void
    ) throws {
        etcd.watch(range, after: revision)
        var nextCheck = MonotonicClock.now + Self.checkInterval
        while !etcd.isStopped {
            etcd.wait(for: Self.checkInterval)
            let changes = try etcd.dequeueChanges()
            if MonotonicClock.now >= nextCheck {
                guard Stored(try etcd.read(keys.definition).version).value == definition else {
                    return
                }
                etcd.noteSuccess()
                nextCheck = MonotonicClock.now + Self.checkInterval
            }
            receive(changes)
        }
    }
}
