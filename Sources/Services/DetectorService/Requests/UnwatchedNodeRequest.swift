import PhiAccrual
import PhiEvents
import PhiReceivingService
import PhiRequests

/// A request about one node that the detector may not watch, although the node still counts as down.
struct UnwatchedNodeRequest {
    private enum Action {
        case forget, resume, explain
        case pause(PauseRequest)
    }
    private let action: Action
    private let node: NodeIdentity
    /// Nil unless the detector has dropped the node while it was down.
    private let dropped: DroppedNode?
    private let access: AccessControl

    /// Nil for any other request.
    init?(_ request: DetectorRequest, dropped: [NodeIdentity: DroppedNode], _ access: AccessControl) {
        switch request {
        case .forget(.node(let identity)):
            action = .forget
            node = identity
        case .resume(.node(let identity)):
            action = .resume
            node = identity
        case .explain(let identity):
            action = .explain
            node = identity
        case .pause(let pause):
            guard case .node(let identity) = pause.target else { return nil }
            action = .pause(pause)
            node = identity
        default: return nil
        }
        self.dropped = dropped[node]
        self.access = access
    }

    /// Nil if the request takes its usual way.
    func answer(to sink: ReplySink, in fleet: inout WatchedFleet, at now: Instant) throws(ControlError)
        -> Feed.Input?
    {
        guard !fleet.detector.knows(NodeKey(of: node)) else { return nil }
        if case .explain = action, let answer = fleet.explain(foreign: node, at: now) {
            return .explanation(answer, of: node, to: sink)
        }
        let wasRefused = if case .forget = action { access.forget(node) } else { false }
        let common = fleet.sharing?.nodes[node]
        guard let dropped = common.flatMap({ fleet.unwatched($0, at: now) }) ?? dropped else {
            guard case .forget = action else { return nil }
            // A subscriber may have an alert for a node that the detector has lost with its state.
            fleet.report(.forgotten, of: node, labels: [:])
            if wasRefused { return .change(ForgetAnswer(node: node.description), to: sink) }
            throw ControlError(
                .unknownNode,
                "unknown node \(node): 'phi status --all' lists the watched nodes. If a subscriber still has an alert for it, that ends now"
            )
        }
        switch action {
        case .forget:
            fleet.forget(unwatched: node, labels: dropped.labels, at: now)
            return .change(ForgetAnswer(node: node.description), to: sink)
        case .pause(let request):
            let until = now + request.duration
            try fleet.pauses.add(request, until: until, at: now)
            let end = request.isAlertsOnly ? until : fleet.updatePause(of: node, dropped: dropped, at: now) ?? now
            return .change(PauseAnswer(node: node.description, until: fleet.civilTime(of: end)), to: sink)
        case .resume:
            let wasPaused = fleet.resume(node, dropped: dropped, at: now)
            return .change(ResumeAnswer(node: node.description, wasPaused: wasPaused), to: sink)
        case .explain:
            throw ControlError(
                .unknownNode,
                "\(node) is down since \(dropped.since), and the detector has removed what it had learned about it. "
                    + "It counts as down until it is heard again, or until 'phi forget \(node)'")
        }
    }
}
