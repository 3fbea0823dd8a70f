import PhiAccrual
import PhiEvaluation
import PhiEvents
import PhiNotifications
import PhiRequests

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
    /// Whether an incident says that the node is down.
    package var isDown = false
}

struct ArrivalsRequest: Sendable {
    let node: NodeIdentity
    /// For how long the node is followed.
    let time: Duration
    let deliver: @Sendable (Result<NodeArrivals, ControlError>) -> Void
    /// What the replay found, when the request comes back from it.
    var earlier: [JudgedGap]?
}

extension ArrivalsRequest {
    /// Follows the node. If it was not followed, a replay finds its earlier gaps first.
    func answer(
        _ fleet: inout WatchedFleet, _ intake: borrowing HeartbeatIntake, model: String, down: DownNodes,
        at now: Instant, _ effects: inout Detection.Effects
    ) throws(ControlError) {
        let isDown = down.keys.contains(NodeKey(of: node))
        if let explanation = fleet.explain(foreign: node, at: now) {
            let histogram = GapHistogram(of: [], timeout: nil) { _ in nil }
            return finish(
                NodeArrivals(
                    explanation: explanation, model: model, gaps: [], histogram: histogram,
                    hasEarlierGaps: true, isDown: isDown), &effects)
        }
        let status = try fleet.status(of: node, at: now)
        let (key, end) = (status.key, now + time)
        if fleet.recorded.followed[key] == nil, earlier == nil, let recent = fleet.recorded.recent {
            var job = BackgroundJob(kind: .arrivals) {
                let request = ArrivalsRequest(node: node, time: time, deliver: deliver, earlier: recent.gaps(of: key))
                return Mail(detection: [.request(.arrivals(request))])
            }
            job.refuse = { error in Mail(feed: [.reading { _ in deliver(.failure(error)) }]) }
            effects.jobs.append(job)
            return
        }
        fleet.recorded.followed.follow(key, until: end)
        fleet.recorded.followed.prepend(earlier ?? [], of: key)
        var gaps = fleet.recorded.followed[key] ?? []
        for index in gaps.indices { gaps[index].end = gaps[index].end.addingSaturated(fleet.wallOffset) }
        let histogram = GapHistogram(of: gaps.map(\.seconds), timeout: status.levels.first?.timeout?.seconds) {
            fleet.detector.phi(of: key, at: (status.lastArrival ?? now) + .nanoseconds(Int64(saturating: $0 * 1e9)))
        }
        let arrivals = NodeArrivals(
            explanation: fleet.explain(status, hasOwnConnection: intake.hasOwnConnection(key), at: now),
            model: model, gaps: gaps,
            histogram: histogram,
            hasEarlierGaps: fleet.recorded.recent != nil, isDown: isDown)
        finish(arrivals, &effects)
    }

    private func finish(_ arrivals: NodeArrivals, _ effects: inout Detection.Effects) {
        effects.mail.feed.append(
            .reading { feed in
                var arrivals = arrivals
                feed.complete(&arrivals.explanation, of: node)
                deliver(.success(arrivals))
            })
    }
}

extension RecentInputs {
    fileprivate func gaps(of key: NodeKey) -> [JudgedGap] {
        var (detector, followed, events) = (beginning.detector, FollowedNodes(), [Event]())
        followed.follow(key, until: Instant(nanoseconds: .max))
        forEachInput { input in
            followed.pass(input, to: &detector, into: &events)
            events.removeAll(keepingCapacity: true)
        }
        return followed[key] ?? []
    }
}
