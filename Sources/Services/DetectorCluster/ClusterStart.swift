import PhiAccrual
import PhiConfiguration
import PhiRequests

extension ClusterIdentity {
    init(of cluster: String, _ configuration: ServiceConfiguration, _ memory: ClusterMemory, seed: UInt64) {
        let own = configuration.cluster
        let levels = configuration.levels.map(\.name)
        self.init(
            cluster: cluster, id: own.id ?? memory.id, levels: levels, replicas: own.replicas,
            presence: own.presenceLevel(among: levels), seed: seed)
        formerID = memory.alerts?.id
    }
}

extension ClusterPart {
    /// - Parameter address: That of the detector's `listen`; empty without one.
    init(
        _ configuration: ServiceConfiguration, _ status: ClusterStatus, _ memory: ClusterMemory, address: String,
        seed: UInt64, machineOffset: Int64, at now: Instant
    ) {
        var status = status
        status.id = configuration.cluster.id ?? memory.id
        let member = ClusterMember(
            name: status.detector, cluster: status.name, levels: configuration.levels.map(\.name),
            retention: configuration.retention, joinWithin: configuration.joinWithin, tokens: memory.tokens)
        self.init(
            member, status, memory, address: address, incidentLevel: configuration.incidents.level, seed: seed,
            machineOffset: machineOffset, at: now)
    }
}
