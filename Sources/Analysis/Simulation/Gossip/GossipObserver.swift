import PhiAccrual
import PhiEvaluation
import PhiGossip

/// The real detector of one simulated agent, and what it said.
package struct GossipObserver {
    package private(set) var detector: Detector
    package private(set) var events: [Event] = []
    private var heartbeats = GossipHeartbeats()
    /// How many events were searched for forgotten nodes.
    private var searched = 0
    private var batch: [Heartbeat] = []
    private var selfObservation = SelfObservation(at: Instant(nanoseconds: 0))
    /// The end of the last pause.
    private var pausedUntil: Int64 = 0
    /// Deadlines wait until then, because the agent may not have read everything that arrived in its pause.
    private var recoversUntil = Instant(nanoseconds: .min)

    init(_ configuration: Detector.Configuration) { detector = Detector(configuration) }

    mutating func advance(to now: Instant) {
        if now >= recoversUntil { detector.advance(to: now, into: &events) }
    }

    /// - Parameter paused: The agent's latest pause.
    mutating func receive(_ effects: GossipEffects, of agent: GossipAgent, paused: Range<Int64>, at now: Instant) {
        if paused.upperBound > pausedUntil { resume(after: paused) }
        // Deadlines that passed since the last call, but not those of this instant: an arrival at the deadline is in time.
        advance(to: now - .nanoseconds(1))
        for answer in effects.answers.compactMap(heartbeats.peerAnswer) {
            detector.apply(.peerAnswer(answer, at: now), into: &events)
        }
        if !effects.arrivals.isEmpty { receive(effects.arrivals, of: agent, at: now) }
        for finding in effects.findings {
            switch finding {
            case .expected(let node):
                let until = now + .nanoseconds(detector.configuration.rules.all.joinWithin ?? .max)
                detector.apply(.expectation(node.identity, node.key, until: until, at: now), into: &events)
            case .expectedNoLonger(let node): detector.apply(.noExpectation(NodeKey(of: node), at: now), into: &events)
            case .duplicateName: break
            }
        }
    }

    private mutating func receive(_ arrivals: [GossipEffects.Arrival], of agent: GossipAgent, at now: Instant) {
        for arrival in arrivals {
            if !detector.hasName(arrival.key), let identity = agent.directory[arrival.node]?.announcement.identity {
                detector.announce(identity, key: arrival.key, at: now, into: &events)
            }
            batch.append(heartbeats.heartbeat(for: arrival, every: agent.interval))
        }
        // Swapped out, since a span of a property would block changes to the detector.
        var batch: [Heartbeat] = []
        swap(&batch, &self.batch)
        detector.receive(batch.span, at: now, into: &events)
        batch.removeAll(keepingCapacity: true)
        swap(&batch, &self.batch)
    }

    mutating func forget(_ key: NodeKey, at now: Instant) { detector.apply(.forgetting(key, at: now), into: &events) }

    /// The nodes that the detector has forgotten since the last call.
    mutating func dequeueForgotten() -> [NodeKey] {
        var keys: [NodeKey] = []
        for case .transition(let change) in events[searched...] where change.to == .forgotten {
            keys.append(NodeKey(of: change.node))
        }
        searched = events.count
        return keys
    }

    /// Continues as from a state store that has everything.
    mutating func restart(after downtime: Range<Int64>) {
        heartbeats = GossipHeartbeats()
        detector.ignoreSilence(
            from: Instant(nanoseconds: downtime.lowerBound),
            to: Instant(nanoseconds: downtime.upperBound) + SelfObservation.reconnectionTime)
    }

    private mutating func resume(after pause: Range<Int64>) {
        pausedUntil = pause.upperBound
        var conclusions: [SelfObservation.Conclusion] = []
        let (start, end) = (Instant(nanoseconds: pause.lowerBound), Instant(nanoseconds: pause.upperBound))
        selfObservation.polled(from: start, to: end, wakeUp: start, into: &conclusions)
        for case .ignoreSilence(let start, let end) in conclusions {
            detector.ignoreSilence(from: start, to: end)
            recoversUntil = end
        }
    }

    // MARK: Results

    /// How right the verdicts of the first level were.
    func report(_ truth: VerdictEvaluation, _ numbers: [NodeIdentity: Int], from start: Int64, until end: Int64)
        -> VerdictReport
    {
        var verdicts = truth
        for case .transition(let change) in events where change.level == 0 {
            guard let node = numbers[change.node] else { continue }
            if change.to == .suspected {
                verdicts.suspect(node, at: change.at.nanoseconds)
            } else {
                verdicts.clear(node, at: change.at.nanoseconds)
            }
        }
        return verdicts.report(from: start, until: end)
    }

    /// How many nodes the first level suspects at present.
    var suspicions: Int {
        events.reduce(0) { sum, event in
            guard case .transition(let change) = event, change.level == 0 else { return sum }
            return sum + (change.to == .suspected ? 1 : 0) - (change.from == .suspected ? 1 : 0)
        }
    }

    /// Suspicions and holds that began in a time, and when the last suspicion in it ended.
    func counts(from start: Int64, until end: Int64) -> (suspicions: Int, holds: Int, lastRecovery: Int64?) {
        var result = (suspicions: 0, holds: 0, lastRecovery: Int64?.none)
        for event in events {
            switch event {
            case .transition(let change) where change.level == 0 && (start..<end).contains(change.at.nanoseconds):
                if change.to == .suspected { result.suspicions += 1 }
                if change.from == .suspected { result.lastRecovery = change.at.nanoseconds }
            case .hold(let change) where (start..<end).contains(change.at.nanoseconds):
                if change.phase == .begins { result.holds += 1 }
            default: break
            }
        }
        return result
    }
}
