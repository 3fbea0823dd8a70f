import Logging
import PhiAccrual
import PhiEventLoop
import PhiHeartbeatProtocol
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
    /// Subscribes to everything, so that frames that are no heartbeats are counted.
    static let subscription: [UInt8] = [1]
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
    /// Repetitions of the subscription. Each costs a message to every node, and a heartbeat from it.
    private var repetitions = Pacer()
    private var message = Message()
    private var counts: RelayCounts
    private var malformed = RateLimitedLog<MalformedHeartbeat>()
    private var lost = RateLimitedLog<Lost>()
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
            let due = receiver.isBound ? repetitions.due : MonotonicClock.now + Self.bindingInterval
            try loop.wait(until: due, restingUntil: restEnd)
            let now = MonotonicClock.now
            if loop.isReadable(resetSlot) { resetReceiver(at: now) }
            if !receiver.isBound { _ = receiver.bindAgain(at: now) }
            try forwardSubscriptions(at: now)
            restEnd = rests.rest(after: try forward(at: now), since: now)
            if !receiver.areConnectionsQuiet { try logRefusals(at: now) }
            if loop.isStopped { return }
        }
    }

    /// Closes the connections of all nodes, because what they sent fills the memory.
    private mutating func resetReceiver(at now: Instant) {
        _ = resets.drain()
        // Without a file descriptor for another socket, this one stays.
        guard (try? receiver.reset(at: now, in: &loop)) != nil else { return }
        logger.warning("closed the connections of all nodes, which filled the memory; they connect again")
    }

    /// A detector that subscribes does not know the nodes yet.
    private mutating func forwardSubscriptions(at now: Instant) throws(ZeroMQError) {
        for (index, sender) in senders.enumerated() where try sender.drainSubscriptions() {
            repetitions.request()
            subscribed.count(index, at: now) { [logger, counts] _ in
                logger.info(
                    "detector connected and subscribed to heartbeats",
                    metadata: ["detector": "\(counts.detectors[index].endpoint)"])
            }
        }
        // Publishers that watch for subscriptions (`HeartbeatSender`) see every repetition, and send a heartbeat with
        // their name; a PUB socket ignores a subscription that it knows.
        if repetitions.admit(at: now) { try receiver.send(Self.subscription) }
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
        do throws(MalformedHeartbeat) {
            // The announcement at the end of a long frame is left to the detector, which parses it only when it
            // changes.
            key = try message.withUnsafeBytes { (bytes) throws(MalformedHeartbeat) in
                if let frame = SideFrame(decoding: bytes) { return frame.node.key }
                return try HeartbeatFrame.decode(bytes).heartbeat.key
            }
            if try gate?.admits(message, of: key) == false { return explainRefusal(of: key, at: now) }
        } catch { return malformed.dropped(for: error, at: now, logger: logger) }
        counts.heartbeats += 1
        // Copied: a long frame that is forwarded as it is keeps 8 KiB of libzmq's memory in use while it is pending.
        for (index, sender) in senders.enumerated() {
            if !sender.isSubscribed {
                counts.detectors[index].absent += 1
            } else if !sender.wants(key) {
                counts.detectors[index].unwanted += 1
            } else if try message.withUnsafeBytes({ (bytes) throws(ZeroMQError) in try sender.send(bytes) }) {
                counts.detectors[index].sent += 1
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
