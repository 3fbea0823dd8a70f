// The inputs that only jobs have. No heartbeat passes through this file.

extension Detector {
    /// - Returns: Nil for the start of a run, which is neither a success nor a failure, and for a ping that is out of date.
    @discardableResult
    package mutating func receive(_ ping: JobPing, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome? {
        let known = nodes.slot(of: ping.key)
        if let known, nodes.job(known)?.isOutdated(ping, at: nodes.wallTime(of: now)) == true {
            jobs.note(outdated: ping, known, in: &nodes, clocks: &clocks, at: now)
            return nil
        }
        guard ping.report != .started else {
            jobs.start(ping, in: &nodes, clocks: &clocks, at: now, into: &events)
            return nil
        }
        let outcome = applyEnd(ping, at: now, into: &events)
        count(outcome, known, at: now)
        return outcome
    }

    /// As `replay` for a heartbeat.
    package mutating func replay(_ ping: JobPing, at now: Instant, level: Int, into events: inout [Event])
        -> ReplayedHeartbeat?
    {
        var replayed = stateBeforeArrival(nodes.slot(of: ping.key), level, needsEveryPhi: true, at: now)
        guard receive(ping, at: now, into: &events)?.isNew == true else { return nil }
        if let slot = nodes.slot(of: ping.key) { replayed.deadline = clocks.shownDeadline(slot, level, in: nodes) }
        return replayed
    }

    private mutating func applyEnd(_ ping: JobPing, at now: Instant, into events: inout [Event]) -> HeartbeatOutcome {
        if ping.report == .leaving, nodes.slot(of: ping.key) == nil { return .unknownGoodbye }
        guard let slot = findOrAdd(ping.key, at: now, into: &events) else { return .tooManyNodes }
        if ping.report == .failed {
            jobs.fail(slot, ping, in: &nodes, at: now)
            clocks.jobChanged(slot, in: nodes, at: now)
            applyFailure(slot, at: now, into: &events)
            return .failureReport
        }
        let node = nodes[slot]
        // Verdicts, pauses, and holds number all signs of life, so the ping gets the node's next number.
        var sign = Heartbeat(
            key: ping.key, incarnation: node.incarnation, sequence: node.sequence &+ 1,
            announcedInterval: ping.details.terms.every ?? 0, isLeaving: ping.report == .leaving)
        if ping.report == .succeeded, jobs.staysNode(slot, despite: ping.details.terms, in: nodes) {
            sign.announcedInterval = node.announcedInterval.value.wholeNanoseconds
            return acceptStray(sign, slot, at: now, into: &events)
        }
        let comeback = beginHearing(sign, slot, isSameSender: false, at: now)
        if ping.report == .succeeded {
            events += jobs.succeed(
                slot, ping, isHeld: holds.covers(slot, in: nodes), in: &nodes, clocks: clocks, at: now)
        }
        budgets.update(slot, with: nodes.outlook(slot), in: &nodes, at: now, into: &events)
        finishHearing(sign, slot, comeback, at: now, into: &events)
        return .fresh
    }

    /// A ping for a node that sends heartbeats takes no number from the node's sender, and neither gap beside it is learned.
    private mutating func acceptStray(_ sign: Heartbeat, _ slot: Int, at now: Instant, into events: inout [Event])
        -> HeartbeatOutcome
    {
        let sequence = nodes[slot].sequence
        nodes[slot].flags.insert(.exempt)
        let outcome = accept(sign, slot, at: now, into: &events)
        nodes[slot].flags.insert(.exempt)
        nodes[slot].sequence = sequence
        return outcome
    }

    /// Takes a job over from another detector. It is ignored for a node that sends numbered heartbeats.
    mutating func adopt(_ shared: SharedJob, of key: NodeKey, at now: Instant, into events: inout [Event]) {
        guard let slot = nodes.slot(of: key), !nodes[slot].sendsHeartbeats else { return }
        let before = nodes[slot].state
        jobs.adopt(shared, slot, in: &nodes, clocks: &clocks, at: now)
        if shared.isSuspected, !shared.job.hasFailed, before == NodeState() {
            nodes.suspect(slot, 0, because: .timeout, at: now, into: &events)
            clocks.failureReported(slot, in: nodes, at: now)
        }
        nodes.emitChanges(slot, since: before, clocks: clocks, at: now, into: &events)
        if shared.job.hasFailed { applyFailure(slot, at: now, into: &events) }
        if clocks.armedInstant(of: slot) <= now, !nodes[slot].isPaused {
            handleDeadline(now, slot, ownLate: .zero, into: &events)
        }
    }
}

extension DetectorInput {
    /// Divides decoded frames into heartbeats and pings, and keeps their order.
    package static func separatingPings(in frames: [Heartbeat], at now: Instant) -> [DetectorInput] {
        var inputs: [DetectorInput] = []
        var rest = frames[...]
        while !rest.isEmpty {
            let heartbeats = rest.prefix { !$0.isPing }
            if !heartbeats.isEmpty { inputs.append(.heartbeats(Array(heartbeats), at: now)) }
            rest = rest.dropFirst(heartbeats.count)
            if let ping = rest.popFirst() { inputs.append(.ping(JobPing(inFormOf: ping), at: now)) }
        }
        return inputs
    }
}
