import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiReceivingService

extension Detection {
    /// What a detector knows at its start besides its configuration and its state.
    struct Start {
        var seed: UInt64
        /// The agent of this process, and the members of its last run.
        var agent: (node: NodeIdentity, members: [NodeIdentity])?
        /// Gives the nodes of its cluster; nil without one.
        var shownFleet: (@Sendable () -> ShownFleet)?
        /// The nodes that cannot connect until the machine has its address.
        var nodesAwaitingNetwork: [NodeIdentity] = []
    }

    /// Continues an earlier run, if the state has one.
    /// - Throws: If the detector does not support the configuration.
    init(
        _ configuration: ServiceConfiguration, _ recovered: RecoveredState, _ start: Start, _ surroundings: Surroundings
    ) throws {
        let clocks = surroundings.clocks
        var detector = try Self.detector(configuration, recovered, seed: start.seed, surroundings)
        let (restored, away) = recovered.restore(
            into: &detector, of: configuration, members: start.agent?.members ?? [], logger: surroundings.logger)
        let now = clocks.now
        var mail = Mail(feed: (recovered.notices + [.started(away: away)]).map { .notice($0, at: now) })
        if let agent = start.agent?.node { mail.alerting.append(.tracker(.learningNodes([agent.group: 1]))) }
        let labels = recovered.labels
        let pauses = recovered.pausePlan(windows: configuration.maintenance, labels: labels) {
            configuration.shard.contains($0) || restored.resharding.kept.contains($0)
        }
        var fleet = WatchedFleet(
            detector, labels: labels, pauses: pauses, wallOffset: detector.configuration.wallOffset, at: now)
        fleet.pausedNodes.restore(recovered.awayLevels(among: configuration.levels), in: detector)
        fleet.sharing = start.shownFleet.map(FleetSharing.init)
        if !restored.events.isEmpty {
            var batch = fleet.labelled(restored.events, at: now)
            batch.failures.merge(recovered.failures) { ofJob, _ in ofJob }
            mail.feed.append(.events(batch))
        }
        for node in restored.refused {
            fleet.unwatched.note(NodeKey(of: node), named: node, refusedBy: .nodes, at: now)
        }
        fleet.minTrusted = configuration.incidents.minTrusted
        let shard = configuration.ownShard
        fleet.updateExpectations(configured: configuration.expected, shards: shard.map { Set($0.firstBytes) }, at: now)
        for node in start.nodesAwaitingNetwork where fleet.detector.trusts(NodeKey(of: node)) {
            fleet.apply(.absence(NodeKey(of: node), for: OwnAddresses.grace, at: now))
        }
        let intake = HeartbeatIntake(
            newNodes: configuration.limits.newNodes, agent: start.agent?.node,
            movedNodes: MovedNodes(restored.resharding.kept, besides: shard ?? .whole), surroundings)
        let firstSlot = Int(start.seed % UInt64(detector.nodeCount + 1))
        let schedule = LearnedStateSchedule(unpersisted: restored.unpersisted, firstSlot: firstSlot, at: now)
        self.init(
            fleet, intake, DetectionChores(movedJobs: restored.resharding.warn(surroundings.logger), at: now),
            learnedState: recovered.store.map { _ in LearnedStateWriter(schedule, clocks) },
            requests: RequestHandler(configuration, surroundings), hasAgent: start.agent != nil, mail: mail,
            surroundings)
    }

    private static func detector(
        _ configuration: ServiceConfiguration, _ recovered: RecoveredState, seed: UInt64, _ surroundings: Surroundings
    ) throws -> Detector {
        var own = Detector.Configuration(
            levels: configuration.levels, model: configuration.model, capacity: configuration.limits.maxNodes,
            seed: seed)
        own.policies = recovered.policies(
            over: configuration.policies, for: configuration.model, logger: surroundings.logger)
        own.rules = configuration.rules
        own.wallOffset = surroundings.clocks.civilOffset
        if let refusal = own.refusal { throw refusal }
        return Detector(own)
    }
}

extension ServiceConfiguration {
    /// Nil if a cluster assigns the shards.
    var ownShard: Shard? { cluster.name == nil ? shard : nil }
}
