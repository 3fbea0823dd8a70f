import PhiAccrual
import PhiArrivals

/// Runs recorded arrivals through the same `Detector` that watches live nodes, and measures its quality of service.
///
/// Time comes from the trace, and the observer is ideal: every deadline is handled at its exact instant. Equal traces
/// give equal results.
package struct TraceReplay {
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
        /// A moving mean in which an outage does not count in full, in nanoseconds; 0 before the first gap.
        var usualGap: Int64 = 0

        mutating func noteArrival(at now: Int64) {
            let gap = now.subtractingSaturated(lastArrival)
            let counted = gap / 4 > usualGap ? 4 * usualGap : gap
            usualGap = usualGap == 0 ? gap : usualGap + (counted - usualGap) / 8
            lastArrival = now
        }
    }

    private var detector: Detector
    private let question: ReplayQuestion
    private let standard: StandardReplay?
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
    package private(set) var holes: [Range<Int64>] = []
    private var recentSilences = RecentSilences()
    /// The nodes that failed checks have found down since their last heartbeats. They are known at the end of the trace.
    private var downAtEnd: [Int] = []
    private var rows = 0
    private var events: [Event] = []
    private var firstGaps = FirstGaps()
    private var silences = FollowedSilences()
    package var levels: [Level] { detector.levels }

    /// - Parameters:
    ///   - interval: The interval that every node announces; nil: that of each row, or else the detector learns it.
    ///   - job: If it is set, each arrival is the ping of a successful run.
    ///   - warmUp: Number of fresh heartbeats per node before judging begins.
    ///   - needsSteps: If false, steps have no gap, and may give a φ below 1 as 0. The report stays the same.
    package init(
        levels: [Level], model: DetectorSpec, interval: Duration? = nil, job: ReplayedJob? = nil, warmUp: Int = 0,
        needsSteps: Bool = true, question: ReplayQuestion = ReplayQuestion()
    ) {
        self.job = job
        self.needsSteps = needsSteps
        self.question = question
        detector = Detector(
            .init(
                levels: question.applied(to: PolicyTable(levels: levels)).levels, model: model, retention: nil,
                capacity: Int(Int32.max)))
        let unedited = question.edit != nil && model.isAdaptive ? model : nil
        standard = (question.standard ?? unedited.map { StandardDetector(levels: levels, model: $0) }).map { standard in
            var plain = question
            (plain.edit, plain.standard) = (nil, nil)
            return StandardReplay(
                .init(
                    levels: standard.levels, model: standard.model, interval: interval, job: job, warmUp: warmUp,
                    needsSteps: false, question: plain))
        }
        announcedInterval = interval?.nanoseconds
        (quality, self.warmUp) = (QualityRecorder(warmUp: warmUp), warmUp)
        tally = MistakeTally(
            SuspicionEndings(level: question.level, of: levels.count, longSilences: standard == nil ? nil : []))
        tally.countAlerts(with: question.waits)
    }

    /// Runs the trace to its end. A node that falls silent before the end is suspected. The end is the last time of
    /// which the input knows, which may be that of a failed check.
    ///
    /// - Parameter onProgress: Called periodically with the share of the file that was read, or nil if it is unknown.
    package mutating func run(
        _ source: sending any ArrivalSource, onEvent: (Event) throws -> Void = { _ in },
        onNote: (TraceNote) -> Void = { _ in }, onProgress: (Double?) -> Void = { _ in },
        onSilence: (SilenceCurve.Change) -> Void = { _ in }, onStep: (Step) throws -> Void
    ) throws {
        var trace = TraceReadAhead(source)
        var background = BackgroundQualityRecorder(quality)
        defer { if !needsSteps { quality = background.waitForRecorder() } }
        while let item = try trace.next() {
            if let standard { try standard.follow(item, of: trace, into: &tally) }
            guard case .arrival(let row) = item else {
                if case .note(let note) = item { onNote(note) }
                try apply(item, onEvent)
                continue
            }
            if rows % 1024 == 1023 { onProgress(trace.share) }
            guard let (arrival, phi, ending, threshold) = try receive(row, of: trace, onEvent) else { continue }
            var gap: JudgedGap?
            if needsSteps { gap = quality.record(arrival) } else { background.record(arrival) }
            if needsSteps { silences.dequeue().forEach(onSilence) }
            gap?.ending = ending
            gap?.thresholdPhi = threshold
            try onStep(
                Step(
                    node: trace.nodes[row.node], sequence: row.sequence, arrival: row.arrival, phi: phi,
                    deadline: arrival.deadline, gap: gap))
        }
        try standard?.follow(nil, of: trace, into: &tally)
        try finish(trace, onEvent)
        silences.dequeue().forEach(onSilence)
    }

    /// Takes the items one by one, beside another replay.
    /// - Parameter item: Nil at the end of the trace.
    @inline(__always) mutating func follow(
        _ item: TraceItem?, of trace: borrowing TraceReadAhead, onEvent: (Event) -> Void
    ) throws {
        guard let item else { return finish(trace, onEvent) }
        guard case .arrival(let row) = item else { return apply(item, onEvent) }
        if let result = try receive(row, of: trace, onEvent) { quality.record(result.arrival) }
    }

    /// - Returns: Nil unless the heartbeat is fresh, and its node is judged.
    @inline(__always) private mutating func receive(
        _ row: TraceRow, of trace: borrowing TraceReadAhead, _ onEvent: (Event) throws -> Void
    ) throws -> (arrival: JudgedArrival, phi: Double?, ending: SuspicionEnding?, thresholdPhi: Double?)? {
        let now = Instant(nanoseconds: row.arrival)
        let key = NodeKey(rawValue: UInt64(row.node))
        let interval = announcedInterval ?? row.announcedInterval
        rows += 1
        let hasFailed = row.silence == .outage
        if rows > 100, job == nil, !hasFailed, let period { noteHole(after: period, before: row.arrival) }
        recentSilences.noteArrival(at: row.arrival, after: period?.upperBound ?? row.arrival)
        period = min(period?.lowerBound ?? row.arrival, row.arrival)...row.arrival
        let isNew = row.node == nodes.count
        if isNew {
            let identity = Self.identity(ofNode: trace.nodes[row.node], numbered: row.node)
            nodes.append(Node(lastArrival: row.arrival, isJudged: question.judges(identity)))
            identities.append(identity)
            if needsSteps, question.judges(identity) {
                silences.follow(identity, named: trace.nodes[row.node], key: key)
            }
            if warmUp > 0, question.judges(identity) { warmingUp.insert(identity) }
            detector.announce(identity, key: key, at: now, into: &events)
        }
        detector.advanceIdeally(before: now, into: &events)
        if !events.isEmpty { try emit(to: onEvent) }
        let spansHole = nodes[row.node].lastArrival < holes.last?.upperBound ?? .min
        let isExempt = spansHole || row.silence != .gap && !hasFailed
        if row.silence != .gap { exemptSilence(before: row) }
        if isExempt { tally.noteOutage(of: identities[row.node]) }
        if hasFailed { noteFailedCheck(of: row.node, end: row.arrival) }
        let heartbeat = Heartbeat(
            key: key, incarnation: nodes[row.node].restarts, sequence: UInt32(truncatingIfNeeded: row.sequence),
            sent: row.sent, announcedInterval: interval)
        let replayed: ReplayedHeartbeat?
        if let details = try job?.details(at: now) {
            replayed = detector.replay(
                JobPing(inFormOf: heartbeat, details), at: now, level: question.level, into: &events)
        } else {
            replayed = detector.replay(
                heartbeat, at: now, level: question.level, needsEveryPhi: needsSteps, into: &events)
        }
        let isExcused = !events.isEmpty && row.silence == .gap && job == nil && excuseSuspicion(before: row)
        let ending = events.isEmpty ? nil : try emit(to: onEvent)
        guard let replayed else { return nil }
        nodes[row.node].arrivals += 1
        if isNew, interval == 0, job == nil { firstGaps.begin(of: identities[row.node]) }
        let wasSpared = nodes[row.node].arrivals == 2 && firstGaps.end(of: identities[row.node])
        guard nodes[row.node].isJudged else { return nil }

        let phi = job == nil ? replayed.phi : nil
        let wasAway = isExempt || hasFailed || isExcused || ending == .outage
        var arrival = JudgedArrival(
            node: row.node, at: row.arrival,
            step: isExempt ? nil : nodes[row.node].lastFresh.map { max(1, row.sequence.subtractingSaturated($0)) },
            delay: row.sent.map { row.arrival.subtractingSaturated($0) }, phi: isExempt || hasFailed ? nil : phi,
            previousDeadline: wasAway || wasSpared ? nil : replayed.previousDeadline?.nanoseconds,
            deadline: replayed.deadline?.nanoseconds)
        arrival.isStarting = replayed.isStarting
        nodes[row.node].lastFresh = row.sequence
        nodes[row.node].noteArrival(at: row.arrival)
        if nodes[row.node].arrivals == warmUp { warmingUp.remove(identities[row.node]) }
        return (arrival, phi, ending, replayed.thresholdPhi)
    }

    /// - Parameter end: Nil if the node is not heard again.
    private mutating func noteFailedCheck(of node: Int, end: Int64?) {
        guard nodes[node].isJudged, !warmingUp.contains(identities[node]) else { return }
        tally.noteFailedCheck(of: identities[node], lastHeard: nodes[node].lastArrival, end: end)
    }

    /// - Returns: Whether the row ends a suspicion that does not count, because another one stands for the same silence of all nodes.
    private mutating func excuseSuspicion(before row: TraceRow) -> Bool {
        let node = nodes[row.node]
        guard let start = tally.startOfSuspicion(of: identities[row.node]), node.lastArrival < row.arrival else {
            return false
        }
        let silence = recentSilences.explaining(
            node.lastArrival..<row.arrival, timeout: start.subtractingSaturated(node.lastArrival),
            usualGap: node.usualGap)
        guard let silence else { return false }
        return tally.attributeSuspicion(of: identities[row.node], to: silence)
    }

    private mutating func finish(_ trace: borrowing TraceReadAhead, _ onEvent: (Event) throws -> Void) rethrows {
        if let end = trace.end, end > period?.upperBound ?? .max {
            _ = advance(to: end)
            extendPeriod(to: end)
        }
        try emit(to: onEvent)
        for node in downAtEnd { noteFailedCheck(of: node, end: nil) }
        names = trace.nodes
    }

    private mutating func extendPeriod(to end: Int64) {
        period = period.map { $0.lowerBound...max($0.upperBound, end) }
    }

    /// Counts the events, passes them on, and removes them.
    ///
    /// - Returns: What the last suspicion was that they end.
    @discardableResult
    private mutating func emit(to onEvent: (Event) throws -> Void) rethrows -> SuspicionEnding? {
        var ending: SuspicionEnding?
        for event in events {
            guard let event = firstGaps.passed(event) else { continue }
            if let node = event.concernedNode, !warmingUp.contains(node) {
                ending = tally.apply(event, isJudged: question.judges(node)) ?? ending
            }
            if needsSteps { silences.note(event, level: question.level, in: detector, offset: 0) }
            try onEvent(event)
        }
        events.removeAll(keepingCapacity: true)
        return ending
    }

    /// Applies what a recording says between its arrivals.
    private mutating func apply(_ item: TraceItem, _ onEvent: (Event) throws -> Void) rethrows {
        func key(_ node: Int) -> NodeKey { NodeKey(rawValue: UInt64(node)) }
        switch item {
        case .arrival: break
        case .note(let note):
            let paces = note.summary?.nodes ?? []
            downAtEnd += paces.indices.filter { paces[$0].isDown }
        case .goodbye(let row):
            let now = advance(to: row.arrival)
            try emit(to: onEvent)
            exemptSilence(before: row)
            if row.silence != .gap { tally.noteOutage(of: identities[row.node]) }
            let goodbye = Heartbeat(
                key: key(row.node), incarnation: nodes[row.node].restarts,
                sequence: UInt32(truncatingIfNeeded: row.sequence),
                announcedInterval: announcedInterval ?? row.announcedInterval, isLeaving: true)
            detector.receive(goodbye, at: now, into: &events)
        case .pause(let node, let until, let reason, let time):
            let now = advance(to: time)
            detector.pause(key(node), Pause(until: Instant(nanoseconds: until), reason: reason), at: now, into: &events)
        case .resumption(let node, let time):
            let now = advance(to: time)
            detector.resume(key(node), at: now, into: &events)
        case .detectorPause(let start, let end):
            let now = advance(to: start)
            detector.ignoreSilence(from: now, to: Instant(nanoseconds: end))
            extendPeriod(to: end)
        case .downtime(let start, let end):
            _ = advance(to: start)
            // Deadlines also move by the time to reconnect. It is added in front, so that gaps after the end are learned.
            let earlier = start.subtractingSaturated(SelfObservation.reconnectionTime.nanoseconds)
            detector.ignoreSilence(from: Instant(nanoseconds: earlier), to: Instant(nanoseconds: end))
            extendPeriod(to: end)
        }
    }

    private mutating func advance(to time: Int64) -> Instant {
        let now = Instant(nanoseconds: time)
        detector.advanceIdeally(before: now, into: &events)
        return now
    }

    /// The detector learns nothing from the time before this row.
    private mutating func exemptSilence(before row: TraceRow) {
        if row.silence == .restart {
            nodes[row.node].restarts &+= 1
        } else {
            detector.exemptSilence(of: NodeKey(rawValue: UInt64(row.node)))
        }
    }

    package func report() -> QualityReport { quality.report(with: tally) }

    package var findings: ReplayFindings {
        var findings = ReplayFindings(
            tally, in: period, of: detector, unchanged: standard?.replay.detector, question)
        findings.standard = standard.map { ($0.replay.report(), $0.replay.findings.costs) }
        let inTrace = Dictionary(zip(identities.map(\.description), names)) { first, _ in first }
        findings.worstNodes = findings.worstNodes.map { (inTrace[$0.node] ?? $0.node, $0.suspicions) }
        for (index, alert) in (findings.alerts ?? []).enumerated() {
            findings.alerts?[index].node = inTrace[alert.node] ?? alert.node
        }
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
    @inline(__always) private mutating func noteHole(after period: ClosedRange<Int64>, before next: Int64) {
        let last = period.upperBound
        let gap = next.subtractingSaturated(last)
        guard gap > 6 * 3_600_000_000_000 else { return }
        let recorded = holes.reduce(last.subtractingSaturated(period.lowerBound)) {
            $0.subtractingSaturated($1.upperBound.subtractingSaturated($1.lowerBound))
        }
        guard gap / 1000 > recorded / Int64(rows) else { return }
        holes.append(last..<next)
        detector.ignoreSilence(from: Instant(nanoseconds: last), to: Instant(nanoseconds: next))
    }

    /// Whether a node of the trace counts.
    package func judges(nodeNamed name: String) -> Bool { question.judges(Self.identity(ofNode: name, numbered: 0)) }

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
