// The pings of jobs. `Job` decides what they mean; this passes them on, and keeps the node's verdict and model in step.

extension Detector {
    /// Numbers a ping, and applies it like any heartbeat or report.
    mutating func applyPing(_ ping: Heartbeat, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome {
        var details = nextPing?.key == ping.key ? nextPing?.details ?? PingDetails() : PingDetails()
        if ping.announcedInterval > 0 { details.terms.every = ping.announcedInterval }
        nextPing = (ping.key, details)
        defer { nextPing = nil }
        if ping.isLeaving, !knows(ping.key) { return .unknownGoodbye }
        guard let slot = nodes.slot(of: ping.key) ?? addNode(ping.key, at: now, into: &events) else {
            return .tooManyNodes
        }
        var ping = ping
        (ping.incarnation, ping.sequence, ping.sent) = (nodes[slot].incarnation, nodes[slot].sequence &+ 1, nil)
        if ping.report == .alive, staysNode(slot, despite: details.terms) {
            acceptStray(ping, slot, at: now, into: &events)
            return .fresh
        }
        guard ping.report == .failed else {
            accept(ping, slot, at: now, into: &events)
            return .fresh
        }
        // A job that fails from its first run on must be kept until its next one.
        if nodes[slot].isJob || nodes[slot].state.phase == .new {
            changeJob(slot, at: now.nanoseconds) { job, time in job.fail(details, at: time) }
        }
        let outcome = applyFailure(ping, at: now, into: &events)
        setDeadlinesOfJob(slot, notBefore: now.nanoseconds)
        return outcome
    }

    /// Begins a run. A start is no success, so it ends no suspicion, and it is ignored for a node that sends numbered heartbeats.
    mutating func applyStart(_ details: PingDetails, of key: NodeKey, at now: Instant, into events: inout [Event]) {
        guard let slot = nodes.slot(of: key), nodes[slot].isJob || !nodes[slot].state.isWatched else { return }
        let before = nodes[slot].state
        changeJob(slot, at: now.nanoseconds) { job, time in job.start(details, at: time) }
        if !before.isWatched, !before.isSuspectedAnywhere {
            nodes.coldStates[slot].beginLife(above: highestFormerLife)
            nodes[slot].lastArrival = now.nanoseconds
            nodes[slot].confirmations = max(1, nodes[slot].confirmations)
            let isConfirmed = nodes[slot].confirmations >= WatchedNode.requiredConfirmations
            nodes[slot].state.phase = isConfirmed ? .trusted : .learning
            updateLevels(slot, after: nil)
        }
        setDeadlinesOfJob(slot, notBefore: now.nanoseconds)
        emitTransitions(slot, at: now, from: before, into: &events)
    }

    /// Whether a node that sends numbered heartbeats keeps its timeouts. As a job it could have none for a month, so one ping by
    /// mistake must not make it one. It becomes a job after a goodbye, or if all levels suspect it and the ping says when runs are due.
    private func staysNode(_ slot: Int, despite terms: JobTerms) -> Bool {
        let node = nodes[slot]
        guard !node.isJob, node.state.isWatched, nodes.models[slot].expectedGap != nil else { return false }
        return !terms.hasTiming || !node.state.isSuspected(atLevel: levelCount - 1)
    }

    /// The ping counts as one sign of life. It takes no number from the node's sender, and neither gap beside it is learned.
    private mutating func acceptStray(_ ping: Heartbeat, _ slot: Int, at now: Instant, into events: inout [Event]) {
        let before = nodes[slot]
        var heartbeat = ping
        heartbeat.isPing = false
        heartbeat.announcedInterval = Int64(saturating: Double(before.announcedInterval.value))
        nodes[slot].flags.insert(.exempt)
        accept(heartbeat, slot, at: now, into: &events)
        nodes[slot].flags.insert(.exempt)
        nodes[slot].sequence = before.sequence
    }

    /// Gives the job a successful run. The model learns only usual gaps, for policies of the job's group or name.
    /// - Precondition: The ping is not recorded yet.
    mutating func learn(ping: Heartbeat, _ slot: Int, at now: Instant, into events: inout [Event]) {
        guard !ping.isLeaving else { return }
        let node = nodes[slot]
        let details = nextPing?.details ?? PingDetails()
        let gap = max(0, now.nanoseconds.subtractingSaturated(lastHeard(slot)))
        let isDisturbed = node.flags.contains(.paused) || node.state.phase == .left
        let hadFailed = hasFailedJob(slot)
        var finding: JobFinding?
        let keepsModel = changeJob(slot, at: now.nanoseconds) { job, time in
            finding = job.succeed(details, at: time, isDisturbed: isDisturbed)
        }
        let period = nodes.coldStates[slot].job?.period
        let isUsual = period.map { Rhythm.usualGaps.contains(Double(gap) / Double($0)) } ?? false
        if keepsModel, isUsual, node.state.isWatched, !hadFailed, !isExempt(slot, node, silence: gap) {
            let arrival = Arrival(gap: gap, step: 1)
            let expected = nodes.models[slot].expectedGap
            nodes[slot].recentGaps.append(gap, expected: expected)
            nodes.observe(arrival, slot, expected: expected)
            updateLevels(slot, after: arrival)
        } else {
            nodes.models[slot].begin(announcedInterval: 0)
            updateLevels(slot, after: nil)
        }
        // Three runs can take months, and would confirm nothing.
        if period != nil {
            nodes[slot].confirmations = max(node.confirmations, WatchedNode.requiredConfirmations - 1)
        }
        if let finding { events.append(.notice(notice(of: finding, slot, at: now))) }
    }

    private func notice(of finding: JobFinding, _ slot: Int, at now: Instant) -> Notice {
        let code: Notice.Code = if case .intervalChanged = finding { .intervalChanged } else { .scheduleAdvised }
        var notice = notice(code, slot, at: now)
        notice.finding = finding
        return notice
    }

    // MARK: The job of a node

    /// Changes the node's job, and makes the node one if it is none. With another period, its model begins anew.
    /// - Parameter change: Gets the present time in Unix nanoseconds.
    /// - Returns: Whether the model has stayed.
    @discardableResult
    mutating func changeJob(_ slot: Int, at now: Int64, _ change: (inout Job, Int64) -> Void) -> Bool {
        let time = now.addingSaturated(wallOffset)
        let former = nodes.coldStates[slot].job
        var job = former ?? Job(at: time)
        job.configure(configuredTerms(slot), at: time)
        change(&job, time)
        nodes.coldStates[slot].job = job
        nodes[slot].isJob = true
        if let former, former.period == job.period { return true }
        nodes.forgetModel(slot, under: thresholds)
        nodes.models[slot].begin(announcedInterval: job.period ?? 0)
        if nodes[slot].state.phase != .new { updateLevels(slot, after: nil) }
        return false
    }

    private func configuredTerms(_ slot: Int) -> JobTerms {
        var terms = nodes.coldStates[slot].identity.map { configuration.rules.jobs[$0] } ?? JobTerms()
        terms.every = terms.every ?? rules(slot).interval
        return terms
    }

    /// Applies the configuration to a job, or to an expected node that it makes one: a job that never ran is missed too.
    mutating func configureJob(_ slot: Int, notBefore soonest: Int64) {
        let isAwaited = nodes[slot].state == NodeState() && nodes[slot].flags.contains(.kept)
        let isConfigured = nodes.coldStates[slot].identity.map { configuration.rules.jobs[$0].hasTiming } ?? false
        guard nodes[slot].isJob || isAwaited && isConfigured else { return }
        let before = nodes.coldStates[slot].job
        changeJob(slot, at: soonest) { _, _ in }
        if nodes.coldStates[slot].job != before { setDeadlinesOfJob(slot, notBefore: soonest) }
    }

    /// The node sends numbered heartbeats from now on.
    mutating func endJob(_ slot: Int) {
        nodes[slot].isJob = false
        nodes.coldStates[slot].job = nil
        nodes.forgetModel(slot, under: thresholds)
    }

    /// A job reports a failure only once, so that stands until its next successful run.
    func hasFailedJob(_ slot: Int) -> Bool { nodes[slot].isJob && nodes.coldStates[slot].job?.hasFailed == true }
}
