import Evaluation
import Gossip
import PhiAccrual

/// The real detector of one simulated agent, and what it said.
package struct GossipObserver {
    package private(set) var detector: Detector<AdaptiveModel>
    package private(set) var events: [Event] = []
    private var heartbeats = GossipHeartbeats()
    private var isNamed: [Bool] = []
    private var batch: [Heartbeat] = []
    private var selfObservation = SelfObservation(at: Instant(nanoseconds: 0))
    /// The end of the last pause.
    private var pausedUntil: Int64 = 0
    /// Deadlines wait until then, because the agent may not have read everything that arrived in its pause.
    private var recoversUntil = Instant(nanoseconds: .min)

    init(_ configuration: Detector<AdaptiveModel>.Configuration) { detector = Detector(configuration) }

    mutating func advance(to now: Instant) {
        if now >= recoversUntil { detector.advance(to: now, into: &events) }
    }

    /// - Parameter paused: The agent's latest pause.
    mutating func receive(
        _ effects: GossipEffects, from peers: [GossipPeer], every interval: Int64, paused: Range<Int64>,
        at now: Instant
    ) {
        if paused.upperBound > pausedUntil { resume(after: paused) }
        // Deadlines that passed since the last call, but not those of this instant: an arrival at the deadline is in time.
        advance(to: now - .nanoseconds(1))
        for answer in effects.answers.compactMap(heartbeats.peerAnswer) {
            detector.apply(.peerAnswer(answer, at: now), into: &events)
        }
        guard !effects.arrivals.isEmpty else { return }
        for arrival in effects.arrivals {
            name(arrival, peers, at: now)
            batch.append(heartbeats.heartbeat(for: arrival, every: interval))
        }
        // Swapped out, since a span of a property would block changes to the detector.
        var batch: [Heartbeat] = []
        swap(&batch, &self.batch)
        detector.receive(batch.span, at: now, into: &events)
        batch.removeAll(keepingCapacity: true)
        swap(&batch, &self.batch)
    }

    private mutating func name(_ arrival: GossipEffects.Arrival, _ peers: [GossipPeer], at now: Instant) {
        if isNamed.count < peers.count { isNamed = Array(repeating: false, count: peers.count) }
        guard !isNamed[arrival.node] else { return }
        isNamed[arrival.node] = true
        detector.announce(peers[arrival.node].announcement.identity, key: arrival.key, at: now, into: &events)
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
