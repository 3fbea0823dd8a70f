import Dispatch
import Logging
import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiNotifications
import PhiReceivingService
import PhiRequests
import PhiStateStore
import PhiZeroMQ
import ServiceLifecycle

/// The service: heartbeats in, suspicion events out.
///
/// Two threads lead from a heartbeat to an event. `DetectorLoop` owns the heartbeat sockets and the detector. `EventPublisher` owns the
/// sockets for events and requests. Each has a mailbox, and `ServiceLinks` has what they share. This type binds the sockets,
/// and starts and stops the threads. A state store has a thread of its own, which ends with the publisher, and so
/// has `IncidentService`. In a cluster, `ClusterLink` leads to two further threads.
package final class DetectorService: Service {
    package let endpoints: ServiceEndpoints
    package let monitor: ServiceMonitor
    /// Nil unless the detector is to join a cluster. It then receives no heartbeats until shards are assigned through this.
    package let cluster: ClusterLink?
    private let detectorLoop: SocketThread
    private let publisher: SocketThread
    private let stopDetectorLoop: WakeUp
    let stopPublisher: WakeUp
    private let incidents: IncidentService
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
        http.writeRuntimeFile()
        try self.init(configuration, with: source, http: http, access: access, clocks: .system, logger: logger)
    }

    init(
        _ configuration: ServiceConfiguration, with source: LocalSource? = nil, http: HTTPBinding = .off,
        access: AccessControl = .localOnly, clocks: ServiceClocks,
        queueReader: SystemQueueReader = .system, logger: Logger
    ) throws {
        let agreedClock = AgreedClock()
        let clocks = configuration.cluster.name == nil ? clocks : agreedClock.correcting(clocks)
        // Before any socket is bound: of two services on one folder, only one may receive heartbeats.
        let recovered = try RecoveredState(of: configuration, clocks: clocks, logger: logger)
        let (context, delivered) = (try source?.context ?? Context(), source?.agent?.delivered ?? DeliveredBytes())
        authenticator = try Authenticator(for: access, in: context)
        let eventSockets = try EventSockets(
            events: configuration.events, control: configuration.control, replies: configuration.limits.replies,
            delivered: delivered, access: access, in: context)
        let (requests, inputs) = (try Mailbox<DetectorLoopInput>(), try Mailbox<EventPublisherInput>())
        for notice in recovered.notices { inputs.put(.notice(notice, at: clocks.now)) }
        let (stopDetectorLoop, stopPublisher, failure) = (try WakeUp(), try WakeUp(), ThreadFailure())
        (self.stopDetectorLoop, self.stopPublisher, self.failure, self.requests) = (
            stopDetectorLoop, stopPublisher, failure, requests
        )

        let restoredLog = try recovered.restoringLog(of: configuration)
        let links = ServiceLinks(
            requests: requests, pings: try PingInbox(), calls: try CallInbox(), publisher: inputs,
            incidents: try Mailbox(), report: LoopReport(at: clocks.now),
            limits: LimitLedger(configuration.limits), delivered: delivered, access: access,
            configurationWatch: try ConfigurationWatch(configuration.provenance.file, logger: logger),
            losses: StoredLosses(inState: configuration.state), clocks: clocks,
            logger: logger)
        let feed = FeedReport(levels: configuration.levels.count)
        let cluster = try Self.linkToCluster(configuration, recovered, agreedClock, links)
        self.cluster = cluster
        let labels = recovered.labels
        let loop = DetectorLoopStart(
            configuration: configuration, recovered: recovered, labels: labels, context: context,
            source: source, cluster: cluster,
            queueReader: queueReader, links: links, stop: stopDetectorLoop, failure: failure)
        let (detectorLoop, bound) = try loop.start()
        self.detectorLoop = detectorLoop
        access.audit.publish { inputs.put(.notice(.access($0), at: clocks.now)) }
        let endpoints = ServiceEndpoints(
            heartbeats: bound, connect: configuration.connect, events: eventSockets.boundEvents,
            control: eventSockets.boundControl, http: http)
        self.endpoints = endpoints
        let log = restoredLog()
        var started: IncidentService?
        do {
            let incidents = try IncidentService(
                configuration,
                scope: Self.alertScope(
                    at: endpoints, agent: source?.agent, folder: configuration.state, logger: logger),
                agent: source?.agent?.node.description, http: http, log: log, pauses: recovered.nodePauses,
                cluster: cluster, links,
                failure: failure)
            (self.incidents, started) = (incidents, incidents)
            monitor = ServiceMonitor(
                levels: configuration.levels.map(\.name), bounds: configuration.limits, feed: feed, cluster: cluster,
                incidents: incidents.link, store: recovered.store, links: links)
            connectionWatch = try ConnectionWatch(of: endpoints, agent: source?.agent, links)
            let outbox = try Self.readPast(
                recovered.earlierEvents(in: log), hasEvents: log.lastSequence > 0, configuration, cluster: cluster,
                into: incidents.link.availability, links)
            publisher = try SocketThread(
                name: "phi-feed",
                owning: EventPublisher(
                    sockets: eventSockets, log: log, store: recovered.store,
                    levels: configuration.levels, endpoints: endpoints, feed: feed, cluster: outbox,
                    incidents: incidents.link, links, stop: stopPublisher)
            ) { publisher in
                var publisher = publisher
                failure.catching { try publisher.run() }
            }
        } catch {
            stopDetectorLoop.signal()
            detectorLoop.join()
            started?.stop()
            throw error
        }
    }

    /// Opens the journal of a cluster, and gives availability the events of earlier runs.
    private static func readPast(
        _ own: EarlierEvents, hasEvents: Bool, _ configuration: ServiceConfiguration, cluster: ClusterLink?,
        into availability: AvailabilityLink, _ links: ServiceLinks
    ) throws -> ClusterOutbox? {
        guard let cluster else {
            availability.inputs.put(.past([own]))
            return nil
        }
        let (journal, past) = try ClusterJournal.open(configuration, hasOwnPast: hasEvents, links)
        availability.inputs.put(.past(own.followed(by: past, since: journal.since)))
        return ClusterOutbox(cluster, journal)
    }

    private static func linkToCluster(
        _ configuration: ServiceConfiguration, _ recovered: RecoveredState, _ clock: AgreedClock, _ links: ServiceLinks
    ) throws -> ClusterLink? {
        guard let name = configuration.cluster.name else { return nil }
        let link = try ClusterLink(
            ClusterStatus(name: name, detector: configuration.cluster.detectorName), clock: clock, links)
        links.access.admitOtherDetectors()
        link.reports.put(.restored(recovered.verdicts()))
        link.reports.put(.paused(Array(recovered.nodePauses.keys)))
        return link
    }

    /// The agents of a gossip cluster all know the same nodes, so they share their alerts.
    private static func alertScope(at endpoints: ServiceEndpoints, agent: AgentLink?, folder: String?, logger: Logger)
        -> String
    {
        if let agent { return "gossip-\(agent.cluster)" }
        return AlertScope.ofDetector(at: (endpoints.events + endpoints.control).map(\.address), folder: folder) {
            logger.warning("\($0)")
        }
    }

    /// Applies another configuration, as far as that is possible without a restart.
    package func reload(_ reload: Reload) {
        monitor.links.configurationWatch.noteReload(of: reload.configuration.provenance.file)
        requests.put(.request(.reload(reload)))
        incidents.reload(reload.configuration)
    }

    /// Runs until the task is cancelled or the service group shuts down, and then stops.
    /// - Throws: The error that ended a thread before that.
    package func run() async throws {
        await failure.waitOrShutDown()
        stop()
        if let error = failure.error { throw error }
    }

    /// Tries at once to end a loss of the state store. An operator may have made room just before stopping the service.
    func retryStore() {
        guard let store = monitor.store, store.loss != nil else { return }
        store.reopenIfNeeded()
        // The publisher resumes the store at the end of its turn, so it has done that before it takes the second input.
        for _ in 0..<2 {
            let hasTurned = DispatchSemaphore(value: 0)
            monitor.links.publisher.put(.reading { _ in hasTurned.signal() })
            _ = hasTurned.wait(timeout: .now() + .seconds(2))
        }
    }

    /// Publishes the decisions so far, and returns when all threads have ended.
    package func stop() {
        if !stopPublisher.isSignalled { retryStore() }
        connectionWatch.stop()
        stopDetectorLoop.signal()
        detectorLoop.join()
        incidents.stop()
        stopPublisher.signal()
        publisher.join()
        monitor.links.pings.close()
        monitor.links.calls.close()
    }
}
