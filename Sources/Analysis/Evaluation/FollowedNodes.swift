import PhiAccrual

/// The last gaps of a few nodes, with the φ and the timeout that the first level gave each. It serves live detectors and replays alike.
package struct FollowedNodes: Sendable {
    private struct Node {
        let key: NodeKey
        var gaps: [JudgedGap] = []
        var until: Instant
        /// Whether a failure was reported in the present silence.
        var isReported = false
    }
    private var nodes: [Node] = []

    /// Each heartbeat is compared with all of them.
    package static let maxNodes = 16
    package static let maxGaps = 1200

    package init() {}

    package var isEmpty: Bool { nodes.isEmpty }
    /// The oldest first; nil if the node is not followed.
    package subscript(key: NodeKey) -> [JudgedGap]? { nodes.first { $0.key == key }?.gaps.suffix(Self.maxGaps) }

    /// Begins or extends. If there is no room, the node that would end first makes room.
    package mutating func follow(_ key: NodeKey, until end: Instant) {
        if let index = nodes.firstIndex(where: { $0.key == key }) {
            return nodes[index].until = max(nodes[index].until, end)
        }
        nodes = nodes.sorted { $0.until < $1.until }.suffix(Self.maxNodes - 1) + [Node(key: key, until: end)]
    }

    /// Adds what a replay found of the time before the node was followed.
    package mutating func prepend(_ earlier: [JudgedGap], of key: NodeKey) {
        guard let index = nodes.firstIndex(where: { $0.key == key }) else { return }
        nodes[index].gaps.insert(contentsOf: earlier, at: 0)
    }

    /// Passes heartbeats to the detector, and notes the gaps that they end.
    package mutating func pass(
        _ batch: Span<Heartbeat>, to detector: inout Detector, at now: Instant, into events: inout [Event]
    ) {
        nodes.removeAll { $0.until < now }
        var start = 0
        for position in batch.indices {
            let heartbeat = batch[position]
            guard let index = nodes.firstIndex(where: { $0.key == heartbeat.key }) else { continue }
            detector.receive(batch.extracting(start..<position), at: now, into: &events)
            start = position + 1
            let gap = Self.gap(endedBy: heartbeat, isReported: nodes[index].isReported, in: detector, at: now)
            let outcome = detector.receive(heartbeat, at: now, into: &events)
            note(gap, outcome, of: index)
        }
        detector.receive(batch.extracting(start..<batch.count), at: now, into: &events)
    }

    /// Passes any input to the detector.
    package mutating func pass(_ input: DetectorInput, to detector: inout Detector, into events: inout [Event]) {
        if case .heartbeats(let batch, let now) = input {
            return pass(batch.span, to: &detector, at: now, into: &events)
        }
        guard case .ping(let ping, let now) = input, let index = nodes.firstIndex(where: { $0.key == ping.key }) else {
            return detector.apply(input, into: &events)
        }
        let status = ping.report == .succeeded ? detector.status(of: ping.key, at: now) : nil
        let gap = status.flatMap {
            Self.gap(after: $0, lost: 0, isReported: nodes[index].isReported, in: detector, at: now)
        }
        if let outcome = detector.receive(ping, at: now, into: &events) { note(gap, outcome, of: index) }
    }

    private mutating func note(_ gap: JudgedGap?, _ outcome: HeartbeatOutcome, of index: Int) {
        if outcome.isNew || outcome == .failureReport { nodes[index].isReported = !outcome.isNew }
        guard outcome.isNew, let gap else { return }
        nodes[index].gaps.append(gap)
        if nodes[index].gaps.count >= 2 * Self.maxGaps { nodes[index].gaps.removeFirst(Self.maxGaps) }
    }

    /// Nil for the first heartbeat of a start, for reports that the node is down, and for a silence that had another cause.
    private static func gap(
        endedBy heartbeat: Heartbeat, isReported: Bool, in detector: Detector, at now: Instant
    )
        -> JudgedGap?
    {
        guard !heartbeat.isLeaving, heartbeat.report != .failed,
            let status = detector.status(of: heartbeat.key, at: now),
            status.incarnation == heartbeat.incarnation, let sequence = status.sequence
        else { return nil }
        let lost = max(1, Int64(Int32(bitPattern: heartbeat.sequence &- sequence))) - 1
        return gap(after: status, lost: lost, isReported: isReported, in: detector, at: now)
    }

    private static func gap(
        after status: NodeStatus, lost: Int64, isReported: Bool, in detector: Detector, at now: Instant
    ) -> JudgedGap? {
        guard let last = status.lastArrival, let level = status.levels.first else { return nil }
        let isExempt = detector.isSilenceExempt(of: status.key, at: now)
        guard level.verdict == .suspected || !isExempt else { return nil }
        // A node may be followed from the middle of a suspicion on, so the facts come from its status, and not from events.
        let isLate = level.verdict == .suspected && level.deadline.map { $0 <= now } ?? true
        let isLong = SuspicionEnding.lastLevel(of: status.levels.count).map { status.levels[$0].verdict == .suspected }
        let isClosed = level.deadline.map { ($0 - last).nanoseconds < level.timeout ?? 0 } ?? false
        let ending = SuspicionEnding(
            cause: isReported ? .failureReported : isClosed ? .connectionClosed : .timeout,
            isAway: isExempt || isLong == true || status.job?.hasMissedRun == true)
        return JudgedGap(
            end: now.nanoseconds, seconds: (now - last).nanoseconds.seconds,
            lost: lost, phi: status.phi,
            timeout: level.timeout?.seconds,
            thresholdPhi: detector.inspector.thresholdPhi(of: status.key, level: 0),
            isLate: isLate, ending: isLate || isReported ? ending : nil)
    }
}
