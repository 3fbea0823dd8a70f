// The deadlines of jobs. A job has its own deadline by the wall clock; this derives the timeout of each level from it.

extension Detector {
    /// What a job has at a level in place of the timeout of its policy.
    private enum JobTimeout {
        case ofPolicy
        case unknown
        /// In nanoseconds since `Job.since`.
        case own(Int64)
    }

    /// A level's policy for a job's group or name applies to it. Policies for all nodes are made for lossy links and short intervals:
    /// they may only lengthen its own timeout, and at the first level only by a plain timeout.
    private func rule(of job: Job, _ slot: Int, _ level: Int) -> JobTimeout {
        let policies = plans.effectivePolicies[Int(nodes[slot].plan)]
        guard policies[level].origin.scope == .everyone else { return .ofPolicy }
        let isPlain = if case .timeout = policies[0].policy.rule { true } else { false }
        var own = isPlain ? JobTimeout.ofPolicy : .unknown
        var limit = timeoutWithoutInterval(slot, level)
        if let deadline = job.deadline, level == 0 || job.period != nil {
            let escalation = Int64(saturating: Double(level) * Double(job.period ?? 0))
            limit = deadline.subtractingSaturated(job.since).addingSaturated(escalation)
            if level > 0 || isPlain, timeoutOfPolicy(for: job, slot, level) ?? 0 >= limit { return .ofPolicy }
            own = .own(limit)
        }
        // No level follows a later one.
        for later in level + 1..<levelCount where policies[later].origin.scope != .everyone {
            guard let time = timeoutOfPolicy(for: job, slot, later), time < limit else { continue }
            if timeoutOfPolicy(for: job, slot, level) ?? .max <= time, isPlain { return .ofPolicy }
            own = .own(time)
            limit = time
        }
        return own
    }

    private func timeoutOfPolicy(for job: Job, _ slot: Int, _ level: Int) -> Int64? {
        timeoutOfPolicy(slot, level)?.addingSaturated(job.postponement)
    }

    /// In nanoseconds since `Job.since`; nil while the job has none.
    @inline(never) func timeoutOfJob(_ slot: Int, _ level: Int) -> Int64? {
        guard let job = nodes.coldStates[slot].job else { return nil }
        switch rule(of: job, slot, level) {
        case .ofPolicy: return timeoutOfPolicy(for: job, slot, level)
        case .unknown: return nil
        case .own(let time): return time
        }
    }

    /// The policy that gives the node its timeout, as events and answers name it.
    func decisivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy {
        guard nodes[slot].isJob, let job = nodes.coldStates[slot].job else { return effectivePolicy(slot, level) }
        var bound: TimeoutBound
        switch rule(of: job, slot, level) {
        case .ofPolicy: return effectivePolicy(slot, level)
        case .unknown: bound = .time(timeoutWithoutInterval(slot, level))
        case .own(let time):
            bound = .time(max(1, time))
            if job.terms.schedule == nil, let period = job.period, time > period {
                bound = .intervals((100 * Double(time) / Double(period)).rounded(.up) / 100)
            }
        }
        return PolicyTable.EffectivePolicy(policy: Policy(.timeout(bound)), origin: Origin(.job))
    }

    /// Whether the node's deadlines are those of its job. After a goodbye, it has those of any node.
    func hasDeadlinesOfJob(_ slot: Int) -> Bool {
        guard nodes[slot].isJob else { return false }
        return nodes[slot].state.isWatched || nodes[slot].state.phase == .new && nodes.coldStates[slot].job?.due != nil
    }

    /// Sets the deadlines of the levels that do not suspect the job yet.
    mutating func setDeadlinesOfJob(_ slot: Int, notBefore soonest: Int64) {
        guard hasDeadlinesOfJob(slot), let job = nodes.coldStates[slot].job else { return }
        let since = job.since.subtractingSaturated(wallOffset)
        var earliest = max(soonest, nodes.coldStates[slot].spared.countsFrom ?? .min)
        for level in 0..<levelCount where !nodes[slot].state.isSuspected(atLevel: level) {
            // A policy has no timeout before the first run. The job's own rule has.
            let own = nodes[slot].state.phase == .new ? job.deadline?.subtractingSaturated(job.since) : nil
            let timeout = own ?? timeoutOfJob(slot, level) ?? timeoutWithoutInterval(slot, level)
            // The failure was reported in a pause.
            if level > 0 || !job.hasFailed { earliest = max(earliest, since.addingSaturated(timeout)) }
            schedule.set(slot, level, to: earliest)
        }
        rearm(slot)
    }

    // MARK: Pauses, restarts, and the wall clock

    mutating func endPauseOfJob(_ pause: Pause, _ slot: Int, at now: Int64) {
        let start = pause.began?.nanoseconds.addingSaturated(wallOffset) ?? .min
        let timeout = timeoutOfJob(slot, 0) ?? timeoutWithoutInterval(slot, 0)
        changeJob(slot, at: now) { job, time in job.endPause(from: start, to: time, timeout: timeout) }
        setDeadlinesOfJob(slot, notBefore: now)
    }

    /// - Parameters:
    ///   - stopped: From when on no detector listened, in Unix nanoseconds.
    ///   - soonest: The instant from which pings can arrive again.
    mutating func endDowntimeOfJob(_ slot: Int, from stopped: Int64, to soonest: Int64) {
        changeJob(slot, at: soonest) { job, time in
            job.followClockSetBack(to: time)
            if stopped < time { job.endDowntime(from: stopped, to: time) }
        }
        setDeadlinesOfJob(slot, notBefore: soonest)
    }

    /// Follows the wall clock. For jobs, a time that it skips is a downtime, as after the machine was suspended.
    /// - Complexity: Linear in the number of nodes if the clock has jumped.
    mutating func setWallOffset(_ offset: Int64, at now: Instant) {
        let before = now.nanoseconds.addingSaturated(wallOffset)
        let hasJumped = offset.subtractingSaturated(wallOffset).magnitude > 1_000_000_000
        configuration.wallOffset = offset
        guard hasJumped else { return }
        for slot in nodes.slots where nodes.isInUse(slot) && hasDeadlinesOfJob(slot) {
            endDowntimeOfJob(slot, from: before, to: now.nanoseconds)
        }
    }

    var wallOffset: Int64 { configuration.wallOffset }

    // MARK: Evidence

    /// Nil if the node is unknown, or no job.
    package func job(of key: NodeKey, at now: Instant) -> JobStatus? {
        nodes.slot(of: key).flatMap { jobStatus($0, at: now) }
    }

    func jobStatus(_ slot: Int, at now: Instant) -> JobStatus? {
        guard nodes[slot].isJob else { return nil }
        return nodes.coldStates[slot].job.map { JobStatus($0, at: now.nanoseconds.addingSaturated(wallOffset)) }
    }

    /// Replaces what the model says by what the job says, where that decides.
    func addEvidenceOfJob(to evidence: inout Evidence, _ slot: Int, at now: Int64) {
        guard let job = nodes.coldStates[slot].job else { return }
        let time = now.addingSaturated(wallOffset)
        let lastRun = nodes[slot].state.phase == .new ? nodes[slot].lastArrival : lastHeard(slot)
        evidence.job = JobEvidence(
            running: job.openRun.map { max(0, time.subtractingSaturated($0.firstStart)) },
            hasMissedRun: job.hasMissedRun(at: time), hasGrace: job.terms.grace != nil, hasSucceeded: job.hasSucceeded)
        guard decisivePolicy(slot, 0).origin.source == .job else { return }
        evidence.phi = nil
        evidence.expected = job.due.map { max(0, $0.subtractingSaturated(wallOffset).subtractingSaturated(lastRun)) }
    }
}
