// Notices about one node.

extension NodeTable {
    func notice(_ code: Notice.Code, _ slot: Int, at now: Instant) -> Notice {
        Notice(
            code: code, key: NodeKey(rawValue: self[slot].key), node: coldStates[slot].identity,
            incarnation: self[slot].incarnation, at: now)
    }

    /// Emits a notice, unless the node has an open notice with the same code.
    mutating func emitOnce(
        _ code: Notice.Code, _ slot: Int, sharedName: SharedName? = nil, at now: Instant, into events: inout [Event]
    ) {
        guard coldStates[slot].emitted.insert(code).inserted else { return }
        var notice = notice(code, slot, at: now)
        notice.sharedName = sharedName
        events.append(.notice(notice))
    }

    /// Whether the first level suspects the node for its silence. No transition would then tell of further evidence.
    func isSuspectedForSilence(_ slot: Int) -> Bool {
        let node = self[slot]
        guard node.state.isSuspected(atLevel: 0), !node.isJob, !node.isPaused else { return false }
        return coldStates[slot].suspicions.cause(atLevel: 0) == .timeout
    }

    /// Whether the node is suspected, and no transition has said more about its present silence than its length.
    private func lacksEvidence(_ slot: Int) -> Bool {
        guard self[slot].state.isSuspected(atLevel: 0), !self[slot].isJob, !isHeardAgain(slot) else { return false }
        let suspicions = coldStates[slot].suspicions
        // If the node was heard since, the cause of its suspicion belongs to an earlier silence.
        let wasHeard = suspicions.recoveries.first.map { $0.heard > 0 } ?? false
        return wasHeard || suspicions.cause(atLevel: 0) == .timeout
    }

    /// Whether the node is suspected, and a report of its failure would cause no further event.
    func isFailurePublished(_ slot: Int) -> Bool {
        let node = self[slot]
        guard node.state.isSuspected(atLevel: 0), !node.isJob, !node.isPaused, !isHeardAgain(slot) else { return false }
        return !lacksEvidence(slot) || coldStates[slot].emitted.contains(.failureReported)
    }

    /// Emits the notice `connection-closed`, if the node's connection has closed in its present silence and that is evidence.
    mutating func emitClosing(_ slot: Int, clocks: SilenceClocks, at now: Instant, into events: inout [Event]) {
        guard let grace = ClosingEvidence.graceLeft(slot, in: self, clocks: clocks, at: now) else { return }
        emitEvidence(.connectionClosed, slot, grace: grace, at: now, into: &events)
    }

    /// Emits a closed connection or a reported failure of a suspected node, once in a silence.
    mutating func emitEvidence(
        _ code: Notice.Code, _ slot: Int, grace: Duration? = nil, at now: Instant, into events: inout [Event]
    ) {
        guard lacksEvidence(slot), coldStates[slot].emitted.insert(code).inserted else { return }
        var notice = notice(code, slot, at: now)
        notice.grace = grace?.nanoseconds
        events.append(.notice(notice))
    }

    /// - Parameter lastHeard: Nil at the beginning of the pause.
    func notice(_ code: Notice.Code, _ pause: Pause?, _ slot: Int, lastHeard: Instant? = nil, at now: Instant) -> Event
    {
        var notice = notice(code, slot, at: now)
        notice.pause = pause
        if let lastHeard, self[slot].state.phase != .new { notice.silence = max(0, (now - lastHeard).nanoseconds) }
        return .notice(notice)
    }

    /// - Precondition: The node's new life has begun, and its first heartbeat is not recorded yet.
    func restartNotice(_ heartbeat: Heartbeat, _ slot: Int, clocks: SilenceClocks, at now: Instant) -> [Event] {
        guard coldStates[slot].identity != nil else { return [] }
        let lastHeard = clocks.lastHeard(slot, in: self)
        var notice = notice(.restarted, slot, at: now)
        notice.incarnation = heartbeat.incarnation
        notice.restart = Notice.Restart(
            oldIncarnation: self[slot].incarnation, silence: max(0, (now - lastHeard).nanoseconds),
            life: coldStates[slot].life, count: coldStates[slot].restarts)
        let wasHeld = clocks[slot].heldUntil != nil || clocks[slot].wasHeld
        let silence = self[slot].silence(at: now.nanoseconds)
        notice.restart?.overdue = self[slot].expectedGap.map { max(0, silence.subtractingSaturated($0)) }
        if wasHeld, !self[slot].state.isSuspected(atLevel: 0), let timeout = timeout(slot, 0), silence > timeout {
            notice.restart?.held = silence.subtractingSaturated(timeout)
        }
        return [.notice(notice)]
    }
}
