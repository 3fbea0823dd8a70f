import PhiBinaryCoding

// How a job comes back from a persisted node, from a checkpoint, and from another detector.

extension JobKeeper {
    func restore(_ slot: Int, from saved: SavedNode, in nodes: inout NodeTable) {
        guard let job = saved.coldState.job else { return }
        nodes[slot].isJob = true
        nodes.coldStates[slot].job = job
    }

    /// The runs of a job keep to the wall clock, so the detector's downtime counts unless it may hide one.
    ///
    /// - Parameters:
    ///   - observedUntil: The earlier run listened at least until then.
    ///   - soonest: The instant by which nodes can have reconnected.
    /// - Returns: When the job ran last; nil if the node's allowance is not that of a job.
    func resume(
        _ slot: Int, _ countdown: Countdown, observedUntil: Instant, soonest: Instant, in nodes: inout NodeTable
    ) -> Instant? {
        guard nodes.followsJob(slot), let wallTime = countdown.wallTime else { return nil }
        let lastRun = wallTime.subtractingSaturated(countdown.silence)
        let startOfDowntime = observedUntil > .earliest ? max(wallTime, nodes.wallTime(of: observedUntil)) : wallTime
        endDowntime(
            slot, from: startOfDowntime.subtractingSaturated(countdown.outageOfCarrier), to: soonest, in: &nodes)
        return nodes.instant(ofWallTime: lastRun)
    }

    /// A restored clock has the time that a node had left. That of a job follows the job's own deadline instead.
    func restoreDeadline(_ slot: Int, in nodes: NodeTable, clocks: inout SilenceClocks, at now: Instant) {
        if nodes[slot].isJob { clocks.jobChanged(slot, in: nodes, at: now) }
    }
}

extension NodeTable {
    /// The runs of a job keep to the wall clock, so a persisted job notes its time, in Unix nanoseconds. Nil for other nodes.
    func wallTimeOfJob(_ slot: Int, at now: Instant) -> Int64? { self[slot].isJob ? wallTime(of: now) : nil }
}

extension SharedJob {
    /// Nil if the bytes are damaged, or a later version wrote them.
    package init?(bytes: [UInt8], layout: UInt32) {
        guard (StateLayout.runs...StateLayout.current).contains(layout) else { return nil }
        var reader = BinaryReader(bytes)
        reader.layout = layout
        try? self.init(from: &reader)
    }
}
