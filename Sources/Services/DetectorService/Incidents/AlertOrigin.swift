import PhiConfiguration
import PhiNotifications
import PhiRequests

/// Says which installation a detector's alerts come from.
struct AlertOrigin: Sendable {
    /// The scope of alerts unless the configuration names one, or the detector is in a cluster.
    let ownScope: String
    var agent: String?
    /// Where the detector serves the live page.
    var httpAddress: String?

    /// Shards often share one configuration file, so a name from the file gets the shard too.
    func present(under configuration: ServiceConfiguration, in cluster: ClusterStatus?) -> Origin {
        let shard = configuration.shard
        let ofCluster = cluster.map { AlertScope.ofCluster($0.name, id: $0.id ?? "") }
        let name = configuration.incidents.scope ?? ofCluster ?? ownScope
        let scope = shard == .whole ? name : "\(name)-shard-\(shard.number)-of-\(shard.count)"
        var origin = configuration.externalURL.origin(scope: scope, servingAt: httpAddress)
        origin.agent = agent
        origin.detector = cluster?.detector
        return origin
    }
}
