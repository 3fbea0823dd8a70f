import HeartbeatProtocol
import PhiAccrual

/// A request that changes all nodes of a selection.
struct BulkChange: Sendable {
    enum Action: Sendable {
        case pause(SelectionPause)
        case resume
        case forget
        /// Forgets the nodes of other shards.
        case release(keeping: Set<UInt8>)
    }
    let action: Action
    let selection: NodeSelection
    /// Who waits for the answer; nil for a maintenance window, and for a cluster.
    let sink: ReplySink?
    /// The slot of the next node.
    private var cursor = 0
    /// Number of nodes changed so far.
    private var count = 0

    /// Nodes that one step examines: a millisecond or two, in which no deadline is handled.
    private static let nodesPerStep = 500

    init(action: Action, selection: NodeSelection, sink: ReplySink?) {
        (self.action, self.selection, self.sink) = (action, selection, sink)
    }

    /// Changes the next nodes. Returns whether there are more.
    mutating func proceed<Model>(in fleet: inout WatchedFleet<Model>, at now: Instant) -> Bool {
        let (page, next) = fleet.detector.identities(from: cursor, limit: Self.nodesPerStep)
        for (key, identity) in page where fleet.isSelected(identity, by: selection) {
            if apply(to: key, in: &fleet, at: now) { count += 1 }
        }
        cursor = next ?? cursor
        return next != nil
    }

    /// - Returns: Whether the node was changed.
    private func apply<Model>(to key: NodeKey, in fleet: inout WatchedFleet<Model>, at now: Instant) -> Bool {
        switch action {
        case .pause(let announced):
            // Operators may shorten a pause; a window that overlaps with it does not.
            if sink == nil, let pause = fleet.detector.status(of: key, at: now)?.pause,
                pause.until >= announced.until - .seconds(1)  // clocks are slewed
            {
                return false
            }
            fleet.pause(key, announced.request, until: announced.until, at: now)
        case .resume:
            guard fleet.detector.status(of: key, at: now)?.pause != nil else { return false }
            fleet.apply(.resumption(key, at: now))
        case .release(let shards) where shards.contains(key.firstByte): return false
        case .forget, .release: fleet.apply(.forgetting(key, at: now))
        }
        return true
    }

    /// - Returns: The answer; nil for a maintenance window.
    func finish<Model>(in fleet: inout WatchedFleet<Model>, civilOffset: Int64) -> EventPublisherInput? {
        var until: Timestamp?
        switch action {
        case .pause(let announced) where count > 0 || sink == nil:
            fleet.pauses.add(announced, isReplacing: sink != nil, civilOffset: civilOffset)
            until = fleet.civilTime(of: announced.until)
        case .resume:
            let hasEnded = fleet.pauses.resume(selection)
            if count == 0, hasEnded { return sink.map { .answer(SelectionAnswer(nodes: 0), to: $0) } }
        case .pause, .forget, .release: break
        }
        guard let sink else { return nil }
        guard count > 0 else {
            return .refusal(ControlError(.noMatch, "no node matches \(selection), so nothing was changed"), to: sink)
        }
        return .answer(SelectionAnswer(nodes: count, until: until), to: sink)
    }
}
