/// Passes pings, settings, pauses, and downtimes on to the jobs of nodes, and keeps the model of each node in step with its job.
///
/// `Job` decides what they mean. Each change may move the job's deadline, so tell `SilenceClocks` afterwards,
/// unless the method may change the clocks itself.
struct JobKeeper {
    let learner: Learner

    /// Whether a node that sends numbered heartbeats keeps its timeouts. As a job it could have none for a month, so one ping by
    /// mistake must not make it one. It becomes a job after a goodbye, or if all levels suspect it and the ping says when runs are due.
    func staysNode(_ slot: Int, despite terms: JobTerms, in nodes: NodeTable) -> Bool {
        let node = nodes[slot]
        guard node.sendsHeartbeats, nodes[slot].expectedGap != nil else { return false }
        return !terms.hasTiming || !node.state.isSuspected(atLevel: nodes.levelCount - 1)
    }

    // MARK: Runs

    /// A start is no success, so it ends no suspicion.
    func start(
        _ ping: JobPing, in nodes: inout NodeTable, clocks: inout SilenceClocks, at now: Instant,
        into events: inout [Event]
    ) {
        guard let slot = nodes.slot(of: ping.key), !nodes[slot].sendsHeartbeats else { return }
        let before = nodes[slot].state
        change(slot, in: &nodes, at: now) { job, time in job.apply(ping, at: time) }
        if !before.isWatched, !before.isSuspectedAnywhere { beginWatching(slot, in: &nodes, at: now) }
        clocks.jobChanged(slot, in: nodes, at: now)
        nodes.emitChanges(slot, since: before, clocks: clocks, at: now, into: &events)
    }

    /// Such a ping changes no verdict. It may end an open run, and with it that run's deadline.
    func note(
        outdated ping: JobPing, _ slot: Int, in nodes: inout NodeTable, clocks: inout SilenceClocks,
        at now: Instant
    ) {
        change(slot, in: &nodes, at: now) { job, time in job.apply(ping, at: time) }
        clocks.jobChanged(slot, in: nodes, at: now)
    }

    private func beginWatching(_ slot: Int, in nodes: inout NodeTable, at now: Instant) {
        nodes.beginLife(slot)
        nodes[slot].lastArrival = now.nanoseconds
        nodes[slot].confirmations = max(1, nodes[slot].confirmations)
        let isConfirmed = nodes[slot].confirmations >= WatchedNode.requiredConfirmations
        nodes[slot].state.phase = isConfirmed ? .trusted : .learning
        learner.updateLevels(slot, in: &nodes, after: nil)
    }

    /// A new node becomes a job, because a job that fails from its first run on must be kept until its next one.
    func fail(_ slot: Int, _ ping: JobPing, in nodes: inout NodeTable, at now: Instant) {
        guard nodes[slot].isJob || nodes[slot].state.phase == .new else { return }
        change(slot, in: &nodes, at: now) { job, time in job.apply(ping, at: time) }
    }

    /// The model learns only usual gaps, for policies of the job's group or name.
    /// - Precondition: The ping is not recorded yet.
    /// - Returns: Notices of what the run has shown.
    func succeed(
        _ slot: Int, _ ping: JobPing, isHeld: Bool, in nodes: inout NodeTable, clocks: SilenceClocks,
        at now: Instant
    ) -> [Event] {
        let node = nodes[slot]
        let gap = max(0, (now - clocks.lastHeard(slot, in: nodes)).nanoseconds)
        let hadFailed = nodes.hasFailedJob(slot)
        let isFirstSuccess = nodes.coldStates[slot].job?.hasSucceeded == false
        var finding: JobFinding?
        let keepsModel = change(slot, in: &nodes, at: now) { job, time in
            finding = job.apply(ping, at: time, isDisturbed: node.isPaused || node.state.phase == .left)
        }
        let period = nodes.job(slot)?.period
        let isUsual = nodes.job(slot)?.isUsual(gap: gap) == true
        let isExempt = isHeld || learner.isExempt(slot, in: nodes, silence: gap)
        if keepsModel, isUsual, node.state.isWatched, !hadFailed, !isExempt {
            let arrival = Arrival(gap: gap, step: 1)
            nodes.apply(.observe(arrival), to: slot)
            learner.updateLevels(slot, in: &nodes, after: arrival)
        } else {
            learner.restartSchedule(slot, announcing: 0, in: &nodes)
        }
        // Three runs can take months, and would confirm nothing. And only trust can end a suspicion in a vote.
        if period != nil || node.state.isSuspectedAnywhere {
            nodes[slot].confirmations = max(node.confirmations, WatchedNode.requiredConfirmations - 1)
        }
        // An alert may be open for a failure that this detector has lost with its state. Without a transition, only a notice ends it.
        let isUnsuspected = node.state.isWatched && !node.state.isSuspectedAnywhere
        let needsNotice = isUnsuspected && (clocks[slot].restart != nil || isFirstSuccess && period == nil)
        let success: [Event] = needsNotice ? [.notice(nodes.notice(.runSucceeded, slot, at: now))] : []
        guard let finding else { return success }
        let code: Notice.Code = if case .intervalChanged = finding { .intervalChanged } else { .scheduleAdvised }
        var notice = nodes.notice(code, slot, at: now)
        notice.finding = finding
        return success + [.notice(notice)]
    }

    // MARK: Times in which no run counts

    func endPause(_ pause: Pause, _ slot: Int, in nodes: inout NodeTable, at now: Instant) {
        guard nodes.followsJob(slot) else { return }
        let start = pause.began.map(nodes.wallTime) ?? .min
        let timeout = JobTimeout(slot, 0, in: nodes)?.time ?? JobTimeout.withoutInterval(atLevel: 0)
        change(slot, in: &nodes, at: now) { job, time in job.endPause(from: start, to: time, timeout: timeout) }
    }

    /// - Parameters:
    ///   - stopped: From when on no detector listened, in Unix nanoseconds.
    ///   - soonest: The instant from which pings can arrive again.
    func endDowntime(_ slot: Int, from stopped: Int64, to soonest: Instant, in nodes: inout NodeTable) {
        change(slot, in: &nodes, at: soonest) { job, time in
            job.followClockSetBack(to: time)
            let listeningAgain = time.subtractingSaturated(SelfObservation.reconnectionTime.nanoseconds)
            if stopped < time { job.endDowntime(from: stopped, to: time, listeningAgain: listeningAgain) }
        }
    }

    /// For jobs, a time that the wall clock skips is a downtime, as after the machine was suspended.
    func setWallOffset(_ offset: Int64, in nodes: inout NodeTable, clocks: inout SilenceClocks, at now: Instant) {
        let before = nodes.wallTime(of: now)
        nodes.settings.wallOffset = offset
        guard nodes.wallTime(of: now).subtractingSaturated(before).magnitude > 1_000_000_000 else { return }
        for slot in nodes.slots where nodes.followsJob(slot) {
            endDowntime(slot, from: before, to: now, in: &nodes)
            clocks.jobChanged(slot, in: nodes, at: now)
        }
    }

    // MARK: The job of a node

    /// Makes the node a job that has only the terms of the configuration.
    func beginJob(_ slot: Int, in nodes: inout NodeTable, at now: Instant) {
        change(slot, in: &nodes, at: now) { _, _ in }
    }

    /// Applies the configuration to a job, or to an expected node that it makes one: a job that never ran is missed too.
    /// - Returns: Whether the job has changed.
    func configure(_ slot: Int, in nodes: inout NodeTable, at now: Instant) -> Bool {
        let isAwaited = nodes[slot].state == NodeState() && nodes[slot].flags.contains(.kept)
        guard nodes[slot].isJob || isAwaited && configuredTerms(slot, in: nodes).hasTiming else { return false }
        let before = nodes.coldStates[slot].job
        change(slot, in: &nodes, at: now) { _, _ in }
        return nodes.coldStates[slot].job != before
    }

    /// Ends the suspicion of a late job if a longer grace or limit has given it more time.
    func retractSuspicion(
        _ slot: Int, formerTerms: JobTerms?, in nodes: inout NodeTable, clocks: inout SilenceClocks,
        at now: Instant, into events: inout [Event]
    ) {
        guard let former = formerTerms, nodes[slot].state.isSuspectedAnywhere, nodes.followsJob(slot),
            let job = nodes.coldStates[slot].job,
            !job.hasFailed, job.postponement == 0,
            job.terms.grace != former.grace || job.terms.maxDuration != former.maxDuration,
            let timeout = JobTimeout(slot, 0, in: nodes)?.time,
            job.since.addingSaturated(timeout) > nodes.wallTime(of: now)
        else { return }
        var change = VerdictChange(of: slot, in: nodes, clocks: clocks, at: now)
        change.evidence.cause = .reconfigured
        if nodes[slot].state.phase == .new { nodes.beginLife(slot) }
        nodes[verdictsOf: slot].trustReport()
        nodes[slot].confirmations = max(nodes[slot].confirmations, WatchedNode.requiredConfirmations)
        learner.updateLevels(slot, in: &nodes, after: nil)
        clocks.jobChanged(slot, in: nodes, at: now)
        change.emit(in: &nodes, clocks: clocks, into: &events)
    }

    /// Replaces the job by that of another detector. If that is in no trouble, this ends all suspicions.
    func adopt(
        _ theirs: SharedJob, _ slot: Int, in nodes: inout NodeTable, clocks: inout SilenceClocks, at now: Instant
    ) {
        let shared = theirs.job
        change(slot, in: &nodes, at: now) { job, _ in job = shared }
        _ = configure(slot, in: &nodes, at: now)
        defer { clocks.jobChanged(slot, in: nodes, at: now) }
        let isWell = !theirs.isSuspected && !shared.hasFailed && shared.deadline ?? .max > nodes.wallTime(of: now)
        let hasOnlyFailed = shared.hasFailed && !shared.hasSucceeded
        guard isWell || !hasOnlyFailed && !nodes[slot].state.isSuspectedAnywhere else { return }

        if nodes[slot].state.phase == .new { nodes.beginLife(slot) }
        nodes[verdictsOf: slot].trustReport()
        nodes[slot].confirmations = max(nodes[slot].confirmations, WatchedNode.requiredConfirmations)
        nodes[slot].lastArrival = now.nanoseconds
        learner.updateLevels(slot, in: &nodes, after: nil)
        // As after a restart, the silence has begun before this detector could observe it.
        let silence = Silence(
            restart: Silence.Restart(lastHeard: min(now, nodes.lastRun(slot) ?? now), countsFrom: now))
        clocks.restored(
            slot, silence, zero: now, expiries: Array(repeating: .earliest, count: nodes.levelCount), in: nodes)
    }

    /// A goodbye ends the open runs of a job, and its failure.
    static func leave(_ slot: Int, in nodes: inout NodeTable) {
        if nodes[slot].isJob { nodes.coldStates[slot].job?.leave() }
    }

    /// The node sends numbered heartbeats from now on.
    func remove(_ slot: Int, in nodes: inout NodeTable) {
        guard nodes[slot].isJob else { return }
        nodes[slot].isJob = false
        nodes.coldStates[slot].job = nil
        nodes.forgetModel(slot)
    }

    private func configuredTerms(_ slot: Int, in nodes: NodeTable) -> JobTerms {
        nodes.coldStates[slot].identity.map { nodes.settings.rules.jobs[$0] } ?? JobTerms()
    }

    /// Changes the node's job, and makes the node one if it is none. With another period, its model begins anew.
    /// - Parameter change: Gets the present time in Unix nanoseconds.
    /// - Returns: Whether the model has stayed.
    @discardableResult
    private func change(
        _ slot: Int, in nodes: inout NodeTable, at now: Instant, _ change: (inout Job, Int64) -> Void
    ) -> Bool {
        let time = nodes.wallTime(of: now)
        let former = nodes.coldStates[slot].job
        var job = former ?? Job(at: time)
        var terms = configuredTerms(slot, in: nodes)
        terms.every = terms.every ?? nodes.rules(slot).interval
        job.configure(terms, at: time)
        change(&job, time)
        nodes.coldStates[slot].job = job
        nodes[slot].isJob = true
        if let former, former.period == job.period { return true }
        nodes.forgetModel(slot)
        nodes.apply(.begin(announcedInterval: job.period ?? 0), to: slot)
        if nodes[slot].state.phase != .new { learner.updateLevels(slot, in: &nodes, after: nil) }
        return false
    }
}
