import Logging
import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiReceivingService
import PhiRequests
import PhiZeroMQ
import Synchronization

/// What the limits of the service refused, noted by all its threads. The event publisher reports it.
final class LimitLedger: Sendable {
    struct Entry: Hashable, Sendable {
        /// Nil without a limit.
        var limit: Int?
        var used: Int?
        /// Refused since the service started.
        var refused: Int64 = 0
        var lastRefusal: Instant?
    }
    /// What `Detection` has found.
    enum Note: Sendable {
        case refused(Int, by: ServiceLimit)
        /// The number of its nodes, and what it keeps on purpose.
        case usage(nodes: Int, bytes: Int)
    }
    private struct Reported {
        var refused: Int64
        var at: Instant
    }
    private struct State {
        var entries: [ServiceLimit: Entry]
        var reported: [ServiceLimit: Reported] = [:]
        /// What the service keeps on purpose, by the thread that keeps it, in bytes.
        var kept: [Keeper: Int] = [:]
        var subscribers = 0
        /// Whether nodes may connect.
        var isAccepting = true
    }
    enum Keeper { case detector, eventLog }
    private let state: Mutex<State>
    private let memoryLimit: Int?
    /// Memory of the process before the service started.
    private let memoryBefore = ProcessView()?.residentBytes ?? 0
    let connectionLimit: Int
    let subscriptionLimit: Int

    /// At most one report in this time for each limit. A limit that refused within it counts as refusing.
    private static let period: Duration = .seconds(60)

    /// What peers may use besides what the service keeps on purpose, unless the limit is stated.
    private static let memoryOfPeers = 128 << 20  // bytes

    init(_ limits: ServiceConfiguration.Limits) {
        connectionLimit =
            limits.connections ?? min(ConnectionWatch.maxConnections, MemoryAllowance.ofProcess.connections)
        subscriptionLimit = limits.subscriptions
        memoryLimit = limits.memory
        state = Mutex(
            State(entries: [
                .nodes: Entry(limit: limits.maxNodes), .newNodes: Entry(limit: limits.newNodes?.rate),
                .connections: Entry(limit: connectionLimit), .subscriptions: Entry(limit: limits.subscriptions),
                .replies: Entry(limit: limits.replies), .memory: Entry(limit: limits.memory),
            ]))
    }

    /// The present limit of the service's memory, in bytes.
    ///
    /// - Parameter connections: Number of connections of nodes. More than there are nodes are none of theirs.
    func currentMemoryLimit(connections: Int) -> Int {
        if let memoryLimit { return memoryLimit }
        return state.withLock { state in
            let ofNodes = min(connections, state.entries[.nodes]?.used ?? 0) * ConnectionWatch.bytesPerConnection
            return memoryBefore + Self.memoryOfPeers + ofNodes + state.kept.values.reduce(0, +)
        }
    }
    func note(kept bytes: Int, by keeper: Keeper) { state.withLock { $0.kept[keeper] = bytes } }

    func apply(_ note: Note, at now: Instant) {
        switch note {
        case .refused(let count, let limit): refused(count, by: limit, at: now)
        case .usage(let nodes, let bytes):
            state.withLock { state in
                state.entries[.nodes]?.used = nodes
                state.kept[.detector] = bytes
            }
        }
    }

    /// `Detection` finds the issues of the other limits.
    var issues: [HealthIssue] {
        guard !state.withLock(\.isAccepting) else { return [] }
        let sentence = ServiceLimit.connections.summary(unwatched: "nodes that are not connected yet")
        return [HealthIssue(.connectionsLimit, sentence)]
    }

    func refused(_ count: Int = 1, by limit: ServiceLimit, at now: Instant) {
        guard count > 0 else { return }
        state.withLock { state in
            state.entries[limit, default: Entry()].refused += Int64(count)
            state.entries[limit]?.lastRefusal = now
        }
    }

    /// Logs what each limit has refused since its last report, if that is due.
    /// - Returns: The same for the feed.
    func report(to logger: Logger, at now: Instant) -> [Feed.Input] {
        dueReports(at: now).map { limit, refused in
            logger.warning(
                "\(limit.action(refused)): the limit is reached",
                metadata: ["limit": "\(limit.rawValue)", "count": "\(refused)"])
            return .notice(.limitReached(limit, refused: refused), at: now)
        }
    }

    private func dueReports(at now: Instant) -> [(limit: ServiceLimit, refused: Int64)] {
        state.withLock { state in
            ServiceLimit.allCases.compactMap { limit in
                let (refused, last) = (state.entries[limit]?.refused ?? 0, state.reported[limit])
                guard refused > last?.refused ?? 0, last.map({ now - $0.at >= Self.period }) ?? true else { return nil }
                state.reported[limit] = Reported(refused: refused, at: now)
                return (limit, refused - (last?.refused ?? 0))
            }
        }
    }

    /// Notes what the watch on connections found.
    func note(_ report: ConnectionWatch.Report, at now: Instant) {
        state.withLock { state in
            state.entries[.connections]?.used = report.connections
            state.subscribers = report.subscribers
            state.isAccepting = report.isAccepting
            state.entries[.memory]?.used = report.residentBytes
            state.entries[.memory]?.limit = report.memoryLimit
        }
        // While nodes cannot connect, their attempts are not counted.
        if !report.isAccepting, !report.cuts.keys.contains(.connections) { refused(1, by: .connections, at: now) }
        for (reason, count) in report.cuts {
            switch reason {
            case .connections: refused(count, by: .connections, at: now)
            case .subscriptions: refused(count, by: .subscriptions, at: now)
            case .memory: refused(count, by: .memory, at: now)
            }
        }
    }

    /// Number of TCP connections to the port for events, at their last examination.
    var subscribers: Int { state.withLock(\.subscribers) }

    /// Each limit with its use, in the order of the configuration.
    func status(at now: Instant) -> [StatusAnswer.LimitStatus] {
        state.withLock { state in
            ServiceLimit.allCases.compactMap { limit in
                state.entries[limit].map { entry in
                    StatusAnswer.LimitStatus(
                        name: limit.rawValue, limit: entry.limit, used: entry.used, refused: entry.refused,
                        isRefusing: entry.lastRefusal.map { now - $0 < Self.period } ?? false)
                }
            }
        }
    }
}

extension ConnectionWatch {
    /// Watches the connections of a detector service.
    convenience init(
        of endpoints: ServiceEndpoints, agent: AgentLink?, _ links: ServiceLinks
    ) throws(ZeroMQError) {
        let (limits, publisher) = (links.limits, links.publisher)
        var ports = Ports()
        ports.add(bound: endpoints.heartbeats, as: .heartbeats)
        ports.add(bound: endpoints.events, as: .events)
        ports.add(bound: endpoints.control, as: .control)
        ports.add(bound: agent?.bound ?? [], as: .gossip)
        ports.add(connected: endpoints.connect)
        try self.init(
            ports,
            ConnectionGuard(maxConnections: limits.connectionLimit, maxSubscriptions: limits.subscriptionLimit),
            delivered: links.delivered, memoryLimit: { limits.currentMemoryLimit(connections: $0) }
        ) { report, _ in
            let now = links.now
            limits.note(report, at: now)
            switch report.reset {
            case .heartbeats: links.requests.put(.reset)
            case .gossip:
                agent?.resets.put(())
                publisher.put(.notice(.socketReset(ServicePort.gossip.rawValue), at: now))
            case let port?: publisher.put(.reset(port))
            case nil: break
            }
        }
    }
}
