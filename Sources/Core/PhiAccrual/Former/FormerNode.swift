import PhiBinaryCoding

/// All that precedes a node's model in the layouts before `StateLayout.silences`.
private struct FormerNode {
    var record: WatchedNode
    var coldState: FormerColdState
    var silence: FormerSilence

    init(from reader: inout BinaryReader) throws(CorruptData) {
        record = try reader.state()
        coldState = try FormerColdState(from: &reader)
        silence = coldState.silence
        silence.takeFlags(from: &record)
    }

    /// The node with a clock that is not armed. The arguments are those of `FormerJob.converted`.
    func saved(lastRun: Int64, postponement: Int64) throws(CorruptData) -> SavedNode {
        var saved = SavedNode(record: record, coldState: coldState.state, clock: StoredClock(silence: silence.facts))
        if let job = coldState.job {
            let hasSucceeded = record.state.phase != .new
            saved.coldState.job = try job.converted(
                since: lastRun, hasSucceeded: hasSucceeded, postponement: postponement)
        }
        saved.record.isJob = saved.coldState.job != nil
        return saved
    }
}

extension Checkpoint {
    /// Adds the next slot, and gives its clock the deadlines that were stored.
    mutating func readFormerNode(_ slot: Int, with delays: FormerDelays, from reader: inout BinaryReader)
        throws(CorruptData)
    {
        var node = try FormerNode(from: &reader)
        node.silence.deadlines = try nodes.models.formerDeadlines(in: reader)
        let lastRun = min(node.record.arrivedAt, node.silence.silentSince ?? .never)
        try add(try node.saved(lastRun: lastRun.nanoseconds, postponement: 0), as: slot, from: &reader)
        node.silence.restore(slot, with: delays, holds: holds.holds, in: &nodes, clocks: &clocks)
    }
}

extension Restoration {
    /// Reads all that precedes the model of a persisted node.
    func readFormerNode(from reader: inout BinaryReader, in nodes: NodeTable) throws(CorruptData) -> Persisted {
        var countdown = try reader.layout >= StateLayout.countdowns ? Countdown(from: &reader) : nil
        let node = try FormerNode(from: &reader)
        var lastRun: Int64 = 0
        var postponement: Int64 = 0
        if node.coldState.job != nil, let stored = countdown {
            // Such a job has only how much of its timeout it had used. In a pause, that clock stood still.
            let wallTime = nodes.wallTime(of: stopped(after: stored))
            let used = node.record.isPaused ? nil : stored.used.first
            lastRun = wallTime.subtractingSaturated(stored.silence)
            postponement = max(0, stored.silence.subtractingSaturated(used ?? .max))
            countdown?.wallTime = wallTime
        }
        var saved = try node.saved(lastRun: lastRun, postponement: postponement)
        // In these layouts, each node without a verdict is awaited. The restart grants it its time anew.
        if saved.record.state == NodeState() { saved.clock.silence?[0].grantedTime = .zero }
        return Persisted(countdown: countdown, node: saved)
    }
}

extension SavedNode {
    /// Before `StateLayout.contract`, only the record has the announced interval. Call this once the model is read.
    func announceToFormerModel(_ slot: Int, in nodes: inout NodeTable, layout: UInt32) {
        guard layout < StateLayout.contract else { return }
        nodes.apply(.announce(record.announcedInterval.value.wholeNanoseconds), to: slot)
    }

    /// Whether its timeouts were stored without the present bounds. The first level would then suspect a node that keeps its word.
    func hasFormerTimeouts(_ slot: Int, in nodes: NodeTable, layout: UInt32) -> Bool {
        guard layout < StateLayout.contract else { return false }
        guard layout >= StateLayout.initialBudgets else { return true }
        let timeout = TimeSpan(wholeNanoseconds: nodes.timeoutOfPolicy(slot, 0) ?? .max)
        return timeout < Pace.tolerance * record.announcedInterval.value
    }
}
