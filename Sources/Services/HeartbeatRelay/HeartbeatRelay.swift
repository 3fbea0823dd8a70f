import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiReceivingService
import PhiZeroMQ
import ServiceLifecycle
import Synchronization

/// Connects many nodes to each detector through one connection, so that many heartbeats share a TCP segment.
///
/// Heartbeats are forwarded byte for byte, those of one node in order. `UnconfirmedReports` says which are sent again. Other frames are dropped and counted.
/// `docs/how-to/deploy.md` explains when a relay is worth using.
package final class HeartbeatRelay: Service {
    package struct Configuration: Hashable, Sendable {
        /// Endpoints to bind, for nodes that connect.
        package var from: [Endpoint] = []
        /// Detectors, or further relays, to connect to.
        package var to: [Endpoint] = []
        /// How long a heartbeat may wait for others to be sent with: from 0 to 1 s.
        package var gather: Duration = .microseconds(500)
        package init() {}
    }
    /// Endpoints bound, with wildcards resolved.
    package let boundEndpoints: [Endpoint]
    private let published: PublishedCounts
    /// Closes the connections of all nodes, which then connect again.
    let resets: Mailbox<Void>
    private let thread: ServiceThread
    private let connectionWatch: ConnectionWatch
    private let authenticator: Authenticator?

    /// Binds and starts.
    /// - Throws: `InvalidRelay`, or `ZeroMQError` for an endpoint that cannot be used; then nothing is left running.
    package init(_ configuration: Configuration, access: AccessControl = .localOnly, logger: Logger) throws {
        if let reason = configuration.mistake { throw InvalidRelay(reason: reason) }
        let context = try Context()
        authenticator = try Authenticator(for: access, in: context)
        let receiver = try NodeListener(
            .xsubscribe, at: access.secured(configuration.from, as: .heartbeats), reporting: .acceptFailed, in: context
        ) { _ in }
        var senders: [RelaySender] = []
        for endpoint in configuration.to { senders.append(try RelaySender(to: endpoint, in: context)) }
        boundEndpoints = receiver.bound
        let (delivered, resets) = (DeliveredBytes(), try Mailbox<Void>())
        self.resets = resets
        connectionWatch = try ConnectionWatch(at: receiver.bound, delivered, resets, logger: logger)
        let (stopping, published) = (try WakeUp(), PublishedCounts(detectors: configuration.to))
        self.published = published
        let run = RelayRun(
            receiver: receiver, resets: resets, senders: senders, gather: configuration.gather,
            published: published, delivered: delivered, access: access, logger: logger, stop: stopping)
        thread = try ServiceThread(name: "phi-relay", owning: run, until: stopping) { try $0.run() }
    }

    /// What happened to frames so far.
    package var counts: RelayCounts { published.counts.withLock { $0 } }

    /// Runs until the task is cancelled or the service group shuts down, and then stops.
    /// - Throws: The error that ended its thread before that.
    package func run() async throws {
        try await thread.run(stoppingWith: stop)
    }

    /// Stops, and returns when the thread has ended.
    package func stop() {
        connectionWatch.stop()
        thread.stop()
    }
}

extension ConnectionWatch {
    /// Memory that nodes may use in a relay, in bytes. It keeps nothing itself.
    private static let memoryOfNodes = 128 << 20

    /// Watches the connections of a relay's nodes.
    fileprivate convenience init(
        at endpoints: [Endpoint], _ delivered: DeliveredBytes, _ resets: Mailbox<Void>, logger: Logger
    ) throws(ZeroMQError) {
        var ports = Ports()
        ports.add(bound: endpoints, as: .heartbeats)
        let memoryLimit = (ProcessView()?.residentBytes ?? 0) + Self.memoryOfNodes
        let log = Mutex(RateLimitedLog<ConnectionGuard.Reason>())
        try self.init(
            ports, ConnectionGuard(maxConnections: Self.maxConnections, maxSubscriptions: 0), delivered: delivered,
            memoryLimit: { memoryLimit + $0 * Self.bytesPerConnection }
        ) { report, now in
            if report.reset != nil { resets.put(()) }
            for (reason, count) in report.cuts {
                log.withLock {
                    $0.count(reason, times: Int64(count), at: now) { count in
                        logger.warning(
                            "closed \(counted(count, "connection")) of nodes: \(reason == .memory ? "they filled the memory" : "there were too many")",
                            metadata: ["count": "\(count)"])
                    }
                }
            }
        }
    }
}

/// What happened to the frames that a relay received.
package struct RelayCounts: Hashable, Sendable {
    package struct Detector: Hashable, Sendable {
        package var endpoint: Endpoint
        /// Forwarded to it.
        package var sent: Int64 = 0
        /// Not forwarded: the detector has another shard and did not subscribe to these nodes.
        package var unwanted: Int64 = 0
        /// Dropped while it had no subscription: it was not connected.
        package var absent: Int64 = 0
        /// Dropped because its queue was full: the detector, or the network, is slower than the heartbeats.
        package var slow: Int64 = 0
    }
    /// Heartbeats received.
    package var heartbeats: Int64 = 0
    /// Frames that are no heartbeats, dropped.
    package var malformed: [MalformedHeartbeat: Int64] = [:]
    /// In the order of the configuration.
    package var detectors: [Detector]
}

/// The counts, for other threads to read.
final class PublishedCounts: Sendable {
    let counts: Mutex<RelayCounts>

    init(detectors: [Endpoint]) { counts = Mutex(RelayCounts(detectors: detectors.map { .init(endpoint: $0) })) }
}

/// A relay configuration that cannot be used.
package struct InvalidRelay: Error, Hashable, Sendable, CustomStringConvertible {
    package let reason: String
    package var description: String { reason }
}

extension HeartbeatRelay.Configuration {
    /// Why the configuration is invalid; nil if it is valid.
    package var mistake: String? {
        if from.isEmpty {
            return "--from is missing: name an endpoint to bind, to which nodes connect, such as tcp://*:7720"
        }
        if to.isEmpty {
            return "--to is missing: name the endpoint of a detector to connect to, such as tcp://127.0.0.1:7710"
        }
        let addresses = to.map(\.address)
        if let twice = Set(addresses).first(where: { address in addresses.count { $0 == address } > 1 }) {
            return "--to \(twice) is given twice: name each detector once"
        }
        guard (.zero ... .seconds(1)).contains(gather) else {
            return "--gather \(gather) is out of range: give a time from 0s to 1s"
        }
        for (inward, outward) in from.flatMap({ inward in to.map { (inward, $0) } }) where meets(inward, outward) {
            return
                "--to \(outward) leads back to this relay's own --from \(inward), "
                + "so heartbeats would circulate forever: "
                + "use another port for --from, such as tcp://*:7720"
        }
        return nil
    }

    /// Whether messages to `connected` arrive at `bound`, as far as the texts of the endpoints show.
    private func meets(_ bound: Endpoint, _ connected: Endpoint) -> Bool {
        if bound.address == connected.address { return !bound.address.hasSuffix(":*") }
        guard let host = bound.host, let other = connected.host, let port = bound.port else { return false }
        let everything: [Substring] = ["*", "0.0.0.0", "[::]"]
        let ownNames: [Substring] = ["127.0.0.1", "localhost", "[::1]"]
        return port == connected.port && ownNames.contains(other) && (everything + ownNames).contains(host)
    }
}
