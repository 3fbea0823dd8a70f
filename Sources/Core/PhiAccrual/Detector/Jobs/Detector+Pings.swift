// Pings, and the timeouts of the jobs that send them.

extension Detector {
    /// Numbers a ping, and applies it like any heartbeat or report.
    mutating func applyPing(_ ping: Heartbeat, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome {
        if ping.isLeaving, !knows(ping.key) { return .unknownGoodbye }
        guard let slot = nodes.slot(of: ping.key) ?? addNode(ping.key, at: now, into: &events) else {
            return .tooManyNodes
        }
        var ping = ping
        (ping.incarnation, ping.sequence, ping.sent) = (nodes[slot].incarnation, nodes[slot].sequence &+ 1, nil)
        if ping.report == .alive, staysNode(slot, despite: ping) {
            acceptStray(ping, slot, at: now, into: &events)
            return .fresh
        }
        guard ping.report == .failed else {
            accept(ping, slot, at: now, into: &events)
            if nodes[slot].isJob { nodes.coldStates[slot].job?.hasFailed = false }
            return .fresh
        }
        // A job that fails from its first run on must be kept until its next one.
        if nodes[slot].state.phase == .new { announceJob(ping, slot) }
        if nodes[slot].isJob { nodes.coldStates[slot].job?.hasFailed = true }
        return applyFailure(ping, at: now, into: &events)
    }

    /// Whether a node that sends numbered heartbeats keeps its timeouts. As a job it could have none for a month, so one ping by
    /// mistake must not make it one. It becomes a job after a goodbye, or if all levels suspect it and the ping states an interval.
    private func staysNode(_ slot: Int, despite ping: Heartbeat) -> Bool {
        let node = nodes[slot]
        guard !node.isJob, node.state.isWatched, nodes.models[slot].expectedGap != nil else { return false }
        return ping.announcedInterval == 0 || !node.state.isSuspected(atLevel: levelCount - 1)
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

    /// The job learns each gap, and the model only those of about one interval.
    /// - Precondition: The ping is not recorded yet.
    mutating func learn(ping: Heartbeat, _ slot: Int, at now: Int64) {
        guard !ping.isLeaving else { return }
        let (node, before) = (nodes[slot], nodes.coldStates[slot].job?.interval)
        let gap = max(0, now.subtractingSaturated(lastHeard(slot)))
        let wasInterrupted =
            node.flags.contains(.paused) || nodes.coldStates[slot].spared.wasRenewed || hasFailedJob(slot)
        announceJob(ping, slot)
        let isRun =
            node.isJob && node.state.isWatched && !wasInterrupted && nodes.coldStates[slot].job?.observe(gap) == true
        let interval = nodes.coldStates[slot].job?.interval
        let isSame = before == interval || (0.8...1.25).contains(Double(interval ?? 0) / Double(before ?? 0))
        if !node.isJob || node.state.phase == .new || !isSame {
            nodes.coldStates[slot].job?.forgetRuns()
            nodes.forgetModel(slot, under: thresholds)
            nodes.models[slot].begin(announcedInterval: interval ?? 0)
            updateLevels(slot, after: nil)
        } else if isRun, !isExempt(slot, node, silence: gap) {
            let (arrival, expected) = (Arrival(gap: gap, step: 1), nodes.models[slot].expectedGap)
            nodes[slot].recentGaps.append(gap, expected: expected)
            nodes.observe(arrival, slot, expected: expected)
            updateLevels(slot, after: arrival)
        } else {
            nodes.models[slot].begin(announcedInterval: 0)
            updateLevels(slot, after: nil)
        }
        // Three runs can take months, and would confirm nothing.
        if interval != nil {
            nodes[slot].confirmations = max(node.confirmations, WatchedNode.requiredConfirmations - 1)
        }
    }

    /// A job reports a failure only once, so that stands until its next ping.
    func hasFailedJob(_ slot: Int) -> Bool { nodes[slot].isJob && nodes.coldStates[slot].job?.hasFailed == true }

    private mutating func announceJob(_ ping: Heartbeat, _ slot: Int) {
        if !nodes[slot].isJob { (nodes[slot].isJob, nodes.coldStates[slot].job) = (true, Job()) }
        let configured = rules(slot).interval
        nodes.coldStates[slot].job?.announce(ping.announcedInterval, configured: configured)
    }

    /// The node sends numbered heartbeats from now on.
    mutating func endJob(_ slot: Int) {
        (nodes[slot].isJob, nodes.coldStates[slot].job) = (false, nil)
        nodes.forgetModel(slot, under: thresholds)
    }

    // MARK: Timeouts

    /// A restart in a pause has given the job the time that it had left when the pause began. But its runs keep to the clock, so when
    /// the pause ends, it gets back the deadline that it would have had without the restart.
    mutating func restoreDeadlineOfJob(_ slot: Int, _ level: Int, silence: Int64, at now: Int64) {
        let spared = nodes.coldStates[slot].spared
        guard nodes[slot].isJob, nodes[slot].state.isWatched, let listening = spared.countsFrom,
            let allowance = allowance(slot, level)
        else { return }
        let deadline = now.subtractingSaturated(silence).addingSaturated(allowance)
        if deadline <= now {
            schedule.set(slot, level, to: deadline)
        } else if spared.heartbeatDue != .min {  // otherwise the downtime has excused a run
            schedule.set(slot, level, to: max(deadline, listening))
        }
    }

    /// What a job has at a level in place of the timeout of its policy.
    enum JobTimeout {
        case ofPolicy
        case unknown
        case own(TimeoutBound, time: Int64)
    }

    /// A level's policy for a job's group or name applies to it. Policies for all nodes are made for lossy links and short intervals:
    /// they may only lengthen its own timeout, and at the first level only by a plain timeout.
    @inline(never) func jobTimeout(_ slot: Int, _ level: Int) -> JobTimeout {
        let policies = plans.effectivePolicies[Int(nodes[slot].plan)]
        guard let job = nodes.coldStates[slot].job, policies[level].origin.scope == .everyone else { return .ofPolicy }
        let isPlain = if case .timeout = policies[0].policy.rule { true } else { false }
        var own = isPlain ? JobTimeout.ofPolicy : .unknown
        var limit = timeoutWithoutInterval(slot, level)
        if let interval = job.interval, let first = job.timeout {
            let intervals = ((first + Double(level)) * 100).rounded() / 100
            limit = Int64(saturating: intervals * Double(interval))
            if level > 0 || isPlain, timeoutOfPolicy(slot, level) ?? 0 >= limit { return .ofPolicy }
            own = .own(.intervals(intervals), time: limit)
        }
        // No level follows a later one.
        for later in level + 1..<levelCount where policies[later].origin.scope != .everyone {
            guard let time = timeoutOfPolicy(slot, later), time < limit else { continue }
            if timeoutOfPolicy(slot, level) ?? .max <= time, isPlain { return .ofPolicy }
            (own, limit) = (.own(.time(time), time: time), time)
        }
        return own
    }

    /// The policy that gives the node its timeout, as events and answers name it.
    func decisivePolicy(_ slot: Int, _ level: Int) -> PolicyTable.EffectivePolicy {
        let bound: TimeoutBound
        switch nodes[slot].isJob ? jobTimeout(slot, level) : .ofPolicy {
        case .ofPolicy: return effectivePolicy(slot, level)
        case .unknown: bound = .time(timeoutWithoutInterval(slot, level))
        case .own(let own, _): bound = own
        }
        return PolicyTable.EffectivePolicy(policy: Policy(.timeout(bound)), origin: Origin(.job))
    }
}
