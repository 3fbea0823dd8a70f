import Evaluation
import EventLoop
import HeartbeatProtocol
import PhiAccrual

/// A node with its last arrivals.
package struct NodeArrivals: Sendable {
    package var explanation: ExplainAnswer
    /// The detector's algorithm, in the notation of `DetectorSpec`.
    package var model: String
    /// The oldest first. Their ends are in Unix time.
    package var gaps: [JudgedGap]
    package var histogram: GapHistogram
    /// False if the detector has too many nodes to keep its inputs: the gaps then begin with the first request for them.
    package var hasEarlierGaps: Bool
}

struct ArrivalsRequest: Sendable {
    let node: NodeIdentity
    /// For how long the node is followed.
    let time: Duration
    let deliver: @Sendable (Result<NodeArrivals, ControlError>) -> Void
    /// What the replay found, when the request comes back from it.
    var earlier: [JudgedGap]?
}

extension DetectorLoop {
    /// Follows the node. If it was not followed, a replay finds its earlier gaps first.
    mutating func answer(_ request: ArrivalsRequest, at now: Instant) throws(ControlError) {
        let status = try status(of: request.node, at: now)
        let (key, end) = (status.key, now + request.time)
        if detector.followed[key] == nil, request.earlier == nil, let recent = recentInputs(at: now) {
            try arrivalsThread.run(
                { recent.gaps(of: key) },
                then: { [requests] in
                    requests.put(
                        .arrivals(
                            ArrivalsRequest(
                                node: request.node, time: request.time, deliver: request.deliver, earlier: $0)))
                })
            return detector.followed.follow(key, until: end)
        }
        detector.followed.follow(key, until: end)
        detector.followed.prepend(request.earlier ?? [], of: key)
        var gaps = detector.followed[key] ?? []
        for index in gaps.indices { gaps[index].end = gaps[index].end.addingSaturated(wallOffset) }
        let histogram = GapHistogram(of: gaps.map(\.seconds), timeout: status.levels.first?.timeout?.seconds) {
            detector.detector.phi(of: key, at: (status.lastArrival ?? now) + .nanoseconds(Int64(saturating: $0 * 1e9)))
        }
        let arrivals = NodeArrivals(
            explanation: explain(status, at: now), model: recording.detector, gaps: gaps, histogram: histogram,
            hasEarlierGaps: detector.recent != nil)
        publisher.put(
            .reading { feed in
                var arrivals = arrivals
                feed.complete(&arrivals.explanation, of: request.node)
                request.deliver(.success(arrivals))
            })
    }
}

extension RecentInputs {
    fileprivate func gaps(of key: NodeKey) -> [JudgedGap] {
        var (detector, followed, events) = (beginning.detector, FollowedNodes(), [Event]())
        followed.follow(key, until: Instant(nanoseconds: .max))
        forEachInput { input in
            if case .heartbeats(let batch, let now) = input {
                followed.pass(batch.span, to: &detector, at: now, into: &events)
            } else {
                detector.apply(input, into: &events)
            }
            events.removeAll(keepingCapacity: true)
        }
        return followed[key] ?? []
    }
}
