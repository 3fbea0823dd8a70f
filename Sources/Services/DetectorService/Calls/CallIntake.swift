import Logging
import PhiAccrual
import PhiConfiguration
import PhiReceivingService

/// Brings the heartbeats that come by HTTP into the same batches as those that come by ZeroMQ. It also tells the detector when the HTTP
/// server has fallen behind.
struct CallIntake {
    private let logger: Logger
    private var numbering = CallNumbering()
    private var lastReport = Instant(nanoseconds: .min)
    /// When the first report of the present delay was made; nil while the server keeps up.
    private var behindSince: Instant?
    private var delayLog = RateLimitedLog<Bool>()

    /// The server's progress is known only to within this time.
    private static let toleratedDelay = Duration.milliseconds(150)
    private static let reportInterval = Duration.milliseconds(200)
    /// A server that hangs must not hide dead nodes for ever.
    private static let maxDelay = Duration.seconds(30)

    init(logger: Logger) { self.logger = logger }

    mutating func apply(
        _ entries: [CallInbox.Entry], through intake: inout HeartbeatIntake, to fleet: inout WatchedFleet,
        at now: Instant, into changes: inout [CallInbox.Change]
    ) {
        for start in stride(from: 0, to: entries.count, by: HeartbeatIntake.batch) {
            let batch = entries[start...].prefix(HeartbeatIntake.batch)
            for entry in batch where fleet.watches(entry.call.node.key) {
                let accepted = fleet.detector.sender(of: entry.call.node.key)
                let heartbeat = numbering.heartbeat(for: entry.call, after: accepted, at: now)
                intake.append(heartbeat, of: entry.call, for: &fleet)
            }
            intake.applyBatch(to: &fleet, at: now)
            for entry in batch { conclude(entry, in: &fleet, into: &changes) }
        }
    }

    private mutating func conclude(
        _ entry: CallInbox.Entry, in fleet: inout WatchedFleet, into changes: inout [CallInbox.Change]
    ) {
        let call = entry.call
        let key = call.node.key
        var outcome = PingOutcome.accepted
        if fleet.watches(key), fleet.detector.knows(key) {
            if entry.ticket != nil { changes.append(.admit(key)) }
            if call.report == .alive, fleet.addresses[call.node.identity] != call.peer {
                fleet.note(call.peer, of: key)
            }
        } else {
            forget(key, into: &changes)
            if !fleet.watches(key) {
                outcome = .otherShard
            } else if call.report != .leaving {
                let isFull = fleet.detector.nodeCount >= fleet.detector.configuration.capacity
                outcome = .refused(by: isFull ? .nodes : .newNodes)
            }
        }
        if let ticket = entry.ticket { changes.append(.answer(PingAnswer(ticket: ticket, outcome: outcome))) }
    }

    /// The node's next call waits for the detector again.
    mutating func forget(_ key: NodeKey, into changes: inout [CallInbox.Change]) {
        numbering.forget(key)
        changes.append(.forget(key))
    }

    /// What the detector must know before it handles deadlines; nil if the HTTP server keeps up, or its delay was just reported.
    /// Ask before the inbox is drained, because the server's progress includes the calls in it.
    mutating func queue(readUntil: Instant?, at now: Instant) -> QueuedHeartbeats? {
        guard let readUntil, now - readUntil > Self.toleratedDelay else {
            behindSince = nil
            return nil
        }
        guard now >= lastReport + Self.reportInterval else { return nil }
        lastReport = now
        warnIfLasting(delay: now - readUntil, at: now)
        return QueuedHeartbeats(
            of: numbering.nodes, since: max(readUntil, now - Self.maxDelay), until: now + Self.reportInterval * 1.5)
    }

    /// After a pause of the whole process, the server seems to be behind for a moment.
    private mutating func warnIfLasting(delay: Duration, at now: Instant) {
        let since = behindSince ?? now
        behindSince = since
        guard now - since >= .seconds(1), delay >= .seconds(1) else { return }
        delayLog.count(true, at: now) { [logger] _ in
            logger.warning(
                """
                the HTTP server is \(delay.nanoseconds.seconds.formattedDuration) behind; \
                nodes that send by HTTP are suspected that much later
                """,
                metadata: ["seconds": "\(delay.nanoseconds.seconds)"])
        }
    }
}
