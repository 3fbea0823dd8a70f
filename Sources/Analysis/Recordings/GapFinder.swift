import PhiAccrual
import PhiArrivals

/// Why the time between two heartbeats of a node is no gap.
enum SilenceCause: CaseIterable {
    case restart, goodbye, failure, forgetting, pause, detectorPause, downtime

    var phrase: String {
        switch self {
        case .restart: "before a restart of the node"
        case .goodbye: "after a goodbye"
        case .failure: "with a failure report"
        case .forgetting: "after 'phi forget'"
        case .pause: "in a pause of the node"
        case .detectorPause: "while the detector was paused or overloaded"
        case .downtime: "while nothing was recorded"
        }
    }
}

/// Turns the inputs of a recording into arrivals, and says of each whether it ends a gap.
///
/// A gap lies between two fresh heartbeats of one life of a node, while the node should send and the recorder listened. A
/// silence of many nodes is a gap like any other: whether to hold their suspicions is a detector's decision.
///
/// Times are Unix nanoseconds and never decrease. Between files without downtime, they follow the monotonic clock.
struct GapFinder {
    /// By the index of the node.
    private(set) var names: [String] = []
    /// Number of silences that were no gaps, by their first cause.
    private(set) var exemptions: [SilenceCause: Int] = [:]

    private struct Node {
        var incarnation: UInt32
        var sequence: UInt32
        /// `sequence`, continued beyond 2³².
        var number: Int64
        var arrival: Int64  // ns
        /// A sequence number that was too far ahead, since the last fresh heartbeat.
        var jump: UInt32?
        var cause: SilenceCause?
    }
    private let knownNames: [NodeKey: String]
    private var nodes: [Node] = []
    private var indices: [NodeKey: Int] = [:]
    /// The nodes whose pause is not known to have ended.
    private var paused: Set<NodeKey> = []
    /// It knows which heartbeats are fresh, when pauses end, and which silences a detector causes. Its verdicts are not used.
    private var detector = Detector(
        .init(levels: [.suspect(.phi(8))], model: DetectorSpec(FixedModel.Parameters()), capacity: Int(Int32.max)))
    private var events: [Event] = []
    private var timestampUncertainty: Int64 = 0  // ns
    private var offset: Int64 = 0  // ns, from an instant of the present file to Unix time
    /// The latest time so far; nil before the first file.
    private(set) var latest: Instant?
    /// The last fresh heartbeat or goodbye, as an instant of its file.
    private var lastArrival: Instant?

    /// - Parameter names: A node without a name is called by its key.
    init(names: [NodeKey: String]) { knownNames = names }

    /// Starts a file. It continues the one before if its checkpoint has the last arrival of that file.
    mutating func begin(_ header: RecordingHeader, _ checkpoint: CheckpointSummary, into items: inout [TraceItem]) {
        guard lastArrival == nil || checkpoint.lastArrival != lastArrival else { return }
        // The wall clock may have been set back.
        let start = Instant(nanoseconds: max(header.createdAt, latest?.nanoseconds ?? .min))
        if let latest, !nodes.isEmpty {
            items.append(.downtime(from: latest.nanoseconds, to: start.nanoseconds))
            for index in nodes.indices { exempt(index, by: .downtime) }
        }
        offset = start.nanoseconds.subtractingSaturated(header.start.nanoseconds)
        lastArrival = nil
        let now = advance(to: header.start)
        timestampUncertainty = checkpoint.timestampUncertainty
        let ended = paused.subtracting(checkpoint.pauses.map(\.key))
        for key in ended.sorted(by: { $0.rawValue < $1.rawValue }) { resume(key, at: now, into: &items) }
        for (key, planned) in checkpoint.pauses { pause(key, planned, at: now, into: &items) }
    }

    mutating func apply(_ input: DetectorInput, into items: inout [TraceItem]) {
        switch input {
        case .heartbeats(let heartbeats, let instant):
            let now = advance(to: instant)
            for heartbeat in heartbeats where receive(heartbeat, at: now, into: &items) { lastArrival = instant }
        case .ping(let ping, let instant) where ping.report != .started:
            if receive(ping, at: advance(to: instant), into: &items) { lastArrival = instant }
        case .ignoredSilence(let start, let end):
            detector.ignoreSilence(from: time(of: start), to: time(of: end))
            items.append(.detectorPause(from: time(of: start).nanoseconds, to: time(of: end).nanoseconds))
        case .timestampUncertainty(let nanoseconds): timestampUncertainty = nanoseconds
        case .pause(let key, let until, let reason, let endsWhenHeard, let instant):
            let planned = Pause(until: until, reason: reason, endsWhenHeard: endsWhenHeard)
            pause(key, planned, at: advance(to: instant), into: &items)
        case .resumption(let key, let instant): resume(key, at: advance(to: instant), into: &items)
        case .forgetting(let key, let instant):
            let now = advance(to: instant)
            resume(key, at: now, into: &items)
            detector.apply(.forgetting(key, at: now), into: &events)
            if let index = indices[key] { exempt(index, by: .forgetting) }
        default: if let instant = input.instant { _ = advance(to: instant) }
        }
    }

    // MARK: Time

    private func time(of instant: Instant) -> Instant {
        Instant(nanoseconds: instant.nanoseconds.addingSaturated(offset))
    }

    /// - Returns: The time of the instant.
    private mutating func advance(to instant: Instant) -> Instant {
        let now = max(time(of: instant), latest ?? Instant(nanoseconds: .min))
        latest = now
        detector.advanceIdeally(before: now, into: &events)
        events.removeAll(keepingCapacity: true)
        return now
    }

    // MARK: Heartbeats

    /// - Returns: Whether it was a fresh heartbeat or goodbye.
    private mutating func receive(_ heartbeat: Heartbeat, at now: Instant, into items: inout [TraceItem]) -> Bool {
        let isExempt = isSilenceExempt(of: heartbeat.key, at: now)
        let outcome = detector.receive(heartbeat, at: now, into: &events)
        return addRow(heartbeat, outcome, isExempt: isExempt, at: now, into: &items)
    }

    /// The rows of a trace have numbers, so a ping gets the one that the detector has given it.
    private mutating func receive(_ ping: JobPing, at now: Instant, into items: inout [TraceItem]) -> Bool {
        let isExempt = isSilenceExempt(of: ping.key, at: now)
        guard let outcome = detector.receive(ping, at: now, into: &events),
            let status = detector.status(of: ping.key, at: now)
        else { return false }
        let numbered = Heartbeat(
            key: ping.key, incarnation: status.incarnation, sequence: status.sequence ?? 0,
            announcedInterval: ping.details.terms.every ?? 0, isLeaving: ping.report == .leaving)
        return addRow(numbered, outcome, isExempt: isExempt, at: now, into: &items)
    }

    private mutating func addRow(
        _ heartbeat: Heartbeat, _ outcome: HeartbeatOutcome, isExempt: Bool, at now: Instant,
        into items: inout [TraceItem]
    ) -> Bool {
        let key = heartbeat.key
        var row = TraceRow(node: nodes.count, sequence: Int64(heartbeat.sequence), sent: nil, arrival: now.nanoseconds)
        row.announcedInterval = heartbeat.announcedInterval
        if let index = indices[key] {
            if outcome == .failureReport { exempt(index, by: .failure) }
            if outcome == .implausibleJump { nodes[index].jump = heartbeat.sequence }
            guard outcome.isNew else { return false }
            row.node = index
            row.silence = endSilence(of: index, with: heartbeat, at: now, isExempt: isExempt)
            row.sequence = nodes[index].number
            items.append(heartbeat.isLeaving ? .goodbye(row) : .arrival(row))
            if heartbeat.isLeaving { nodes[index].cause = .goodbye }
        } else {
            guard outcome.isNew, !heartbeat.isLeaving else { return outcome.isNew }
            indices[key] = nodes.count
            nodes.append(
                Node(
                    incarnation: heartbeat.incarnation, sequence: heartbeat.sequence, number: row.sequence,
                    arrival: row.arrival))
            names.append(knownNames[key] ?? key.description)
            items.append(.arrival(row))
            if paused.contains(key) { emitPause(of: key, at: now, into: &items) }
        }
        if paused.contains(key), detector.status(of: key, at: now)?.pause == nil { resume(key, at: now, into: &items) }
        return true
    }

    /// Uncertain timestamps, like pauses of the detector, explain no silence that is ten times as long.
    private mutating func isSilenceExempt(of key: NodeKey, at now: Instant) -> Bool {
        guard let arrival = indices[key].map({ nodes[$0].arrival }) else { return false }
        let isUncertain = timestampUncertainty > now.nanoseconds.subtractingSaturated(arrival) / 10
        detector.timestampUncertainty = isUncertain ? timestampUncertainty : 0
        return detector.isSilenceExempt(of: key, at: now)
    }

    /// Makes a fresh heartbeat the node's newest one.
    private mutating func endSilence(of index: Int, with heartbeat: Heartbeat, at now: Instant, isExempt: Bool)
        -> TraceRow.Silence
    {
        let node = nodes[index]
        func distance(from sequence: UInt32) -> Int64 { Int64(Int32(bitPattern: heartbeat.sequence &- sequence)) }
        let ahead = distance(from: node.sequence)
        // A sender that takes over the name may have any numbers.
        let hasJumped = node.jump.map { distance(from: $0) > 0 } ?? false
        let isRestart = heartbeat.incarnation != node.incarnation || ahead <= 0 || hasJumped
        nodes[index] = Node(
            incarnation: heartbeat.incarnation, sequence: heartbeat.sequence,
            number: isRestart ? Int64(heartbeat.sequence) : node.number.addingSaturated(ahead), arrival: now.nanoseconds
        )
        let exemption: SilenceCause = paused.contains(heartbeat.key) ? .pause : .detectorPause
        guard let cause = node.cause ?? (isRestart ? .restart : isExempt ? exemption : nil) else { return .gap }
        if !heartbeat.isLeaving { exemptions[cause, default: 0] += 1 }
        return isRestart ? .restart : .exempt
    }

    private mutating func exempt(_ index: Int, by cause: SilenceCause) {
        if nodes[index].cause == nil { nodes[index].cause = cause }
    }

    // MARK: Pauses of nodes

    /// - Parameter planned: With an instant of the present file as its end.
    private mutating func pause(_ key: NodeKey, _ planned: Pause, at now: Instant, into items: inout [TraceItem]) {
        // A node can be paused before its first heartbeat. Only an announcement adds such a node.
        if !detector.knows(key), let identity = try? NodeIdentity(group: "paused", name: key.description) {
            detector.announce(identity, key: key, at: now, into: &events)
        }
        let shifted = Pause(
            until: time(of: planned.until), reason: planned.reason, endsWhenHeard: planned.endsWhenHeard)
        guard detector.pause(key, shifted, at: now, into: &events) else { return }
        paused.insert(key)
        emitPause(of: key, at: now, into: &items)
    }

    private func emitPause(of key: NodeKey, at now: Instant, into items: inout [TraceItem]) {
        guard let index = indices[key], let pause = detector.status(of: key, at: now)?.pause else { return }
        items.append(.pause(node: index, until: pause.until.nanoseconds, reason: pause.reason, at: now.nanoseconds))
    }

    private mutating func resume(_ key: NodeKey, at now: Instant, into items: inout [TraceItem]) {
        guard paused.remove(key) != nil else { return }
        let wasPaused = detector.resume(key, at: now, into: &events)
        guard let index = indices[key] else { return }
        if wasPaused { exempt(index, by: .pause) }
        items.append(.resumption(node: index, at: now.nanoseconds))
    }
}
