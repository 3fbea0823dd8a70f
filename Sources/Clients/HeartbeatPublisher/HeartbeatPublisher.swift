import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiPlatform
import PhiZeroMQ

/// Publishes one node's heartbeats from its own thread, and never blocks the application.
///
/// ```swift
/// let publisher = try HeartbeatPublisher(
///     group: "edge", node: "edge-1", to: ["tcp://127.0.0.1:7710"], every: .seconds(1))
/// // … the application's work …
/// publisher.leave()
/// ```
///
/// A process that ends without `leave()` is suspected, as intended.
public final class HeartbeatPublisher: Sendable {
    /// What a node is called, and where it sends its heartbeats.
    public struct Configuration: Sendable {
        /// The node’s group and name. No other process may use them.
        public var identity: NodeIdentity
        /// Describe the node, such as its zone.
        public var labels: [String: String] = [:]
        /// Spacing of heartbeats: above 0.
        public var interval: Duration
        /// Detectors to connect to.
        public var connect: [Endpoint] = []
        /// Endpoints to bind, for detectors that connect to their nodes.
        public var bind: [Endpoint] = []
        /// Number of this start; nil uses the Unix time in seconds.
        public var incarnation: UInt32?
        /// Heartbeats stop, without a goodbye, while `pulse()` was not called for this long. So an application that hangs does not stay
        /// trusted. Nil: heartbeats do not depend on it.
        public var pulseTimeout: Duration?

        /// - Parameter interval: Spacing of heartbeats: above 0.
        public init(identity: NodeIdentity, interval: Duration) {
            (self.identity, self.interval) = (identity, interval)
        }
    }

    /// The bound endpoints, with wildcards resolved.
    public let boundEndpoints: [Endpoint]
    /// Number of this start.
    public let incarnation: UInt32
    private let end: WakeUp
    private let state: PublisherState
    private let thread: SocketThread

    /// Starts publishing. A detector gets a heartbeat as soon as it is connected, whatever the interval.
    /// - Throws: `InvalidName`, `LabelsTooLong`, `InvalidInterval` (also for the pulse timeout), `NoEndpoint`, or `ZeroMQError` if an endpoint cannot be used.
    public init(_ configuration: Configuration) throws {
        let interval = configuration.interval.nanoseconds
        guard interval > 0 else { throw InvalidInterval(interval: configuration.interval) }
        if let time = configuration.pulseTimeout, time <= .zero { throw InvalidInterval(interval: time) }
        guard !configuration.connect.isEmpty || !configuration.bind.isEmpty else { throw NoEndpoint() }
        let announcement = try NodeAnnouncement(identity: configuration.identity, labels: configuration.labels)
        let incarnation =
            configuration.incarnation ?? UInt32(truncatingIfNeeded: WallClock.now / 1_000_000_000)
        let sender = try HeartbeatSender(
            connect: configuration.connect, bind: configuration.bind, interval: configuration.interval)
        boundEndpoints = sender.boundEndpoints
        self.incarnation = incarnation
        let (end, state) = (try WakeUp(), PublisherState(pulseTimeout: configuration.pulseTimeout))
        (self.end, self.state) = (end, state)
        let beat = Heartbeat(
            key: NodeKey(of: configuration.identity), incarnation: incarnation, sequence: 0, sent: 0,
            announcedInterval: interval)
        let timer = try DeadlineTimer()
        let loop = HeartbeatLoop(
            beat, announcing: announcement, through: sender, sharing: state, until: end, timer: timer)
        thread = try SocketThread(name: "phi-beat", owning: loop) { loop in
            var loop = loop
            // An error here means that the context was shut down, so no peer is left to send to.
            try? loop.run(hasClockIncarnation: configuration.incarnation == nil)
        }
    }

    /// Starts publishing to the detectors at these endpoints.
    /// - Throws: As `init(_:)`.
    public convenience init(group: String, node: String, to endpoints: [Endpoint], every interval: Duration) throws {
        var configuration = Configuration(identity: try NodeIdentity(group: group, name: node), interval: interval)
        configuration.connect = endpoints
        try self.init(configuration)
    }

    deinit { end.signal() }

    /// Whether a detector has subscribed to this node. False for long means that none runs at these endpoints, or none that owns its shard.
    public var isSubscribed: Bool { state.isSubscribed.load(ordering: .relaxed) }

    /// Waits until a heartbeat has gone to a connected detector, so that a crash from now on is reported.
    ///
    /// It also lets the second of the start pass, so that a successor has another incarnation. Heartbeats go on in any case.
    ///
    /// - Returns: False if no detector has got a heartbeat within the time, or before the task was cancelled.
    @discardableResult
    public func waitUntilKnown(within time: Duration = .seconds(5)) async -> Bool {
        let end = MonotonicClock.now + time
        while shouldWaitToBeKnown(until: end), (try? await Task.sleep(for: .milliseconds(10))) != nil {}
        return isKnown
    }

    /// Like the asynchronous `waitUntilKnown(within:)`, but it blocks the thread.
    @discardableResult
    public func waitUntilKnown(within time: Duration = .seconds(5)) -> Bool {
        let end = MonotonicClock.now + time
        while shouldWaitToBeKnown(until: end) { usleep(10_000) }
        return isKnown
    }

    /// libzmq writes on its own thread, and does not say when it has. So a heartbeat gets some time to leave.
    private var isKnown: Bool {
        state.firstDelivery.load(ordering: .relaxed) <= (MonotonicClock.now - .milliseconds(50)).nanoseconds
    }

    private func shouldWaitToBeKnown(until end: Instant) -> Bool {
        let isFirstSecond = UInt32(truncatingIfNeeded: WallClock.now / 1_000_000_000) == incarnation
        return MonotonicClock.now < end && (isFirstSecond || !isKnown)
    }

    /// Sends a goodbye and stops, so that the node's silence does not count as a failure. Returns when the goodbye has
    /// been sent, within half a second.
    ///
    /// A node that has just started first waits for its connections, so that detectors get its heartbeat and the goodbye. It
    /// also lets the second of its start pass, so that a successor has another incarnation. That can take a second in all.
    public func leave() { stop(reporting: .leaving) }

    /// Like the synchronous `leave()`, without blocking the thread of the task.
    public func leave() async { await offPool { $0.leave() } }

    /// Says goodbye. With a time, detectors suspect the node if it is not back by then.
    package func leave(backWithin time: Duration?) async {
        state.absence.withLock { $0 = time }
        await leave()
    }

    /// Reports that the node failed, and stops. Detectors suspect it at once, and not only after its timeout.
    ///
    /// It also gets through after a life of milliseconds: like `leave()`, it waits for connections that are under way, here for up to a
    /// second.
    public func fail() async { await offPool { $0.stop(reporting: .failed) } }

    private func stop(reporting report: Heartbeat.Report) {
        state.lastReport.withLock { $0 = $0 ?? report }
        stop()
    }

    /// Says that the application works. Needed only with a `pulseTimeout`: call it from where the application does its work, several times
    /// within that time. After a longer break, heartbeats resume, and the break shows as missing heartbeats of the same start.
    public func pulse() { state.pulse() }

    /// Runs a call that waits on a thread of its own.
    fileprivate func offPool(_ body: @escaping @Sendable (HeartbeatPublisher) -> Void) async {
        await withCheckedContinuation { continuation in
            let thread = try? SocketThread(name: "phi-leave") { [self] in
                body(self)
                continuation.resume()
            }
            guard thread == nil else { return }
            body(self)
            continuation.resume()
        }
    }

    /// Stops without a goodbye, like a crash.
    public func stop() {
        end.signal()
        thread.join()
    }
}

/// Publishes a node's heartbeats while `body` runs.
///
/// ```swift
/// try await withHeartbeat(group: "edge", node: "edge-1") { _ in try await serve() }
/// ```
///
/// If the body returns or is cancelled, the node says goodbye. If it throws another error, the node falls silent, and is suspected.
///
/// - Parameters:
///   - pulseTimeout: As in `HeartbeatPublisher.Configuration`.
///   - body: It gets the publisher, for `pulse()` and `isSubscribed`.
/// - Throws: What the body throws, and what `HeartbeatPublisher.init` throws.
public func withHeartbeat<Result>(
    group: String, node: String, to endpoints: [Endpoint] = ["tcp://127.0.0.1:7710"],
    every interval: Duration = .seconds(1), pulseTimeout: Duration? = nil,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (HeartbeatPublisher) async throws -> Result
) async throws -> Result {
    var configuration = HeartbeatPublisher.Configuration(
        identity: try NodeIdentity(group: group, name: node), interval: interval)
    (configuration.connect, configuration.pulseTimeout) = (endpoints, pulseTimeout)
    let publisher = try HeartbeatPublisher(configuration)
    do {
        let result = try await body(publisher)
        await publisher.leave()
        return result
    } catch {
        // Libraries have errors of their own for cancellation.
        if error is CancellationError || Task.isCancelled {
            await publisher.leave()
        } else {
            await publisher.offPool { $0.stop() }
        }
        throw error
    }
}

/// A duration that must be above 0 is not.
public struct InvalidInterval: Error, Hashable, Sendable, CustomStringConvertible {
    /// The duration that was given.
    public let interval: Duration
    public var description: String {
        "invalid interval \(interval): give a duration above 0, such as 1s"
    }
}

/// A publisher without an endpoint would never be heard.
public struct NoEndpoint: Error, Hashable, Sendable, CustomStringConvertible {
    package init() {}
    public var description: String { "no endpoint to connect to or to bind: give one, such as tcp://127.0.0.1:7710" }
}
