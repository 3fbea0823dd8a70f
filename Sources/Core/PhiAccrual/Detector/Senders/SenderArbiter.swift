/// Decides which sender speaks for a node when heartbeats under its name do not fit together.
///
/// A heartbeat with an older start time or number may be a copy, a replay, or come from a second program with the same name. But it
/// may also come from the node itself, after a restart with a wrong clock. One heartbeat cannot show which. So the arbiter follows
/// such a sender as a contender, and lets it take over once it continues its own numbering while the accepted sender is silent.
struct SenderArbiter: Hashable, Sendable {
    struct Decision {
        enum Action: Equatable {
            /// The node has repeated its newest heartbeat, as it does for each new subscriber.
            case repetition
            case discard
            /// Discard the heartbeat, but give its sender this much time for the next one before the node is suspected.
            case wait(Duration)
            case takeOver
        }
        var action = Action.discard
        /// Not nil if several live senders use the name.
        var sharedName: SharedName?
    }

    var others = OtherSenders()
    /// The newest heartbeat of the incarnation before the present one.
    var former: AcceptedNumber?
    /// Number of all heartbeats that were discarded.
    var discarded: Int64 = 0

    private func wasAccepted(_ heartbeat: Heartbeat, of node: WatchedNode, interval: Int64) -> Bool {
        let interval = senderInterval(heartbeat, estimate: interval)
        return node.newest.isRepeated(by: heartbeat, interval: interval)
            || former?.isRepeated(by: heartbeat, interval: interval) == true
    }

    /// Judges a heartbeat that does not continue those of the accepted sender.
    /// - Parameter interval: The node's interval in nanoseconds; 0 if it is unknown.
    mutating func judge(
        _ heartbeat: Heartbeat, _ order: HeartbeatOutcome, of node: WatchedNode, interval: Int64, at now: Instant
    ) -> Decision {
        assert(!order.isNew, "a fresh heartbeat needs no arbiter")
        let isOld = wasAccepted(heartbeat, of: node, interval: interval)
        if isOld, order == .duplicate { return Decision(action: .repetition) }
        if !isOld, node.isRestartedAtOnce(by: heartbeat) { return Decision(action: .takeOver) }
        let senderInterval = senderInterval(heartbeat, estimate: interval)
        let isCopy = node.newest.isRepeated(by: heartbeat, interval: senderInterval)
        discarded += 1
        var decision = Decision(sharedName: others.observeDiscarded(order, isCopy: isCopy))
        guard order != .duplicate else { return decision }

        others.contender?.observe(heartbeat, isForeign: node.newest.isForeign(heartbeat, interval: senderInterval))
        var contender = others.contender ?? ContendingSender(heartbeat)
        defer { others.contender = contender }
        if isOld { contender.isReplay = true }
        if contender.turns >= WatchedNode.requiredConfirmations, decision.sharedName == nil {
            decision.sharedName = others.sharedName
        }
        guard let required = requiredHeartbeats(of: heartbeat, from: contender, node) else { return decision }

        // A live sender that is a little late keeps its name.
        let isSilent = interval > 0 && node.silence(at: now.nanoseconds) / 2 > interval
        if contender.inOrder >= required, order == .implausibleJump || node.state.mayBeTakenOver || isSilent {
            decision.action = .takeOver
        } else if interval > 0, required == WatchedNode.requiredConfirmations, contender.postpone() {
            let time = node.isRenumbered(by: heartbeat) ? max(interval, heartbeat.announcedInterval) : interval
            decision.action = .wait(.nanoseconds(time))
        }
        return decision
    }

    fileprivate mutating func noteRefused(_ heartbeats: DiscardedHeartbeats) {
        discarded += Int64(heartbeats.count)
        others.add(heartbeats)
    }

    fileprivate mutating func replace(_ newest: AcceptedNumber?) {
        others = OtherSenders()
        former = newest
    }

    /// The estimate is the last choice, because it would be too far off after many heartbeats.
    private func senderInterval(_ heartbeat: Heartbeat, estimate: Int64) -> Int64 {
        if heartbeat.announcedInterval > 0 { return heartbeat.announcedInterval }
        return others.contender?.interval(until: heartbeat) ?? estimate
    }

    /// How many heartbeats in order a contender needs; nil if it only repeats what was accepted before. Numbers that were
    /// accepted once revive no node.
    private func requiredHeartbeats(of heartbeat: Heartbeat, from contender: ContendingSender, _ node: WatchedNode)
        -> UInt8?
    {
        if node.isRenumbered(by: heartbeat) { return WatchedNode.requiredConfirmations }
        let newest = node.newest
        let accepted = [newest, former].compactMap(\.self)
        guard accepted.contains(where: { $0.covers(heartbeat) }) else {
            // Heartbeats of the start before that were stored on their way arrive after those of the present one.
            let isDelayed = heartbeat.incarnation == former?.incarnation && heartbeat.incarnation != newest.incarnation
            guard isDelayed, let sent = heartbeat.sent, let last = newest.sent, sent <= last else {
                return WatchedNode.requiredConfirmations
            }
            return WatchedNode.requiredRepetitions
        }
        guard let sent = heartbeat.sent else { return WatchedNode.requiredRepetitions }
        if accepted.allSatisfy({ sent > $0.sent ?? .min }) { return WatchedNode.requiredConfirmations }
        // The clock of a machine without a battery begins anew at each boot, and so do the times that it sends.
        return contender.isReplay ? nil : WatchedNode.requiredRepetitions
    }
}

extension NodeTable {
    /// Compares a heartbeat with those that were accepted.
    @inline(__always) func order(of heartbeat: Heartbeat, _ slot: Int) -> HeartbeatOutcome {
        let order = self[slot].order(
            heartbeat, expectedInterval: self[slot].expectedGap ?? heartbeat.announcedInterval)
        guard order == .fresh, heartbeat.report != .failed, heartbeat.incarnation != self[slot].incarnation else {
            return order
        }
        // After a clock was set back, heartbeats of the incarnation before look newer. A hash comes from no clock.
        let isOld =
            !Incarnation.isHash(heartbeat.incarnation) && coldStates[slot].senders.former?.covers(heartbeat) == true
        return isOld ? .staleIncarnation : .fresh
    }

    /// Lets the node's arbiter judge a heartbeat, and reports a name that several senders use.
    mutating func arbitrate(
        _ heartbeat: Heartbeat, _ order: HeartbeatOutcome, _ slot: Int, at now: Instant, into events: inout [Event]
    ) -> SenderArbiter.Decision.Action {
        let node = self[slot]
        let interval = self[slot].expectedGap ?? heartbeat.announcedInterval
        let decision = coldStates[slot].senders.judge(heartbeat, order, of: node, interval: interval, at: now)
        if decision.action != .repetition { self[slot].flags.insert(.contended) }
        if let shared = decision.sharedName {
            if let name = coldStates[slot].identity { sharedNames.note(name, interval: interval, at: now) }
            emitOnce(.duplicateNode, slot, sharedName: shared, at: now, into: &events)
        }
        return decision.action
    }

    /// Another sender speaks for the node from now on. How long the former one took to connect says nothing about it.
    mutating func replaceSender(_ slot: Int) {
        let node = self[slot]
        coldStates[slot].senders.replace(node.state.phase == .new ? nil : node.newest)
        coldStates[slot].emitted.remove(.duplicateNode)
        self[slot].flags.subtract([.closed, .contended])
    }

    /// Notes heartbeats that the service has refused, so that a suspicion of their node can name them.
    mutating func noteRefused(_ heartbeats: DiscardedHeartbeats, of key: NodeKey) {
        guard let slot = slot(of: key) else { return }
        self[slot].flags.insert(.contended)
        coldStates[slot].senders.noteRefused(heartbeats)
    }
}
