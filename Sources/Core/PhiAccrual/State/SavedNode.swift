import PhiBinaryCoding

/// One node, as checkpoints and the state store have it. Its model comes last, and is read straight into a table.
struct SavedNode {
    var record: WatchedNode
    var coldState: NodeColdState
    /// Nil in earlier layouts, which have `former` instead.
    var clock: StoredClock?
    var former = FormerSilence()

    /// The facts of its silence. Their instants are on the clock of the run that wrote them.
    var silence: Silence { clock?.silence ?? former.facts }

    /// Whether the node had announced its name, and was neither heard nor awaited.
    var isOnlyNamed: Bool { record.state == NodeState() && clock != nil && silence[0].grantedTime == nil }

    static func write(_ slot: Int, in nodes: NodeTable, clocks: SilenceClocks, to writer: inout BinaryWriter) {
        writer.write(nodes[slot])
        writer.write(nodes.coldStates[slot])
        writer.write(clocks.stored(slot))
        nodes.writeModel(slot, to: &writer)
    }

    /// Reads all that precedes the model.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        record = try reader.state()
        coldState = try NodeColdState(from: &reader, former: &former)
        record.isJob = coldState.job != nil
        if reader.layout >= StateLayout.silences { clock = try StoredClock(from: &reader) }
    }

    /// Gives a slot the saved model, and the saved state of each level whose policy has stayed.
    /// - Throws: If the bytes are invalid. Then the table does not change.
    mutating func readModel(into slot: Int, of nodes: inout NodeTable, from reader: inout BinaryReader)
        throws(CorruptData) -> StoredLevels
    {
        let levels = try nodes.readModel(slot, from: &reader)
        former.deadlines = levels.formerDeadlines
        // In earlier layouts, only the record has the announced interval.
        if reader.layout < StateLayout.contract {
            nodes.apply(.announce(record.announcedInterval.value.wholeNanoseconds), to: slot)
        }
        nodes[slot].infeasibleLevels = record.infeasibleLevels & levels.kept  // published before
        return levels
    }

    /// Whether the restored first level would suspect the node although it keeps its word.
    func timesOutBeforeAnnouncedInterval(_ slot: Int, in nodes: NodeTable) -> Bool {
        let timeout = TimeSpan(wholeNanoseconds: nodes.timeoutOfPolicy(slot, 0) ?? .max)
        return timeout < Pace.tolerance * record.announcedInterval.value
    }
}
