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
/// Three values decide, and each has a thread: `DetectorLoop` runs `Detection`, `EventPublisher` runs the `Feed`, and `IncidentLoop`
/// runs `Alerting`. `ServiceLinks` has their mailboxes and views. This type binds the sockets, and starts and stops the threads.
/// In a cluster, `ClusterLink` leads to further threads.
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
    let requests: Mailbox<Detection.Input>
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
        let recovered = try RecoveredState(of: configuration, clocks: clocks, driver: .thread, logger: logger)
        let (context, delivered) = (try source?.context ?? Context(), source?.agent?.delivered ?? DeliveredBytes())
        authenticator = try Authenticator(for: access, in: context)
        let eventSockets = try EventSockets(
            events: configuration.events, control: configuration.control, replies: configuration.limits.replies,
            delivered: delivered, access: access, in: context)
        let (requests, inputs) = (try Mailbox<Detection.Input>(), try Mailbox<Feed.Input>())
        let (stopDetectorLoop, stopPublisher, failure) = (try WakeUp(), try WakeUp(), ThreadFailure())
        (self.stopDetectorLoop, self.stopPublisher, self.failure, self.requests) = (
            stopDetectorLoop, stopPublisher, failure, requests
        )

        let restoredLog = try recovered.restoringLog(of: configuration)
        var alerting = Alerting.View(at: clocks.now)
        alerting.health = StoredLosses(inState: configuration.state).issues
        let links = ServiceLinks(
            requests: requests, pings: try PingInbox(), calls: try CallInbox(), publisher: inputs,
            incidents: try Mailbox(), reports: try configuration.cluster.name.map { _ in try Mailbox() },
            detection: Shown(Detection.View(at: clocks.now)),
            feed: Shown(FeedCounter(levels: configuration.levels.count, at: clocks.now).statistics),
            alerting: Shown(alerting), limits: LimitLedger(configuration.limits), delivered: delivered,
            configuration: try ConfigurationWatch(configuration, logger: logger),
            surroundings: Surroundings(clocks: clocks, access: access, logger: logger))
        let cluster = Self.linkToCluster(configuration, recovered, agreedClock, links)
        self.cluster = cluster
        let loop = try DetectorLoop(
            configuration, recovered, source: source, cluster: cluster, queueReader: queueReader, links, in: context,
            stop: stopDetectorLoop)
        let bound = loop.bound
        let detectorLoop = try SocketThread(name: "phi-ingest", owning: loop) { loop in
            var loop = loop
            failure.catching { try loop.run() }
        }
        self.detectorLoop = detectorLoop
        access.audit.publish { inputs.put(.notice(.access($0), at: clocks.now)) }
        let endpoints = ServiceEndpoints(
            heartbeats: bound, connect: configuration.connect, events: eventSockets.boundEvents,
            control: eventSockets.boundControl, http: http)
        self.endpoints = endpoints
        var started: IncidentService?
        do {
            let restored = try RestoredFeed(
                configuration, recovered, log: restoredLog(), driver: .thread, links.surroundings)
            let pauses = recovered.nodePauses
            links.send(restored.feed.start(pauses: pauses))
            let scope = Self.alertScope(
                at: endpoints, agent: source?.agent, folder: configuration.state, logger: logger)
            let origin = AlertOrigin(ownScope: scope, agent: source?.agent?.node.description, httpAddress: http.address)
            let incidents = try IncidentService(
                configuration, origin: origin, pauses: pauses, cluster: cluster, links, failure: failure)
            (self.incidents, started) = (incidents, incidents)
            incidents.availability.inputs.put(.past(restored.past))
            monitor = ServiceMonitor(
                levels: configuration.levels.map(\.name), bounds: configuration.limits, endpoints: endpoints,
                cluster: cluster, notifier: incidents.notifier, availability: incidents.availability,
                store: recovered.store, links: links)
            connectionWatch = try ConnectionWatch(of: endpoints, agent: source?.agent, links)
            publisher = try SocketThread(
                name: "phi-feed",
                owning: EventPublisher(
                    restored.feed, sockets: eventSockets, stores: restored.stores, monitor, stop: stopPublisher)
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

    private static func linkToCluster(
        _ configuration: ServiceConfiguration, _ recovered: RecoveredState, _ clock: AgreedClock, _ links: ServiceLinks
    ) -> ClusterLink? {
        guard let name = configuration.cluster.name, let reports = links.reports else { return nil }
        links.access.admitOtherDetectors()
        links.send(Mail(cluster: recovered.reportsForCluster))
        let status = ClusterStatus(name: name, detector: configuration.cluster.detectorName)
        return ClusterLink(status, reports: reports, clock: clock, links)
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
        monitor.links.configuration.noteReload(of: reload.configuration)
        incidents.reload(reload.configuration)
        monitor.links.send(Mail(after: reload))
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
        // The publisher resumes the store at the beginning of its turn, so it has done that before it takes the second input.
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
