import PhiAccrual
import PhiTraces

/// Runs recorded arrivals through the same `Detector` that watches live nodes, and measures its quality of service.
///
/// Time comes from the trace, and the observer is ideal: every deadline is handled at its exact instant. Equal traces
/// give equal results.
package struct TraceReplay<Model: ArrivalModel> {
    /// The result of one fresh heartbeat.
    package struct Step: Hashable, Sendable {
        package var node: String
        package var sequence: Int64
        package var arrival: Int64  // ns
        /// Suspicion at this arrival, before it was applied; nil while undefined.
        package var phi: Double?
        /// When the node is suspected without a further heartbeat; nil while undefined.
        package var deadline: Int64?  // ns
        package var gap: JudgedGap?
    }

    private struct Node {
        var lastFresh: Int64?  // sequence number
        var lastArrival: Int64  // ns
        let isJudged: Bool
        var arrivals = 0
        var restarts: UInt32 = 0
    }

    private var detector: Detector<Model>
    private let question: ReplayQuestion
    private var outageJudge: OutageJudge<Model>?
    private var period: ClosedRange<Int64>?  // ns
    private let announcedInterval: Int64?
    private var job: ReplayedJob?
    private let needsSteps: Bool
    private var quality: QualityRecorder
    private var tally: MistakeTally
    private let warmUp: Int
    /// By the trace's index of the node.
    private var nodes: [Node] = []
    private var identities: [NodeIdentity] = []
    /// As the trace has them.
    private var names: [String] = []
    private var warmingUp: Set<NodeIdentity> = []
    /// Times in which no node was heard, so long that the recorder cannot have listened. They are left out.
    package private(set) var holes: [Duration] = []
    private var lastHole = Int64.min  // ns, its end
    package var levels: [Level] { detector.levels }

    /// - Parameters:
    ///   - interval: The interval that every node announces; nil: that of each row, or else the detector learns it.
    ///   - job: If it is set, each arrival is the ping of a successful run.
    ///   - warmUp: Number of fresh heartbeats per node before judging begins.
    ///   - needsSteps: If false, steps have no gap, and may give a φ below 1 as 0. The report stays the same.
    package init(
        levels: [Level], model: Model.Parameters, interval: Duration? = nil, job: ReplayedJob? = nil, warmUp: Int = 0,
        needsSteps: Bool = true, question: ReplayQuestion = ReplayQuestion()
    ) {
        self.job = job
        self.needsSteps = needsSteps
        self.question = question
        func makeDetector(_ levels: [Level]) -> Detector<Model> {
            Detector(.init(levels: levels, model: model, retention: nil, capacity: Int(Int32.max)))
        }
        detector = makeDetector(question.applied(to: PolicyTable(levels: levels)).levels)
        outageJudge = OutageJudge(makeDetector(levels), for: question)
        announcedInterval = interval?.nanoseconds
        (quality, self.warmUp) = (QualityRecorder(warmUp: warmUp), warmUp)
        tally = MistakeTally(
            SuspicionEndings(level: question.level, of: levels.count, longSilences: outageJudge == nil ? nil : []))
        tally.countAlerts(with: question.waits)
    }

    /// Runs the trace to its end. A node that falls silent before the end is suspected. The end is the last time of
    /// which the input knows, which may be that of a failed check.
    ///
    /// - Parameter onProgress: Called periodically with the share of the file that was read, or nil if it is unknown.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package mutating func run(
        _ source: sending any ArrivalSource, onEvent: (Event) throws -> Void = { _ in },
        onNote: (TraceNote) -> Void = { _ in }, onProgress: (Double?) -> Void = { _ in }, onStep: (Step) throws -> Void
    ) throws {
        var trace = TraceReadAhead(source)
        var background = BackgroundQualityRecorder(quality)
        defer { if !needsSteps { quality = background.waitForRecorder() } }
        var events: [Event] = []
        var rows = 0
        var (first, last) = (Int64(0), Int64(0))  // arrivals
        while let item = try trace.next() {
            guard case .arrival(let row) = item else {
                if case .note(let note) = item { onNote(note) }
                if let end = try apply(item, &events, onEvent) { last = max(last, end) }
                continue
            }
            rows += 1
            if rows % 1024 == 0 { onProgress(trace.share) }
            let now = Instant(nanoseconds: row.arrival)
            if rows == 1 { (first, last) = (row.arrival, row.arrival) }
            if rows > 100, job == nil {
                noteHole(after: last, before: row.arrival, meanGap: last.subtractingSaturated(first) / Int64(rows))
            }
            last = row.arrival
            let key = NodeKey(rawValue: UInt64(row.node))
            if row.node == nodes.count {
                let identity = Self.identity(ofNode: trace.nodes[row.node], numbered: row.node)
                nodes.append(Node(lastArrival: row.arrival, isJudged: question.judges(identity)))
                identities.append(identity)
                if warmUp > 0, question.judges(identity) { warmingUp.insert(identity) }
                inBoth(&events) { $0.announce(identity, key: key, at: now, into: &$1) }
            }
            inBoth(&events) { $0.advanceIdeally(before: now, into: &$1) }
            if !events.isEmpty { try emit(&events, to: onEvent) }
            let isExempt = row.silence != .gap || nodes[row.node].lastArrival < lastHole
            if row.silence != .gap { exemptSilence(before: row) }
            if isExempt { tally.noteOutage(of: identities[row.node]) }
            let heartbeat = Heartbeat(
                key: key, incarnation: nodes[row.node].restarts, sequence: UInt32(truncatingIfNeeded: row.sequence),
                sent: row.sent, announcedInterval: announcedInterval ?? row.announcedInterval)
            let replayed: ReplayedHeartbeat?
            if let details = try job?.details(at: now) {
                let ping = JobPing(inFormOf: heartbeat, details)
                outageJudge?.follow(into: &tally) { $0.receive(ping, at: now, into: &$1) }
                replayed = detector.replay(ping, at: now, level: question.level, into: &events)
            } else {
                outageJudge?.follow(into: &tally) { _ = $0.replay(heartbeat, at: now, needsEveryPhi: false, into: &$1) }
                replayed = detector.replay(
                    heartbeat, at: now, level: question.level, needsEveryPhi: needsSteps, into: &events)
            }
            let ending = events.isEmpty ? nil : try emit(&events, to: onEvent)
            guard let replayed, nodes[row.node].isJudged else { continue }

            let (phi, previousDeadline, deadline) = (
                job == nil ? replayed.phi : nil, replayed.previousDeadline, replayed.deadline?.nanoseconds
            )
            let arrival = JudgedArrival(
                node: row.node, at: row.arrival,
                step: isExempt ? nil : nodes[row.node].lastFresh.map { max(1, row.sequence.subtractingSaturated($0)) },
                delay: row.sent.map { row.arrival.subtractingSaturated($0) }, phi: isExempt ? nil : phi,
                previousDeadline: isExempt || ending == .outage ? nil : previousDeadline?.nanoseconds,
                deadline: deadline)
            var gap: JudgedGap?
            if needsSteps { gap = quality.record(arrival) } else { background.record(arrival) }
            gap?.ending = ending
            gap?.thresholdPhi = replayed.thresholdPhi
            (nodes[row.node].lastFresh, nodes[row.node].lastArrival) = (row.sequence, row.arrival)
            nodes[row.node].arrivals += 1
            if nodes[row.node].arrivals == warmUp { warmingUp.remove(identities[row.node]) }
            try onStep(
                Step(
                    node: trace.nodes[row.node], sequence: row.sequence, arrival: row.arrival, phi: phi,
                    deadline: deadline, gap: gap))
        }
        if rows > 0, let end = trace.end, end > last {
            last = advance(to: end, into: &events).nanoseconds
        }
        try emit(&events, to: onEvent)
        names = trace.nodes
        period = min(first, last)...last
    }

    /// Takes a step in the judged detector, and in the one that says what an outage is.
    @inline(__always) private mutating func inBoth(
        _ events: inout [Event], _ step: (inout Detector<Model>, inout [Event]) -> Void
    ) {
        outageJudge?.follow(into: &tally, step)
        step(&detector, &events)
    }

    /// The same for a step that causes no events.
    private mutating func inBoth(_ step: (inout Detector<Model>) -> Void) {
        var events: [Event] = []
        inBoth(&events) { detector, _ in step(&detector) }
    }

    /// Counts the events, passes them on, and removes them.
    ///
    /// - Returns: What the last suspicion was that they end.
    @discardableResult
    private mutating func emit(_ events: inout [Event], to onEvent: (Event) throws -> Void) rethrows -> SuspicionEnding?
    {
        var ending: SuspicionEnding?
        for event in events {
            if let node = event.concernedNode, !warmingUp.contains(node) {
                ending = tally.apply(event, isJudged: question.judges(node)) ?? ending
            }
            try onEvent(event)
        }
        events.removeAll(keepingCapacity: true)
        return ending
    }

    /// Applies what a recording says between its arrivals.
    ///
    /// - Returns: The end of a time in which no node could be heard, in nanoseconds.
    private mutating func apply(_ item: TraceItem, _ events: inout [Event], _ onEvent: (Event) throws -> Void) rethrows
        -> Int64?
    {
        func key(_ node: Int) -> NodeKey { NodeKey(rawValue: UInt64(node)) }
        switch item {
        case .arrival, .note: break
        case .goodbye(let row):
            let now = advance(to: row.arrival, into: &events)
            try emit(&events, to: onEvent)
            exemptSilence(before: row)
            if row.silence != .gap { tally.noteOutage(of: identities[row.node]) }
            let goodbye = Heartbeat(
                key: key(row.node), incarnation: nodes[row.node].restarts,
                sequence: UInt32(truncatingIfNeeded: row.sequence),
                announcedInterval: announcedInterval ?? row.announcedInterval, isLeaving: true)
            inBoth(&events) { $0.receive(goodbye, at: now, into: &$1) }
        case .pause(let node, let until, let reason, let time):
            let now = advance(to: time, into: &events)
            inBoth(&events) {
                $0.pause(key(node), Pause(until: Instant(nanoseconds: until), reason: reason), at: now, into: &$1)
            }
        case .resumption(let node, let time):
            let now = advance(to: time, into: &events)
            inBoth(&events) { $0.resume(key(node), at: now, into: &$1) }
        case .detectorPause(let start, let end):
            let now = advance(to: start, into: &events)
            inBoth { $0.ignoreSilence(from: now, to: Instant(nanoseconds: end)) }
            return end
        case .downtime(let start, let end):
            _ = advance(to: start, into: &events)
            // Deadlines also move by the time to reconnect. It is added in front, so that gaps after the end are learned.
            let earlier = start.subtractingSaturated(SelfObservation.reconnectionTime.nanoseconds)
            inBoth { $0.ignoreSilence(from: Instant(nanoseconds: earlier), to: Instant(nanoseconds: end)) }
            return end
        }
        return nil
    }

    private mutating func advance(to time: Int64, into events: inout [Event]) -> Instant {
        let now = Instant(nanoseconds: time)
        inBoth(&events) { $0.advanceIdeally(before: now, into: &$1) }
        return now
    }

    /// The detector learns nothing from the time before this row.
    private mutating func exemptSilence(before row: TraceRow) {
        if row.silence == .restart {
            nodes[row.node].restarts &+= 1
        } else {
            inBoth { $0.exemptSilence(of: NodeKey(rawValue: UInt64(row.node))) }
        }
    }

    package func report() -> QualityReport { quality.report(with: tally) }

    package var findings: ReplayFindings {
        var findings = ReplayFindings(
            tally, in: period, of: detector, unchanged: outageJudge?.detector, question)
        let inTrace = Dictionary(zip(identities.map(\.description), names)) { first, _ in first }
        findings.worstNodes = findings.worstNodes.map { (inTrace[$0.node] ?? $0.node, $0.suspicions) }
        for (index, death) in findings.deaths.enumerated() {
            findings.deaths[index].node = inTrace[death.node] ?? death.node
        }
        for (index, outage) in findings.outages.enumerated() {
            findings.outages[index].node = inTrace[outage.node] ?? outage.node
        }
        return findings
    }

    /// The state of the first nodes at the end of the trace.
    package func statuses(limit: Int) -> [NodeStatus] {
        let end = Instant(nanoseconds: nodes.map(\.lastArrival).max() ?? 0)
        return detector.inspector.statuses(from: 0, limit: limit, at: end).page
    }

    /// Six hours and a thousand usual gaps without any arrival are no silence of nodes: the recording has a hole.
    private mutating func noteHole(after last: Int64, before next: Int64, meanGap: Int64) {
        let gap = next.subtractingSaturated(last)
        guard gap > 6 * 3_600_000_000_000, gap / 1000 > meanGap else { return }
        holes.append(.nanoseconds(gap))
        lastHole = next
        inBoth { $0.ignoreSilence(from: Instant(nanoseconds: last), to: Instant(nanoseconds: next)) }
    }

    /// A trace may use any node names. A name that is not `group/name` gets the group `trace`; an invalid one is
    /// replaced by a number.
    private static func identity(ofNode name: String, numbered number: Int) -> NodeIdentity {
        let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        let (group, node) = parts.count == 2 ? (parts[0], parts[1]) : ("trace", name)
        if let identity = try? NodeIdentity(group: group, name: node) { return identity }
        guard let identity = try? NodeIdentity(group: "trace", name: "node \(number)") else {
            preconditionFailure("a number makes a valid name")
        }
        return identity
    }
}
