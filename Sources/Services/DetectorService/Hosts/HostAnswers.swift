import PhiAccrual
import PhiHeartbeatProtocol

/// What the machines of silent nodes and carriers have answered. An answer speaks only for the silence in which it was found,
/// so heartbeats need not remove it.
struct HostAnswers: Sendable {
    fileprivate struct Record {
        let answer: HostAnswer
        let at: Instant
    }
    fileprivate var ofNodes: [NodeKey: Record] = [:]
    fileprivate var ofCarriers: [Carrier: (record: Record, nodes: Set<NodeKey>)] = [:]
}

extension WatchedFleet {
    /// - Parameter nodes: Those of the connection that was asked.
    mutating func note(_ notice: HostNotice, carrying nodes: Set<NodeKey>, at now: Instant) {
        let record = HostAnswers.Record(answer: notice.answer, at: now)
        switch notice.subject {
        case .node(let node):
            if hosts.ofNodes.count > 2 * detector.nodeCount {
                for key in hosts.ofNodes.keys where !detector.knows(key) { hosts.ofNodes[key] = nil }
            }
            hosts.ofNodes[NodeKey(of: node)] = record
        case .carrier(let carrier):
            let silent = detector.silentCarriers
            hosts.ofCarriers = hosts.ofCarriers.filter { silent.contains($0.key) }
            hosts.ofCarriers[carrier] = (record, nodes)
        }
    }

    /// What is known about the machine of the node, or of its silent carrier, in the node's present silence.
    func host(of status: NodeStatus) -> HostAnswer? {
        var records = detector.silentCarriers.compactMap { hosts.ofCarriers[$0] }
            .filter { $0.nodes.contains(status.key) }.map(\.record)
        if status.levels[0].verdict == .suspected, let own = hosts.ofNodes[status.key] { records.append(own) }
        guard let answer = records.last(where: { status.isSilent(since: $0.at) })?.answer else { return nil }
        // A process whose connection has closed no longer hangs.
        return answer.answers && status.disconnectedAt != nil ? nil : answer
    }
}

extension NodeStatus {
    func isSilent(since instant: Instant) -> Bool { lastArrival.map { $0 < instant } ?? true }
}
