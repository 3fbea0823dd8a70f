import PhiAccrual

extension SweepTrace {
    /// The recording up to its last judged heartbeat. Nothing that is learned later can change a cost.
    init(_ trace: RecordedArrivals, judgedBy plan: BootstrapBlocks) {
        let end = plan.blockOfHeartbeat.lastIndex { $0 != nil }.map { $0 + 1 } ?? 0
        self.init(
            heartbeats: trace.heartbeats, nodeCount: end > 0 ? trace.nodes.count : 0, blocks: plan.blockOfHeartbeat,
            blockCount: plan.blocks.count)
        heartbeats.removeLast(heartbeats.count - end)
        blocks.removeLast(blocks.count - end)
    }

    /// A trace with exactly the same costs for a model whose nodes learn nothing from each other.
    ///
    /// It lacks the nodes that are never judged. The other nodes follow each other, so that a node's model and costs stay in the
    /// processor's cache. Nodes that may share a block keep their order of time, because the order of a sum changes its rounding.
    var forSeparateNodes: SweepTrace {
        var numbers = [Int?](repeating: nil, count: nodeCount)
        var judgedNodes = 0
        for (heartbeat, block) in zip(heartbeats, blocks) where block != nil && numbers[heartbeat.node] == nil {
            numbers[heartbeat.node] = judgedNodes
            judgedNodes += 1
        }
        var clusters = [[Int]](repeating: [], count: BootstrapBlocks.maxClusters)
        for (index, heartbeat) in heartbeats.enumerated() where numbers[heartbeat.node] != nil {
            clusters[heartbeat.node % clusters.count].append(index)
        }
        let order = Array(clusters.joined())
        let renumbered = order.map { index in
            RecordedHeartbeat(node: numbers[heartbeats[index].node] ?? 0, arrival: heartbeats[index].arrival)
        }
        return SweepTrace(
            heartbeats: renumbered, nodeCount: judgedNodes, blocks: order.map { blocks[$0] }, blockCount: blockCount)
    }
}
