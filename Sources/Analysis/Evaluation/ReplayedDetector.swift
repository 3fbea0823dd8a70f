import PhiAccrual

/// A detector that receives recorded inputs again, possibly under other policies, while its quality is measured.
package struct ReplayedDetector {
    /// The result of one fresh heartbeat.
    package struct JudgedHeartbeat {
        package var key: NodeKey
        package var sequence: UInt32
        package var at: Instant
        /// Suspicion at that instant, before the heartbeat was applied; nil while undefined.
        package var phi: Double?
        /// When the node is suspected without a further heartbeat; nil while undefined.
        package var deadline: Instant?
        package var gap: JudgedGap?
    }
    package private(set) var detector: Detector
    private let level: Int
    /// Maps the recorded policies to those that apply instead; nil: the recorded ones apply.
    private let policies: ((PolicyTable) -> PolicyTable)?
    private let judges: (NodeIdentity?) -> Bool
    private let judgesUnnamed: Bool
    /// The nodes for which the opposite holds.
    private var exceptions: Set<NodeKey> = []
    /// Those that the accumulator has not seen yet.
    private var events: [Event] = []
    private var countedEvents: [Event] = []
    private var keys: [NodeIdentity: NodeKey] = [:]

    /// - Parameters:
    ///   - detector: The detector in its initial state.
    ///   - level: The level whose deadlines are judged.
    ///   - policies: Maps the recorded policies to those that apply instead; nil: the recorded ones apply. Other
    ///     policies set deadlines at other instants than those in the recorded inputs, so the detector then handles
    ///     each deadline at its own instant.
    ///   - judges: Whether the heartbeats and suspicions of a node count. It gets nil for a node without a name.
    package init(
        _ detector: Detector, at start: Instant, level: Int = 0,
        under policies: ((PolicyTable) -> PolicyTable)? = nil,
        where judges: @escaping (NodeIdentity?) -> Bool = { _ in true }
    ) {
        self.detector = detector
        (self.level, self.policies, self.judges) = (level, policies, judges)
        judgesUnnamed = judges(nil)
        for (key, identity) in detector.inspector.identities { note(identity, key) }
        if let policies { self.detector.apply(.policies(policies(detector.policies), at: start), into: &events) }
    }

    private mutating func note(_ identity: NodeIdentity, _ key: NodeKey) {
        if keys.updateValue(key, forKey: identity) == nil, judges(identity) != judgesUnnamed { exceptions.insert(key) }
    }

    private func isJudged(_ key: NodeKey) -> Bool { exceptions.contains(key) != judgesUnnamed }

    /// Returns and clears the events up to the last input.
    package mutating func dequeueEvents() -> [Event] {
        defer { countedEvents = [] }
        return countedEvents
    }

    package mutating func apply(
        _ input: DetectorInput, by accumulator: inout QualityAccumulator, onHeartbeat: (JudgedHeartbeat) throws -> Void
    ) rethrows {
        if policies != nil, let now = input.instant { detector.advanceIdeally(before: now, into: &events) }
        _ = countEvents(by: &accumulator)
        switch input {
        case .heartbeats(let heartbeats, let now):
            for heartbeat in heartbeats {
                let replayed = detector.replay(heartbeat, at: now, level: level, into: &events)
                try record(replayed, of: heartbeat, at: now, by: &accumulator, onHeartbeat)
            }
        case .ping(let ping, let now):
            let replayed = detector.replay(ping, at: now, level: level, into: &events)
            // The report counts a ping as a heartbeat after which none is lost.
            try record(replayed, of: Heartbeat(key: ping.key, sequence: 0), at: now, by: &accumulator, onHeartbeat)
        case .policies(let proposed, let isGradual, let now):
            detector.apply(
                .policies(policies?(proposed) ?? proposed, isGradual: isGradual, at: now), into: &events)
        case .announcement(let identity, let key, _), .expectation(let identity, let key, _, _):
            note(identity, key)
            detector.apply(input, into: &events)
        default: detector.apply(input, into: &events)
        }
        _ = countEvents(by: &accumulator)
    }

    /// - Returns: What the last suspicion was that the new events end.
    private mutating func countEvents(by accumulator: inout QualityAccumulator) -> SuspicionEnding? {
        guard !events.isEmpty else { return nil }
        var ending: SuspicionEnding?
        for event in events {
            guard let key = event.concernedNode.flatMap({ keys[$0] }) else { continue }
            ending =
                (isJudged(key) ? accumulator.count(event, of: key) : accumulator.tally.apply(event, isJudged: false))
                ?? ending
        }
        countedEvents += events
        events.removeAll(keepingCapacity: true)
        return ending
    }

    private mutating func record(
        _ replayed: ReplayedHeartbeat?, of heartbeat: Heartbeat, at now: Instant,
        by accumulator: inout QualityAccumulator,
        _ onHeartbeat: (JudgedHeartbeat) throws -> Void
    ) rethrows {
        let key = heartbeat.key
        let ending = countEvents(by: &accumulator)
        guard let replayed, isJudged(key) else { return }
        let (phi, deadline) = (replayed.phi, replayed.deadline)
        var gap = accumulator.record(
            heartbeat, at: now, phi: phi, deadlineBefore: ending == .outage ? nil : replayed.previousDeadline,
            deadline: deadline, isStarting: replayed.isStarting)
        gap?.ending = ending
        gap?.thresholdPhi = replayed.thresholdPhi
        try onHeartbeat(
            JudgedHeartbeat(key: key, sequence: heartbeat.sequence, at: now, phi: phi, deadline: deadline, gap: gap))
    }
}

/// Accumulates the quality of service over fresh heartbeats and events, across several segment starts.
package struct QualityAccumulator {
    private struct Last {
        var number: Int
        var arrivals: Int
        var incarnation: UInt32
        var sequence: UInt32
    }
    package internal(set) var tally: MistakeTally
    private var quality: QualityRecorder
    private let warmUp: Int
    private var last: [NodeKey: Last] = [:]

    /// - Parameter warmUp: Number of fresh heartbeats per node before judging begins.
    package init(_ endings: SuspicionEndings, warmUp: Int = 0) {
        (tally, quality, self.warmUp) = (MistakeTally(endings), QualityRecorder(warmUp: warmUp), warmUp)
    }

    package func report() -> QualityReport { quality.report(with: tally) }

    mutating func count(_ event: Event, of key: NodeKey) -> SuspicionEnding? {
        last[key]?.arrivals ?? 0 >= warmUp ? tally.apply(event) : nil
    }

    mutating func record(
        _ heartbeat: Heartbeat, at now: Instant, phi: Double?, deadlineBefore: Instant?, deadline: Instant?,
        isStarting: Bool = false
    ) -> JudgedGap? {
        let before = last[heartbeat.key]
        let number = before?.number ?? last.count
        last[heartbeat.key] = Last(
            number: number, arrivals: (before?.arrivals ?? 0) + 1, incarnation: heartbeat.incarnation,
            sequence: heartbeat.sequence)
        let ahead = before.map { Int64(Int32(bitPattern: heartbeat.sequence &- $0.sequence)) }
        var arrival = JudgedArrival(
            node: number, at: now.nanoseconds,
            step: before?.incarnation == heartbeat.incarnation ? ahead.map { max(1, $0) } : nil,
            delay: nil, phi: phi, previousDeadline: deadlineBefore?.nanoseconds, deadline: deadline?.nanoseconds)
        arrival.isStarting = isStarting
        return quality.record(arrival)
    }
}
