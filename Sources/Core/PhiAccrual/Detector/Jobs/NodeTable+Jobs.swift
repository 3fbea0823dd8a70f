// All that the rest of the detector may ask about the job of a node. `JobKeeper` changes it.

extension NodeTable {
    /// Nil if the node is no job. The node's record has a flag, so that a heartbeat need not read the cold state.
    @inline(__always) func job(_ slot: Int) -> Job? { self[slot].isJob ? coldStates[slot].job : nil }

    /// Nil unless the node is a job that has run.
    @inline(__always) func jobTimeout(_ slot: Int, _ level: Int) -> JobTimeout? {
        guard self[slot].isJob, self[slot].state.phase != .new else { return nil }
        return JobTimeout(slot, level, in: self)
    }

    /// Whether the node is a job whose own rule gives it its timeout, so that φ and budgets say nothing about it.
    @inline(__always) func hasRuleOfJob(_ slot: Int, _ level: Int) -> Bool {
        guard self[slot].isJob else { return false }
        return JobTimeout(slot, level, in: self)?.ownPolicy != nil
    }

    /// Whether the node's allowance is that of its job. After a goodbye, it has that of any node.
    func followsJob(_ slot: Int) -> Bool {
        guard self[slot].isJob else { return false }
        return self[slot].state.isWatched || self[slot].state.phase == .new && coldStates[slot].job?.due != nil
    }

    /// A job reports a failure only once, so that stands until its next successful run or its goodbye.
    func hasFailedJob(_ slot: Int) -> Bool { self[slot].isJob && coldStates[slot].job?.hasFailed == true }

    /// When the job's last successful run ended, or else when it became known; nil if the node is no job.
    func lastRun(_ slot: Int) -> Instant? { job(slot).map { instant(ofWallTime: $0.since) } }

    /// The interval from which the retention of a job is derived, in nanoseconds; nil if the node is no job.
    func retainedIntervalOfJob(_ slot: Int) -> Int64? { job(slot).map { $0.period ?? Job.longestInterval / 3 } }

    /// A job sends no heartbeats, so its interval is zero here.
    func heartbeatInterval(_ slot: Int) -> Duration { self[slot].isJob ? .zero : interval(slot) }

    /// When a node that times out at `due` should have been heard, in nanoseconds. A hung run may time out before the next run is
    /// due. No other node can have been heard since that future instant, so the job's last ping stands for it.
    func expectedArrival(_ slot: Int, timingOutAt due: Int64) -> Int64 {
        let expected = self[slot].lastArrival.addingSaturated(self[slot].expectedGap ?? 0)
        return self[slot].isJob && expected > due ? self[slot].lastArrival : expected
    }

    /// In Unix nanoseconds.
    func wallTime(of instant: Instant) -> Int64 { instant.nanoseconds.addingSaturated(settings.wallOffset) }
    func instant(ofWallTime time: Int64) -> Instant {
        Instant(nanoseconds: time.subtractingSaturated(settings.wallOffset))
    }

    // MARK: For events

    /// Adds what a job knows to the evidence of a verdict.
    func addJob(_ slot: Int, to evidence: inout Evidence, lastHeard: Instant, at now: Instant) {
        guard let job = job(slot) else { return }
        evidence.job = job.evidence(at: wallTime(of: now))
        guard hasRuleOfJob(slot, 0) else { return }
        let lastRun = self[slot].state.phase == .new ? self[slot].arrivedAt : lastHeard
        evidence.phi = nil
        evidence.expected = job.due.map { max(0, (instant(ofWallTime: $0) - lastRun).nanoseconds) }
    }

    /// Adds the facts of a job's runs to its transition.
    func addJob(_ slot: Int, to transition: inout Transition) {
        guard let job = job(slot) else { return }
        transition.run = RunFacts(
            job, isSuspected: transition.to == .suspected, successesNeeded: rules(slot).recovery.minConsecutive,
            at: wallTime(of: transition.at))
    }
}
