import PhiBinaryCoding

/// One node, as checkpoints and the state store have it. Its model comes last, and is read straight into a table.
struct SavedNode {
    var record: WatchedNode
    var coldState: NodeColdState
    var clock: StoredClock

    /// The facts of its silence. Their instants are on the clock of the run that wrote them.
    var silence: Silence { clock.silence ?? Silence() }

    /// Whether the node had announced its name, and was neither heard nor awaited.
    var isOnlyNamed: Bool { record.state == NodeState() && silence[0].grantedTime == nil }

    static func write(_ slot: Int, in nodes: NodeTable, clocks: SilenceClocks, to writer: inout BinaryWriter) {
        writer.write(nodes[slot])
        writer.write(nodes.coldStates[slot])
        writer.write(clocks.stored(slot))
        nodes.writeModel(slot, to: &writer)
    }

    /// Gives a slot the saved model, and the saved state of each level whose policy has stayed.
    /// - Throws: If the bytes are invalid. Then the table does not change.
    func readModel(into slot: Int, of nodes: inout NodeTable, from reader: inout BinaryReader) throws(CorruptData)
        -> StoredLevels
    {
        let levels = try nodes.readModel(slot, from: &reader)
        announceToFormerModel(slot, in: &nodes, layout: reader.layout)
        nodes[slot].infeasibleLevels = record.infeasibleLevels & levels.kept  // published before
        return levels
    }
}

extension SavedNode {
    /// Reads all that precedes the model, in the layouts from `StateLayout.silences` on.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        record = try reader.state()
        coldState = try reader.state()
        record.isJob = coldState.job != nil
        clock = try reader.state()
    }
}
