import PhiBinaryCoding

/// One node, as checkpoints and the state store have it.
struct SavedNode<Model: ArrivalModel> {
    var record: WatchedNode
    var coldState: NodeColdState
    /// Nil in earlier layouts, which have `former` instead.
    var clock: StoredClock?
    var former = FormerSilence()
    var levels: [(policy: Policy, state: Model.LevelState)] = []
    var model: Model

    /// The facts of its silence. Their instants are on the clock of the run that wrote them.
    var silence: Silence { clock?.silence ?? former.facts }

    /// Whether the node had announced its name, and was neither heard nor awaited.
    var isOnlyNamed: Bool { record.state == NodeState() && clock != nil && silence[0].grantedTime == nil }

    static func write(_ slot: Int, in nodes: NodeTable<Model>, clocks: SilenceClocks, to writer: inout BinaryWriter) {
        writer.write(nodes[slot])
        writer.write(nodes.coldStates[slot])
        writer.write(clocks.stored(slot))
        nodes.models[slot].write(to: &writer)
        for level in 0..<nodes.levelCount {
            writer.write(nodes.effectivePolicy(slot, level).policy)
            writer.write(nodes[slot, level])
        }
    }

    /// Reads at most `levelCount` levels. An earlier run may have had fewer.
    init(_ parameters: Model.Parameters, levelCount: Int, from reader: inout BinaryReader) throws(CorruptData) {
        record = try reader.state()
        coldState = try NodeColdState(from: &reader, former: &former)
        record.isJob = coldState.job != nil
        if reader.layout >= StateLayout.silences { clock = try StoredClock(from: &reader) }
        model = try Model(parameters, from: &reader)
        // In earlier layouts, only the record has the announced interval.
        if reader.layout < StateLayout.contract {
            model.announce(Int64(saturating: Double(record.announcedInterval.value)))
        }
        while levels.count < levelCount, !reader.isAtEnd {
            if clock == nil { former.deadlines.append(try reader.instant()) }
            levels.append((try reader.state(), try reader.state()))
        }
    }

    /// Whether the restored first level would suspect the node although it keeps its word.
    func timesOutBeforeAnnouncedInterval(_ slot: Int, in nodes: NodeTable<Model>) -> Bool {
        Float(nodes.timeoutOfPolicy(slot, 0) ?? .max) < Pace.tolerance * record.announcedInterval.value
    }

    /// Gives a node the saved state of each level whose policy has stayed, and the initial state of the others.
    /// - Returns: Whether all policies have stayed.
    func restoreLevels(_ slot: Int, in nodes: inout NodeTable<Model>) -> Bool {
        var unchanged: UInt8 = 0
        for level in 0..<nodes.levelCount {
            if level < levels.count, levels[level].policy == nodes.effectivePolicy(slot, level).policy {
                nodes[slot, level] = levels[level].state
                unchanged |= 1 << UInt8(level)
            } else {
                nodes.resetLevel(slot, level)
            }
        }
        nodes[slot].infeasibleLevels = record.infeasibleLevels & unchanged  // published before
        return unchanged.nonzeroBitCount == nodes.levelCount
    }
}
