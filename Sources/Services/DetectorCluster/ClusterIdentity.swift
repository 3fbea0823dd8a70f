import PhiAccrual
import PhiEvents

/// Which cluster a detector belongs to, and what it requires of it.
///
/// Two clusters may have the same name. So each has a random id, and a detector keeps that of the first one that it joins.
struct ClusterIdentity: Sendable {
    let cluster: String
    private var settings: ClusterDefinition
    /// Whether the detector takes the number of replicas that the cluster has.
    private let acceptsAnyReplicas: Bool
    /// Nil until it has joined, unless it is configured or stored.
    private(set) var id: String?
    /// The id of the cluster from which the detector has a backup. It founds a cluster under this id, but joins any.
    var formerID: String?
    private var random: SplitMix64

    init(cluster: String, id: String?, levels: [String], replicas: Int?, presence: String?, seed: UInt64) {
        random = SplitMix64(seed: seed)
        (self.cluster, self.id) = (cluster, id)
        acceptsAnyReplicas = replicas == nil
        // With two, one detector could block a true verdict.
        settings = ClusterDefinition(
            id: "", epoch: 0, levels: levels, replicas: replicas ?? 3, presence: presence, presenceLease: 0)
    }

    /// For a cluster that does not exist, or no longer.
    mutating func newDefinition(at time: Timestamp) -> ClusterDefinition {
        var definition = settings
        definition.id = id ?? formerID ?? String(UInt64.random(in: 1 << 60 ... .max, using: &random), radix: 16)
        definition.epoch = UInt64(clamping: time.unixNanoseconds / 1_000_000)
        definition.presenceLease = .random(in: 1..<1 << 53, using: &random)
        return definition
    }

    /// - Parameter found: Nil if the key has something else.
    mutating func admit(to found: ClusterDefinition?) throws(ClusterRefusal) -> ClusterDefinition {
        guard let found else {
            throw refusal("its key 'cluster' in etcd was not written by this version of Phi: use another name")
        }
        if let id, id != found.id {
            throw refusal(
                "the cluster of this name in etcd has the id \(found.id), and this detector belongs to \(id): "
                    + "use another name, or move the detector with --cluster-id \(found.id)")
        }
        if acceptsAnyReplicas { settings.replicas = found.replicas }
        if let difference = found.difference(from: settings) { throw refusal(difference) }
        id = found.id
        return found
    }

    private func refusal(_ reason: String) -> ClusterRefusal { ClusterRefusal(cluster: cluster, reason: reason) }
}

/// A detector cannot be a member of a cluster.
struct ClusterRefusal: Error, CustomStringConvertible {
    let cluster: String
    let reason: String
    var description: String { "cannot join the cluster \(cluster): \(reason)".escapingControls }
}
