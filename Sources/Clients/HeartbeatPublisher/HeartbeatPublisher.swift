import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiInvitations
import PhiPlatform
import PhiZeroMQ

/// Publishes one node's heartbeats from its own thread, and never blocks the application.
///
/// ```swift
/// let publisher = try HeartbeatPublisher(group: "edge", node: "edge-1")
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
        /// Detectors to connect to. If this and `bind` are empty, the node finds its detectors as the command `phi` does.
        public var connect: [Endpoint] = []
        /// Endpoints to bind, for detectors that connect to their nodes.
        public var bind: [Endpoint] = []
        /// Number of this start; nil uses the Unix time in seconds.
        public var incarnation: UInt32?
        /// Heartbeats stop, without a goodbye, while `pulse()` was not called for this long. So an application that hangs does not stay
        /// trusted. Nil: heartbeats do not depend on it.
        public var pulseTimeout: Duration?
        /// False if the program says itself whether a goodbye is a stop.
        package var notesSigterm = true

        /// - Parameter interval: Spacing of heartbeats: above 0.
        public init(identity: NodeIdentity, interval: Duration) {
            (self.identity, self.interval) = (identity, interval)
        }
    }

    /// The node’s group and name.
    public let identity: NodeIdentity
    /// The bound endpoints, with wildcards resolved.
    public let boundEndpoints: [Endpoint]
    /// Number of this start.
    public let incarnation: UInt32
    private let end: WakeUp
    private let state: PublisherState
    private let thread: SocketThread

    /// A refusal is known at once, but its warning waits so that the program can call `log(to:)` first.
    private static let timeToSetHook = Duration.milliseconds(250)

    /// Starts publishing. A detector gets a heartbeat as soon as it is connected, whatever the interval.
    /// - Throws: `InvalidName`, `LabelsTooLong`, `InvalidInterval` (also for the pulse timeout), or `ZeroMQError` if an endpoint cannot be used.
    public init(_ configuration: Configuration) throws {
        let interval = configuration.interval.nanoseconds
        guard interval > 0 else { throw InvalidInterval(interval: configuration.interval) }
        if let time = configuration.pulseTimeout, time <= .zero { throw InvalidInterval(interval: time) }
        let search = DetectorSearch(for: .heartbeats, node: configuration.identity, note: printWarning)
        let onlyBinds = configuration.connect.isEmpty && !configuration.bind.isEmpty
        let detectors = onlyBinds ? [] : search.connections(given: configuration.connect)
        let refusals = (detectors + configuration.bind).map(search.refusal)
        let refusal = refusals.contains(nil) ? nil : refusals[0]
        let announcement = try NodeAnnouncement(identity: configuration.identity, labels: configuration.labels)
        let incarnation =
            configuration.incarnation ?? UInt32(truncatingIfNeeded: WallClock.now / 1_000_000_000)
        let sender = try HeartbeatSender(
            connect: detectors, bind: configuration.bind, interval: configuration.interval)
        boundEndpoints = sender.boundEndpoints
        self.incarnation = incarnation
        identity = configuration.identity
        end = try WakeUp()
        state = try PublisherState(
            announcement, pulseTimeout: configuration.pulseTimeout, refusal: refusal,
            notesSigterm: configuration.notesSigterm)
        let reception = Reception(
            problem: refusal ?? (detectors + sender.boundEndpoints).noDetectorSentence,
            patience: refusal == nil ? .seconds(3) : Self.timeToSetHook)
        let beat = Heartbeat(
            key: NodeKey(of: configuration.identity), incarnation: incarnation, sequence: 0, sent: 0,
            announcedInterval: interval)
        let timer = try DeadlineTimer()
        let loop = HeartbeatLoop(
            beat, reception: reception, through: sender, sharing: state, until: end, timer: timer)
        thread = try SocketThread(name: "phi-beat", owning: loop) { loop in
            var loop = loop
            // An error here means that the context was shut down, so no peer is left to send to.
            try? loop.run(hasClockIncarnation: configuration.incarnation == nil)
        }
        OwnNodes.add(identity)
    }

    /// Starts publishing.
    ///
    /// - Parameters:
    ///   - endpoints: By default, the node finds its detectors as the command `phi` does.
    ///   - labels: Describe the node, such as its address.
    ///   - pulseTimeout: As in `Configuration`.
    /// - Throws: As `init(_:)`, and `NoEndpoint` if the list of endpoints is empty.
    public convenience init(
        group: String, node: String, to endpoints: [Endpoint]? = nil, every interval: Duration = .seconds(1),
        labels: [String: String] = [:], pulseTimeout: Duration? = nil
    ) throws {
        guard endpoints != [] else { throw NoEndpoint() }
        var configuration = Configuration(identity: try NodeIdentity(group: group, name: node), interval: interval)
        configuration.connect = endpoints ?? []
        configuration.labels = labels
        configuration.pulseTimeout = pulseTimeout
        try self.init(configuration)
    }

    /// Starts publishing to the detectors at these endpoints.
    public convenience init(group: String, node: String, to endpoints: [Endpoint], every interval: Duration) throws {
        try self.init(group: group, node: node, to: endpoints, every: interval, labels: [:])
    }

    deinit {
        end.signal()
        OwnNodes.remove(identity)
    }

    /// What the node announces about itself at present.
    public var labels: [String: String] { state.announcement.withLock { $0.labels } }

    /// Replaces all labels, and sends them at once. The node stays the same member, and subscribers get `updated`.
    /// - Throws: `LabelsTooLong`. The node then keeps its labels.
    public func setLabels(_ labels: [String: String]) throws {
        let announcement = try NodeAnnouncement(identity: identity, labels: labels)
        state.announcement.withLock { $0 = announcement }
        state.relabelling.signal()
    }

    /// Calls `hook` when no detector has heard the node for three seconds, and when one does again. By default, the warning goes to
    /// standard error. A slow hook delays no heartbeat.
    public func log(to hook: @escaping @Sendable (LogMessage) -> Void) { state.log.hook.withLock { $0 = hook } }

    /// Sets the hook, unless the program has chosen one.
    package func logByDefault(to hook: @escaping @Sendable (LogMessage) -> Void) {
        state.log.hook.withLock { if $0 == nil { $0 = hook } }
    }

    /// Whether a detector has subscribed to this node. False for long means that none runs at these endpoints, or none that owns its shard.
    public var isSubscribed: Bool { state.isSubscribed.load(ordering: .relaxed) }

    /// Waits until a heartbeat has gone to a connected detector, so that a crash from now on is reported.
    ///
    /// It also lets the second of the start pass, so that a successor has another incarnation. Heartbeats go on in any case.
    ///
    /// - Returns: False if no detector has got a heartbeat within the time, or before the task was cancelled. It is also false if the
    ///   machine’s invitation does not cover the node.
    @discardableResult
    public func waitUntilKnown(within time: Duration = .seconds(5)) async -> Bool {
        let end = endOfWait(within: time)
        while shouldWaitToBeKnown(until: end), (try? await Task.sleep(for: .milliseconds(10))) != nil {}
        return isKnown
    }

    /// Like the asynchronous `waitUntilKnown(within:)`, but it blocks the thread.
    @discardableResult
    public func waitUntilKnown(within time: Duration = .seconds(5)) -> Bool {
        let end = endOfWait(within: time)
        while shouldWaitToBeKnown(until: end) { usleep(10_000) }
        return isKnown
    }

    /// A node that is refused waits only until it has said so.
    private func endOfWait(within time: Duration) -> Instant {
        MonotonicClock.now + (state.refusal == nil ? time : min(time, Self.timeToSetHook * 2))
    }

    /// libzmq writes on its own thread, and does not say when it has. So a heartbeat gets some time to leave.
    private var isKnown: Bool {
        guard state.refusal == nil else { return false }
        return state.firstDelivery.load(ordering: .relaxed) <= (MonotonicClock.now - .milliseconds(50)).nanoseconds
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
    ///
    /// If the process has got SIGTERM, the goodbye says that the node was stopped. Otherwise it says that the node has finished its
    /// work. Only a stop can leave a group without a node in a way that alerts.
    public func leave() { leave(stopped: state.hasGotSigterm) }

    /// Like the synchronous `leave()`, without blocking the thread of the task.
    public func leave() async { await offPool { $0.leave() } }

    /// Like `leave()`, for a program that knows better whether it was stopped, for example because it calls `sigwait`.
    public func leave(stopped: Bool) {
        stop(with: .init(report: .leaving, reason: stopped ? .stop(of: identity) : nil))
    }

    /// Like the synchronous `leave(stopped:)`, without blocking the thread of the task.
    public func leave(stopped: Bool) async { await offPool { $0.leave(stopped: stopped) } }

    /// Says that the node was stopped. Detectors suspect it if it is not back within the time.
    package func leave(backWithin time: Duration) async {
        await offPool { $0.stop(with: .init(report: .leaving, reason: .stop(of: $0.identity, backWithin: time))) }
    }

    /// The program is being stopped. If its work hangs, the node falls silent, because a goodbye would end the suspicion.
    package func noteRequestToStop() {
        if !state.isWorking(at: MonotonicClock.now.nanoseconds) { state.wasHung.store(true, ordering: .relaxed) }
    }

    /// Reports that the node failed, and stops. Detectors suspect it at once, and not only after its timeout.
    ///
    /// It also gets through after a life of milliseconds: like `leave()`, it waits for connections that are under way, here for up to a
    /// second.
    public func fail() async { await offPool { $0.stop(with: .init(report: .failed)) } }

    /// Like `fail()`. Events and alerts quote the first 200 bytes of the reason.
    public func fail(reason: String) async {
        await offPool { $0.stop(with: .init(report: .failed, reason: FailureReason(reason, of: $0.identity))) }
    }

    private func stop(with last: PublisherState.LastWord) {
        let hidesHang = last.report == .leaving && state.wasHung.load(ordering: .relaxed)
        if !hidesHang { state.lastWord.withLock { $0 = $0 ?? last } }
        stop()
        state.log.deliver()
    }

    /// Says that the application works. Needed only with a `pulseTimeout`: call it from where the application does its work, several times
    /// within that time. After a longer break, heartbeats resume, and the break shows as missing heartbeats of the same start.
    public func pulse() { state.pulse() }

    /// Runs a call that waits on a thread of its own.
    private func offPool(_ body: @escaping @Sendable (HeartbeatPublisher) -> Void) async {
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
