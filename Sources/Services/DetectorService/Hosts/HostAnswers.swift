import PhiAccrual
import PhiEvents

/// What the machines of silent nodes and carriers have answered. An answer speaks only for the silence in which it was found,
/// so heartbeats need not remove it.
struct HostAnswers: Sendable {
    private struct Record {
        let answer: HostAnswer
        let at: Instant
    }
    private var ofNodes: [NodeKey: Record] = [:]
    private var ofCarriers: [Carrier: (record: Record, nodes: Set<NodeKey>)] = [:]

    /// - Parameter nodes: Those of the connection that was asked.
    mutating func note(_ notice: HostNotice, carrying nodes: Set<NodeKey>, in detector: Detector, at now: Instant) {
        let record = Record(answer: notice.answer, at: now)
        switch notice.subject {
        case .node(let node):
            if ofNodes.count > 2 * detector.nodeCount { ofNodes = ofNodes.filter { detector.knows($0.key) } }
            ofNodes[NodeKey(of: node)] = record
        case .carrier(let carrier):
            let silent = detector.silentCarriers
            ofCarriers = ofCarriers.filter { silent.contains($0.key) }
            ofCarriers[carrier] = (record, nodes)
        }
    }

    /// What is known about the machine of the node, or of its silent carrier, in the node's present silence.
    func answer(about status: NodeStatus, silentCarriers: [Carrier]) -> HostAnswer? {
        let carriers = silentCarriers.compactMap { ofCarriers[$0] }
        var records = carriers.filter { $0.nodes.contains(status.key) }.map(\.record)
        if status.levels[0].verdict == .suspected, let own = ofNodes[status.key] { records.append(own) }
        guard let answer = records.last(where: { status.isSilent(since: $0.at) })?.answer else { return nil }
        // A process whose connection has closed no longer hangs.
        return answer.answers && status.disconnectedAt != nil ? nil : answer
    }
}

extension NodeStatus {
    func isSilent(since instant: Instant) -> Bool { lastArrival.map { $0 < instant } ?? true }
}
