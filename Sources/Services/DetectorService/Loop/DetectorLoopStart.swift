import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiReceivingService
import PhiZeroMQ

/// Binds the heartbeat sockets and starts their thread.
struct DetectorLoopStart {
    let configuration: ServiceConfiguration
    let recovered: RecoveredState
    let labels: NodeLabels
    let context: Context
    let source: LocalSource?
    let cluster: ClusterLink?
    let queueReader: SystemQueueReader
    let links: ServiceLinks
    let stop: WakeUp
    let failure: ThreadFailure

    func start() throws -> (SocketThread, bound: [Endpoint]) {
        let (access, clocks, logger) = (links.access, links.clocks, links.logger)
        var detectorConfiguration = Detector.Configuration(
            levels: configuration.levels, model: configuration.model, capacity: configuration.limits.nodes,
            seed: UInt64.random(in: .min ... .max))
        detectorConfiguration.policies = recovered.policies(
            over: configuration.policies, for: configuration.model, logger: logger)
        detectorConfiguration.rules = configuration.rules
        detectorConfiguration.wallOffset = clocks.civilOffset
        if let refusal = detectorConfiguration.refusal { throw refusal }
        let shard = configuration.cluster.name == nil ? configuration.shard : nil
        let sockets = try HeartbeatSockets(
            bind: access.secured(configuration.heartbeats + access.listening(.heartbeats), as: .heartbeats),
            connect: access.secured(configuration.connect, as: .heartbeats) + (source.map { [$0.endpoint] } ?? []),
            shard: shard, in: context)
        let bound = sockets.bound
        var detector = Detector(detectorConfiguration)
        let (restored, away) = recovered.restore(
            into: &detector, of: configuration, members: source?.agent?.restored ?? [], logger: logger)
        links.publisher.put(.notice(.started(away: away), at: clocks.now))
        let now = clocks.now
        let learnedState = recovered.store.map { _ in
            LearnedStateWriter(
                LearnedStateSchedule(
                    unpersisted: restored.unpersisted, firstSlot: .random(in: 0...detector.nodeCount), at: now),
                links)
        }
        restored.resharding.warn(links)
        let pauses = recovered.pausePlan(windows: configuration.maintenance, labels: labels) { [configuration] in
            configuration.shard.contains($0) || restored.resharding.kept.contains($0)
        }
        var fleet = WatchedFleet(
            detector, labels: labels, pauses: pauses, wallOffset: detectorConfiguration.wallOffset, at: now)
        fleet.pausedNodes.restore(recovered.awayLevels(among: configuration.levels), in: detector)
        fleet.sharing = cluster.map { link in FleetSharing { link.fleet } }
        if !restored.events.isEmpty {
            var batch = fleet.labelled(restored.events, at: now)
            batch.failures.merge(recovered.failures) { ofJob, _ in ofJob }
            links.publisher.put(.events(batch))
        }
        for node in restored.refused {
            fleet.unwatched.note(NodeKey(of: node), named: node, refusedBy: .nodes, at: now)
        }
        fleet.minTrusted = configuration.incidents.minTrusted
        fleet.updateExpectations(configured: configuration.expected, shards: shard.map { Set($0.firstBytes) }, at: now)
        let session = RecordingSession(bounds: configuration.record, detector: configuration.model.description)
        var recording = LoopRecording(session, waits: configuration.incidents.waits)
        try recording.startUnlessDiskIsFull(&fleet, links)
        for node in access.nodesAwaitingNetwork(at: bound) where fleet.detector.trusts(NodeKey(of: node)) {
            fleet.apply(.absence(NodeKey(of: node), for: OwnAddresses.grace, at: clocks.now))
        }
        let intake = HeartbeatIntake(
            sockets, newNodes: configuration.limits.newNodes, queueReader: queueReader, agent: source?.agent?.node,
            movedNodes: MovedNodes(restored.resharding.kept, besides: shard ?? .whole), links)
        let detectorLoop = try DetectorLoop(
            fleet, intake,
            recording: recording, learnedState: learnedState, source: source, cluster: cluster, links, stop: stop)
        let failure = failure
        let thread = try SocketThread(
            name: "phi-ingest", owning: detectorLoop
        ) { detectorLoop in
            var detectorLoop = detectorLoop
            failure.catching { try detectorLoop.run() }
            session.ending.join()
        }
        return (thread, bound)
    }
}
