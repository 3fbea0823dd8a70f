import EventLoop
import HeartbeatProtocol
import Logging
import PhiAccrual
import PhiConfiguration
import ReceivingService
import ServiceLifecycle
import StateStore
import ZeroMQ

/// The service: heartbeats in, suspicion events out.
///
/// Two threads do the work. `DetectorLoop` owns the heartbeat sockets and the detector. `EventPublisher` owns the
/// sockets for events and requests. Each has a mailbox, and they share nothing else. This type binds the sockets, and
/// starts and stops the threads. A state store has a thread of its own, which ends with the publisher.
package final class DetectorService: Service {
    package let endpoints: ServiceEndpoints
    package let monitor: ServiceMonitor
    /// Nil unless the detector is to join a cluster. It then receives no heartbeats until shards are assigned through this.
    package let cluster: ClusterLink?
    private let detectorLoop: SocketThread
    private let publisher: SocketThread
    private let stopDetectorLoop: WakeUp
    private let stopPublisher: WakeUp
    private let failure: ThreadFailure
    let requests: Mailbox<DetectorLoopInput>
    private let connectionWatch: ConnectionWatch
    private let authenticator: Authenticator?

    /// Binds and starts.
    /// - Parameter source: Hears nodes for the detector, besides those that send heartbeats. It must go on until the service has ended.
    /// - Throws: `ZeroMQError` for an endpoint that cannot be used, `StoreError` for a state folder that cannot be
    ///   used; then nothing is left running.
    package convenience init(
        _ configuration: ServiceConfiguration, with source: LocalSource? = nil, http: HTTPBinding = .off,
        access: AccessControl = .localOnly, logger: Logger
    )
        throws
    {
        try self.init(configuration, with: source, http: http, access: access, clocks: .system, logger: logger)
    }

    init(
        _ configuration: ServiceConfiguration, with source: LocalSource? = nil, http: HTTPBinding = .off,
        access: AccessControl = .localOnly, clocks: ServiceClocks,
        queueReader: SystemQueueReader = .system, logger: Logger
    ) throws {
        // Before any socket is bound: of two services on one folder, only one may receive heartbeats.
        let recovered = try RecoveredState(of: configuration, logger: logger)
        let (context, delivered) = (try source?.context ?? Context(), source?.agent?.delivered ?? DeliveredBytes())
        authenticator = try Authenticator(for: access, in: context)
        let eventSockets = try EventSockets(
            events: configuration.events, control: configuration.control, replies: configuration.limits.replies,
            delivered: delivered, access: access, in: context)
        let (requests, inputs) = (try Mailbox<DetectorLoopInput>(), try Mailbox<EventPublisherInput>())
        for notice in recovered.notices { inputs.put(.notice(notice, at: MonotonicClock.now)) }
        let (stopDetectorLoop, stopPublisher, failure) = (try WakeUp(), try WakeUp(), ThreadFailure())
        (self.stopDetectorLoop, self.stopPublisher, self.failure, self.requests) = (
            stopDetectorLoop, stopPublisher, failure, requests
        )

        let log = recovered.log(of: configuration)
        let labels = NodeLabels(in: log.state)
        let report = LoopReport(at: MonotonicClock.now)
        let limits = LimitLedger(configuration.limits)
        let feed = FeedReport(levels: configuration.levels.count)
        cluster = try configuration.cluster.name.map {
            try ClusterLink(
                ClusterStatus(name: $0, detector: configuration.cluster.detectorName), loop: report, requests: requests,
                publisher: inputs)
        }
        cluster?.reports.put(.restored(recovered.verdicts))
        monitor = ServiceMonitor(
            levels: configuration.levels.map(\.name), bounds: configuration.limits, loop: report, feed: feed,
            limits: limits, access: access, cluster: cluster,
            requests: requests, inputs: inputs)
        var start = DetectorLoopStart(
            configuration: configuration, recovered: recovered, context: context, source: source, requests: requests,
            publisher: inputs, access: access,
            report: report, limits: limits, delivered: delivered, labels: labels, clocks: clocks,
            queueReader: queueReader, logger: logger, stop: stopDetectorLoop, failure: failure)
        let (detectorLoop, bound) = try configuration.model.open(&start)
        self.detectorLoop = detectorLoop
        access.audit.publish { inputs.put(.notice(.access($0), at: MonotonicClock.now)) }
        let endpoints = ServiceEndpoints(
            heartbeats: bound, connect: configuration.connect, events: eventSockets.boundEvents,
            control: eventSockets.boundControl, http: http)
        self.endpoints = endpoints
        do {
            connectionWatch = try ConnectionWatch(
                of: endpoints, limits, delivered, agent: source?.agent, detectorLoop: requests, publisher: inputs)
            publisher = try SocketThread(
                name: "phi-feed",
                owning: EventPublisher(
                    sockets: eventSockets, log: log, labels: labels, store: recovered.store,
                    levels: configuration.levels, endpoints: endpoints, inputs: inputs, detectorLoop: requests,
                    report: report, feed: feed, limits: limits, cluster: cluster, clocks: clocks, logger: logger,
                    stop: stopPublisher)
            ) { publisher in
                var publisher = publisher
                failure.catching { try publisher.run() }
            }
        } catch {
            stopDetectorLoop.signal()
            detectorLoop.join()
            throw error
        }
    }

    /// Applies another configuration, as far as that is possible without a restart.
    package func reload(_ reload: Reload) { requests.put(.reload(reload)) }

    /// Runs until the task is cancelled or the service group shuts down, and then stops.
    /// - Throws: The error that ended a thread before that.
    package func run() async throws {
        await failure.waitOrShutDown()
        stop()
        if let error = failure.error { throw error }
    }

    /// Publishes the decisions so far, and returns when both threads have ended.
    package func stop() {
        connectionWatch.stop()
        stopDetectorLoop.signal()
        detectorLoop.join()
        stopPublisher.signal()
        publisher.join()
    }
}

/// Binds the heartbeat sockets and starts their thread, for any model.
private struct DetectorLoopStart: ModelVisitor {
    typealias Outcome = (SocketThread, bound: [Endpoint])

    let configuration: ServiceConfiguration
    let recovered: RecoveredState
    let context: Context
    let source: LocalSource?
    let requests: Mailbox<DetectorLoopInput>
    let publisher: Mailbox<EventPublisherInput>
    let access: AccessControl
    let report: LoopReport
    let limits: LimitLedger
    let delivered: DeliveredBytes
    let labels: NodeLabels
    let clocks: ServiceClocks
    let queueReader: SystemQueueReader
    let logger: Logger
    let stop: WakeUp
    let failure: ThreadFailure

    mutating func visit<Model: ArrivalModel>(
        _ model: Model.Type, _ parameters: Model.Parameters
    ) throws -> (SocketThread, bound: [Endpoint]) {
        var detectorConfiguration = Detector<Model>.Configuration(
            levels: configuration.levels, model: parameters, capacity: configuration.limits.nodes,
            seed: UInt64.random(in: .min ... .max))
        detectorConfiguration.policies = recovered.policies(over: configuration.policies, for: model, logger: logger)
        detectorConfiguration.rules = configuration.rules
        if let refusal = detectorConfiguration.refusal { throw refusal }
        let shard = configuration.cluster.name == nil ? configuration.shard : nil
        let sockets = try HeartbeatSockets(
            bind: access.secured(configuration.heartbeats, as: .heartbeats),
            connect: access.secured(configuration.connect, as: .heartbeats) + (source.map { [$0.endpoint] } ?? []),
            shard: shard, in: context)
        let bound = sockets.bound
        var detector = Detector<Model>(detectorConfiguration)
        let (unpersisted, away, events) = recovered.restore(
            into: &detector, of: configuration, clocks: clocks, logger: logger)
        publisher.put(.notice(.started(away: away), at: MonotonicClock.now))
        if !events.isEmpty {
            publisher.put(.events(events, wallOffset: clocks.civilOffset, decided: MonotonicClock.now))
        }
        let learnedStateSchedule = recovered.store.map { _ in
            LearnedStateSchedule(unpersisted: unpersisted, nodes: detector.nodeCount, at: MonotonicClock.now)
        }
        let failure = failure
        let recording = RecordingSession(bounds: configuration.record, detector: configuration.model.description)
        var detectorLoop = try DetectorLoop(
            sockets: sockets, detector: detector, shards: shard.map { Set($0.firstBytes) } ?? [],
            expected: configuration.expected,
            learnedStateSchedule: learnedStateSchedule,
            recording: recording, requests: requests, publisher: publisher, report: report, limits: limits,
            newNodes: configuration.limits.newNodes, delivered: delivered, labels: labels,
            selectionPauses: recovered.selectionPauses(civilOffset: clocks.civilOffset),
            maintenance: MaintenancePlan(configuration.maintenance), source: source, access: access, clocks: clocks,
            queueReader: queueReader, logger: logger,
            stop: stop)
        try detectorLoop.startRecording(at: MonotonicClock.now)
        let thread = try SocketThread(
            name: "phi-ingest", owning: detectorLoop
        ) { detectorLoop in
            var detectorLoop = detectorLoop
            failure.catching { try detectorLoop.run() }
            recording.ending.join()
        }
        return (thread, bound)
    }
}
