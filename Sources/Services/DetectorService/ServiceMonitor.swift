import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiNotifications
import PhiReceivingService
import PhiRequests
import PhiRoles

/// The view of a running service from other threads. It never blocks a thread of the service, and works if one of them hangs.
package struct ServiceMonitor: Sendable {
    package let levels: [String]
    let bounds: ServiceConfiguration.Limits
    let endpoints: ServiceEndpoints
    let cluster: ClusterLink?
    let notifier: Notifier
    let availability: AvailabilityLink
    /// Weak, because the state folder is locked as long as it exists.
    weak var store: StoreWriter?
    let links: ServiceLinks

    /// Less than the ten seconds for which Prometheus waits.
    private static let timeout: Duration = .seconds(5)
    /// A replay or a change of all nodes takes longer.
    private static let requestTimeout: Duration = .seconds(60)

    /// When the detection loop last turned.
    package var lastTurn: Instant { links.turn.at }
    /// Number of nodes by their verdict at the first level, at most a second old.
    package var verdicts: [Verdict: Int] { links.feed.view.verdicts }

    /// Whether the service has a state folder, and cannot write to it at present.
    package var hasLostStore: Bool { store?.loss != nil }

    /// Measures the service now. One call at a time: a further one ends the census of the call before.
    package func measure() async -> ServiceMeasurements {
        let census = NodeCensus(maxGroups: bounds.groups, maxNodes: bounds.nodeMetrics)
        let detector = await reply { links.requests.put(.census(PendingCensus(census: census, deliver: $0))) }
        let health = health
        let turn = health.detection
        var feed = links.feed.view
        feed.pending += links.publisher.count
        feed.store = store?.statistics
        return ServiceMeasurements(
            problems: health.problems, levels: levels, listening: turn.listening, sinceLastTurn: health.now - turn.at,
            holds: turn.heldGroups.count, limits: health.limits, subscribers: links.limits.subscribers, feed: feed,
            detector: detector, security: links.access.status, cluster: health.cluster,
            incidents: IncidentStatistics(open: health.alerting.open, receivers: health.receivers),
            alertScope: notifier.scope)
    }

    /// What is wrong, and why verdicts are delayed at present, one sentence each.
    package var warnings: [String] { health.warnings }

    /// How many file descriptors the connections of nodes and subscribers leave, beyond the reserve of the service.
    package var spareDescriptors: Int {
        let used = links.limits.status(at: links.now).first { $0.name == ServiceLimit.connections.rawValue }?
            .used
        return ConnectionWatch.maxConnections - (used ?? 0)
    }

    // The following are nil if the service does not answer in time.

    /// Answers a request as the control socket does: with JSON, or a refusal.
    /// - Parameter sender: Nil if it may do anything.
    package func answer(_ request: ControlRequest, of sender: AccessRules.Holder?, at address: String?) async -> Result<
        [UInt8], ControlError
    >? {
        let needsLoop =
            switch request {
            case .incidents, .pastIncidents, .availability, .backup: false
            case .events, .members, .history, .detector: true
            }
        return await reply(within: Self.requestTimeout, needsLoop: needsLoop) {
            let received = ReceivedRequest(
                request: .success(request), sink: ReplySink($0), address: address, sender: sender, role: .tokens)
            links.publisher.put(.answered(.request(received.authorized(audit: links.access.audit))))
        }
    }

    package var isInCluster: Bool { cluster != nil }

    /// Outside a cluster, both scopes have the detector's own events.
    package func events(_ query: EventQuery, scope: VerdictScope = .local) async -> Result<EventPage, ControlError>? {
        await reply(needsLoop: false) { deliver in
            links.publisher.put(
                .reading { feed in
                    let log = scope == .cluster ? feed.verdicts : feed.log
                    do throws(ControlError) { deliver(.success(try log.page(query, [[]]))) } catch {
                        deliver(.failure(error))
                    }
                })
        }
    }

    package func overview(_ request: OverviewRequest, updating cells: FleetCells?) async -> (
        OverviewAnswer, FleetCells?
    )? {
        await reply(within: Self.requestTimeout) { deliver in
            let survey = OverviewSurvey(request, cells: cells) { overview, cells in
                deliver((overview, cells))
                return nil
            }
            links.requests.put(.request(.overview(survey)))
        }
    }

    package func arrivals(of node: NodeIdentity, followingFor time: Duration) async -> Result<
        NodeArrivals, ControlError
    >? {
        await reply(within: Self.requestTimeout) {
            links.requests.put(.request(.arrivals(ArrivalsRequest(node: node, time: time, deliver: $0))))
        }
    }

    private func reply<Value: Sendable>(
        within timeout: Duration = timeout, needsLoop: Bool = true,
        to send: (@escaping @Sendable (Value) -> Void) -> Void
    ) async -> Value? {
        // Requests would accumulate before a loop that hangs.
        guard !needsLoop || links.turn.listening != .stalled else { return nil }
        let (replies, continuation) = AsyncStream<Value>.makeStream()
        send { continuation.yield($0) }
        let timer = Task {
            try await Task.sleep(for: timeout)
            continuation.finish()
        }
        defer { timer.cancel() }
        return await replies.first { _ in true }
    }
}

extension ServiceMonitor: ServiceFacts {
    var alerting: Alerting.View { links.alerting.view }

    var health: ServiceHealth {
        let now = links.now
        return ServiceHealth(
            now: now, detection: links.turn, alerting: alerting, cluster: cluster?.status,
            receivers: notifier.receivers, limits: links.limits.status(at: now), storeLoss: store?.loss.map { "\($0)" },
            outside: links.access.issues + links.configuration.issues + links.limits.issues)
    }

    func addingReceipts(to incidents: [Incident]) -> [Incident] { notifier.addingReceipts(to: incidents) }

    func complete(_ status: inout StatusAnswer) {
        status.endpoints = endpoints.addresses
        status.httpFailure = endpoints.http.failure
        status.stateStore = store.map {
            StatusAnswer.StateStoreStatus(folder: $0.folder, events: $0.eventCount, lost: $0.loss.map { "\($0)" })
        }
        status.security = links.access.status
        status.cluster?.nodes = cluster?.fleet.count
        status.alertScope = notifier.scope
    }
}

/// What status and metrics say about incidents and notifications.
package struct IncidentStatistics: Sendable {
    /// Nil until those of an earlier run are restored.
    package var open: [Incident]?
    package var receivers: [ReceiverStatus] = []
}

/// What the metrics of a service are made from.
package struct ServiceMeasurements: Sendable {
    package var problems: [Problem] = []
    /// What only the detection loop knows.
    package struct OfDetector: Sendable {
        package var status: DetectorStatus
        package var census: NodeCensus
        package var pendingRequests: Int
        /// From instants to Unix time, in nanoseconds.
        package var wallOffset: Int64
        /// The labels of the nodes that the census describes.
        package var labels: [NodeIdentity: [String: String]] = [:]
        /// Those of the same nodes that are probed.
        package var probes: [NodeIdentity: RecentProbes] = [:]
    }
    package var levels: [String]
    package var listening: Listening
    package var sinceLastTurn: Duration
    package var holds: Int
    package var limits: [StatusAnswer.LimitStatus]
    package var subscribers: Int
    package var feed: FeedStatistics
    /// Nil if the loop did not answer in time.
    package var detector: OfDetector?
    package var security = SecurityStatus()
    package var cluster: ClusterStatus?
    package var incidents = IncidentStatistics()
    package var alertScope: String?
}

/// A census that the detector loop works on, one step in each turn.
struct PendingCensus: Sendable {
    var census: NodeCensus
    var labels: [NodeIdentity: [String: String]] = [:]
    var probes: [NodeIdentity: RecentProbes] = [:]
    var deliver: @Sendable (ServiceMeasurements.OfDetector) -> Void

    /// Does the next step, and looks up the labels and probes of the nodes that this step has described.
    /// - Returns: Whether the census is complete.
    mutating func proceed(in fleet: borrowing WatchedFleet, at now: Instant) -> Bool {
        let described = census.nodes.count
        let isComplete = fleet.detector.inspector.proceed(with: &census, at: now)
        for status in census.nodes[described...] {
            guard let node = status.identity else { continue }
            labels[node] = fleet.presentLabels(of: node)
            probes[node] = fleet.recentProbes(of: status)
        }
        return isComplete
    }
}
