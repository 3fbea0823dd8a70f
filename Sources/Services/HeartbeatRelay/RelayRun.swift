import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiReceivingService
import PhiZeroMQ

/// The thread of a relay: it owns all sockets.
///
/// One turn: wait, forward everything that has arrived, rest while more heartbeats gather. libzmq writes to a
/// connection whatever is pending for it, so heartbeats that are forwarded together are sent together.
struct RelayRun: ~Copyable {
    /// Frames per turn, so that subscriptions and a stop are handled.
    private static let framesPerTurn = 4096
    /// How often to try to bind after a reset.
    private static let bindingInterval: Duration = .milliseconds(100)
    /// How often to ask whether the detectors have answered, while reports wait for that.
    private static let confirmationInterval: Duration = .milliseconds(50)
    /// A quick restart of a detector needs no warning.
    private static let timeOfRestart: Duration = .seconds(3)
    private enum Loss: String { case absent, slow }
    private struct Lost: Hashable {
        var detector: Int
        var reason: Loss
    }

    private var loop: EventLoop
    private var receiver: NodeListener
    /// Asks for a reset of the socket to which nodes connect.
    private let resets: Mailbox<Void>
    private let resetSlot: Int
    private let senders: [RelaySender]
    private var rests: RestRule
    private let published: PublishedCounts
    private let delivered: DeliveredBytes
    /// Received in this turn, by descriptor, while this is counted.
    private var received: [Int32: Int]?
    private let logger: Logger
    /// Nil without keys.
    private var gate: RelayGate?
    private let audit: AuditTrail
    private var subscription = RelayedSubscription()
    private var reports = UnconfirmedReports()
    private var nextConfirmation = Instant(nanoseconds: .min)
    /// When to warn that no detector is connected; nil while one is, and after the warning.
    private var warningDue: Instant? = MonotonicClock.now + timeOfRestart
    private var message = Message()
    private var counts: RelayCounts
    private var malformed = RateLimitedLog<MalformedHeartbeat>()
    private var lost = RateLimitedLog<Lost>()
    private var lostReports = RateLimitedLog<Int>()
    private var subscribed = RateLimitedLog<Int>()
    private var refusals = RateLimitedLog<Int32>()

    init(
        receiver: consuming NodeListener, resets: Mailbox<Void>, senders: [RelaySender], gather: Duration,
        published: PublishedCounts, delivered: DeliveredBytes, access: AccessControl, logger: Logger, stop: WakeUp
    ) {
        loop = EventLoop(until: stop)
        resetSlot = loop.add(resets)
        receiver.add(to: &loop)
        for sender in senders { sender.add(to: &loop) }
        self.receiver = receiver
        (self.resets, gate, audit) = (resets, RelayGate(access), access.audit)
        (self.senders, self.published, self.delivered, self.logger) = (senders, published, delivered, logger)
        rests = RestRule(longest: gather, at: MonotonicClock.now)
        counts = published.counts.withLock { $0 }
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        var restEnd: Instant?
        while true {
            try loop.wait(until: wakeUp, restingUntil: restEnd)
            let now = MonotonicClock.now
            if loop.isReadable(resetSlot) { resetReceiver(at: now) }
            if !receiver.isBound { _ = receiver.bindAgain(at: now) }
            try forwardSubscriptions(at: now)
            restEnd = rests.rest(after: try forward(at: now), since: now)
            if !receiver.areConnectionsQuiet { try logRefusals(at: now) }
            if loop.isStopped { break }
        }
        if case let count = reports.unsentCount, count > 0 {
            logger.warning(
                "dropped \(counted(count, "report")) of jobs or nodes: the relay stops, and their detector is not connected",
                metadata: ["count": "\(count)"])
        }
        for sender in senders { try sender.lingerOnClose() }
    }

    private var hasDetector: Bool { senders.contains(where: \.isSubscribed) }

    private var wakeUp: Instant? {
        guard receiver.isBound else { return MonotonicClock.now + Self.bindingInterval }
        guard hasDetector else { return warningDue }
        guard !reports.isEmpty else { return subscription.due }
        return min(nextConfirmation, subscription.due ?? nextConfirmation)
    }

    /// Closes the connections of all nodes, because what they sent fills the memory.
    private mutating func resetReceiver(at now: Instant) {
        _ = resets.drain()
        // Without a file descriptor for another socket, this one stays.
        guard (try? receiver.reset(at: now, in: &loop)) != nil else { return }
        subscription.noteReset()
        logger.warning("closed the connections of all nodes, which filled the memory; they connect again")
    }

    /// A detector that subscribes does not know the nodes yet.
    private mutating func forwardSubscriptions(at now: Instant) throws(ZeroMQError) {
        let hadDetector = hasDetector
        for (index, sender) in senders.enumerated() {
            let (hasConnected, hasSubscribed) = try sender.update()
            if hasConnected { reports.noteNewConnection(to: index) }
            guard hasSubscribed else { continue }
            subscription.noteSubscriptionOfDetector()
            // Older reports must arrive before newer frames.
            nextConfirmation = now
            subscribed.count(index, at: now) { [logger, counts] _ in
                logger.info(
                    "detector connected and subscribed to heartbeats",
                    metadata: ["detector": "\(counts.detectors[index].endpoint)"])
            }
        }
        if !reports.isEmpty, now >= nextConfirmation { confirmReports(at: now) }
        // Publishers that watch for subscriptions (`HeartbeatSender`) see every repetition, and send a heartbeat with
        // their name; a PUB socket ignores a subscription that it knows.
        for message in subscription.dequeueMessages(hasDetector: hasDetector, at: now) { try receiver.send(message) }
        if hadDetector != hasDetector { warningDue = hadDetector ? now + Self.timeOfRestart : nil }
        guard let due = warningDue, now >= due else { return }
        warningDue = nil
        logger.warning(
            "no detector is connected, so the relay takes no heartbeats from its nodes",
            metadata: ["detector": "\(counts.detectors.map(\.endpoint.address).joined(separator: ","))"])
    }

    private mutating func confirmReports(at now: Instant) {
        nextConfirmation = now + Self.confirmationInterval
        for (index, sender) in senders.enumerated() {
            if let instant = sender.answeredUntil(at: now) { reports.noteAnswer(of: index, toAllSentUntil: instant) }
        }
        for (index, sender) in senders.enumerated() where sender.isSubscribed {
            reports.sendMissing(to: index, at: now) { frame, node in
                sender.wants(node) && frame.withUnsafeBytes { try? sender.send($0) } == true
            }
        }
    }

    /// Forwards pending frames. Returns their number.
    private mutating func forward(at now: Instant) throws(ZeroMQError) -> Int {
        let before = counts.detectors
        var frames = 0
        received = delivered.isCounting ? [:] : nil
        while frames < Self.framesPerTurn, let frame = try receiver.receive(into: &message) {
            frames += 1
            if received != nil { message.count(in: &received) }
            switch frame {
            case .whole: try forwardFrame(at: now)
            case .first: malformed.dropped(for: .multipart, at: now, logger: logger)
            case .skipped: break
            }
        }
        if let received { delivered.add(received) }
        for (index, (old, new)) in zip(before, counts.detectors).enumerated() {
            logLoss(Lost(detector: index, reason: .absent), times: new.absent - old.absent, at: now)
            logLoss(Lost(detector: index, reason: .slow), times: new.slow - old.slow, at: now)
        }
        counts.malformed = malformed.counts
        published.counts.withLock { $0 = counts }
        return frames
    }

    private mutating func forwardFrame(at now: Instant) throws(ZeroMQError) {
        let key: NodeKey
        let isReport: Bool
        do throws(MalformedHeartbeat) {
            // The announcement at the end of a long frame is left to the detector, which parses it only when it
            // changes.
            (key, isReport) = try message.withUnsafeBytes { (bytes) throws(MalformedHeartbeat) in
                if let frame = SideFrame(decoding: bytes) {
                    return (frame.node.key, UnconfirmedReports.mustArrive(frame))
                }
                let heartbeat = try HeartbeatFrame.decode(bytes).heartbeat
                return (heartbeat.key, UnconfirmedReports.mustArrive(heartbeat))
            }
            if try gate?.admits(message, of: key) == false { return explainRefusal(of: key, at: now) }
        } catch { return malformed.dropped(for: error, at: now, logger: logger) }
        counts.heartbeats += 1
        if isReport, !reports.append(message.bytes, of: key) { logLostReport(at: now) }
        // Copied: a long frame that is forwarded as it is keeps 8 KiB of libzmq's memory in use while it is pending.
        for (index, sender) in senders.enumerated() {
            if !sender.isSubscribed {
                counts.detectors[index].absent += 1
            } else if !sender.wants(key) {
                counts.detectors[index].unwanted += 1
            } else if try message.withUnsafeBytes({ (bytes) throws(ZeroMQError) in try sender.send(bytes) }) {
                counts.detectors[index].sent += 1
                if isReport { reports.noteSent(to: index, at: now) }
            } else {
                counts.detectors[index].slow += 1
            }
        }
    }

    private mutating func explainRefusal(of key: NodeKey, at now: Instant) {
        guard let frame = gate?.reason(forRefusing: message, of: key, at: now)?.frame else { return }
        for sender in senders where sender.isSubscribed && sender.wants(key) {
            _ = frame.withUnsafeBytes { try? sender.send($0) }
        }
    }

    private mutating func logLostReport(at now: Instant) {
        lostReports.count(0, at: now) { [logger] count in
            logger.warning(
                "dropped \(counted(count, "report")) of jobs or nodes: too many wait for a detector that is not connected",
                metadata: ["count": "\(count)"])
        }
    }

    private mutating func logLoss(_ loss: Lost, times: Int64, at now: Instant) {
        guard times > 0 else { return }
        lost.count(loss, times: times, at: now) { [logger, counts] count in
            let metadata: Logger.Metadata = [
                "detector": "\(counts.detectors[loss.detector].endpoint)", "count": "\(count)",
            ]
            switch loss.reason {
            case .absent:
                logger.warning(
                    "dropped \(counted(count, "heartbeat")): the detector is not connected", metadata: metadata)
            case .slow:
                logger.warning(
                    "dropped \(counted(count, "heartbeat")): they arrive faster than the detector receives them",
                    metadata: metadata)
            }
        }
    }

    private mutating func logRefusals(at now: Instant) throws(ZeroMQError) {
        // Bounded, so that heartbeats get their turn.
        for _ in 0..<1000 {
            guard let (event, code) = try receiver.connectionEvent() else { return }
            guard event == .acceptFailed else {
                audit.refuseHandshakeWithoutKey()
                continue
            }
            refusals.refused(for: code, at: now, alternative: "use another relay", logger: logger)
        }
    }
}
