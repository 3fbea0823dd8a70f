/// Decides whether a closed connection is evidence against its node.
///
/// The kernel closes the connections of a killed process at once, long before a timeout would end. But connections of living nodes
/// close too. So a closing is no evidence if another cause is as likely: the detector did not receive normally, the connection
/// belonged to several nodes, or many connections closed at once. Otherwise the node gets a short grace to connect again.
/// A usual grace is at least as long as the time in which closings are counted, so the first of many can still be taken back.
/// An *exact* grace is shorter, because the user has stated it so. It relies on the node to repeat its heartbeat on a new connection.
///
/// These filters protect a verdict that comes within seconds. A node that is silent for its whole timeout needs no such protection.
/// Its suspicion therefore reports every closing as evidence, except that of a carrier: see `graceLeft`.
struct ClosingEvidence: Sendable {
    struct Decision {
        /// The nodes whose earlier closings have turned out to be among many.
        var explained: [Int] = []
        /// The node against which this closing is evidence, and the time that it has to connect again.
        var grace: (slot: Int, length: Duration)?
        /// The nodes of the connection that are suspected already.
        var suspected: [Int] = []

        /// A node that is suspected already keeps its deadlines, and a notice tells of the evidence instead.
        func apply(
            to clocks: inout SilenceClocks, in nodes: inout NodeTable, at now: Instant,
            into events: inout [Event]
        ) {
            for slot in explained { clocks.closingExplained(slot, in: nodes, at: now) }
            if let grace { clocks.closed(grace.slot, grace: grace.length, in: nodes, at: now) }
            for slot in suspected { nodes.emitClosing(slot, clocks: clocks, at: now, into: &events) }
        }
    }

    /// Publishers and proxies may take this long to connect again.
    static let minGrace = Duration.seconds(1)
    /// The time to connect again after a closing that was not accepted. It shortens no timeout.
    private static let plainGrace = Duration.seconds(2)

    var recent = RecentClosings()

    /// Notes the closing in the records of its nodes, and judges it.
    ///
    /// - Parameter disturbedUntil: The end of the last period in which the detector did not receive normally.
    mutating func judge(
        _ connection: ClosedConnection, in nodes: inout NodeTable, clocks: SilenceClocks,
        disturbedUntil: Instant,
        at now: Instant
    ) -> Decision {
        var decision = Decision()
        var candidate: Int?
        for key in connection.nodes {
            guard let slot = nodes.slot(of: key) else { continue }
            // Of two closings without a heartbeat between them, the first one counts.
            if nodes.disconnectedAt(slot) == nil {
                let kind: ClosingKind = now >= disturbedUntil && isPrompt(slot, in: nodes, at: now) ? .own : .late
                nodes.coldStates[slot].closingKind = connection.isShared ? .shared : kind
            }
            let last = exchange(&nodes.coldStates[slot].disconnectedAt, with: now.nanoseconds)
            guard nodes.rules(slot).onClose != .never else { continue }
            let isOwnClosing = connection.isReliable && !connection.isShared
            if nodes[slot].state.isSuspectedAnywhere { decision.suspected.append(slot) }
            // A suspected node is not among the connected nodes, whose closings are counted.
            let needsGrace = nodes.isSuspectedForSilence(slot) || nodes.isHeardAgain(slot) && !nodes[slot].isPaused
            if needsGrace, isOwnClosing, !recent.areMany(around: nodes[slot].group, at: now) { candidate = slot }
            guard nodes[slot].isConnected else { continue }
            if connection.isReliable { nodes[slot].flags.insert(.closed) }
            candidate = isOwnClosing ? slot : nil
            let isRepeated = last.map { now.nanoseconds.subtractingSaturated($0) <= ClosingWindow.length } ?? false
            // Nodes whose name is unknown, and nodes of groups beyond the limit, belong to no group.
            for scope in [nodes[slot].group, nil] where scope != 0 {
                guard let many = add(slot, to: scope, isRepeated: isRepeated, in: nodes, at: now) else { continue }
                decision.explained += many
                candidate = nil
            }
        }
        guard nodes.settings.rules.usesClosings else { return decision }
        if let peer = connection.peer, let others = recent.add(peer: peer, slot: candidate, at: now.nanoseconds) {
            decision.explained += others
        } else if let candidate, let length = grace(of: candidate, in: nodes, clocks: clocks, at: now) {
            decision.grace = (candidate, length)
        }
        return decision
    }

    /// Whether a closing at this instant came over a path that worked. The detector's own system gives a connection up only after a
    /// long silence.
    private func isPrompt(_ slot: Int, in nodes: NodeTable, at now: Instant) -> Bool {
        guard nodes.rules(slot).onClose != .never, nodes[slot].expectedGap != nil else { return false }
        return now - nodes[slot].arrivedAt <= nodes.interval(slot) + Self.minGrace
    }

    /// How long the node may take to be heard again; nil if its closed connection is no evidence.
    func grace(of slot: Int, in nodes: NodeTable, clocks: SilenceClocks, at now: Instant) -> Duration? {
        let interval = nodes.ownInterval(slot)
        guard interval != nil || nodes[slot].sendsHeartbeats else { return nil }
        if let exact = nodes.rules(slot).onClose.exactGrace { return exact }
        var stated = SelfObservation.reconnectionTime
        switch nodes.rules(slot).onClose {
        case .time(let time): stated = .nanoseconds(time)
        case .intervals(let count):
            if let interval { stated = .nanoseconds(Int64(saturating: count * Double(interval))) }
        case .never: return nil
        }
        let usual = recent.longestReturn(of: nodes[slot].key, in: nodes[slot].group)
        // Beyond the first level's deadline, a grace would only delay the later levels.
        let left = (clocks.deadline(slot, 0, in: nodes)?.expiry ?? .never) - now
        return max(stated, Self.minGrace, min(.nanoseconds(usual.addingSaturated(usual / 2)), left))
    }

    /// How long a suspected node still has to connect again, until its closed connection is evidence.
    ///
    /// - Returns: Nil if no connection has closed since the node's last heartbeat, or if that says nothing about the node.
    static func graceLeft(_ slot: Int, in nodes: NodeTable, clocks: SilenceClocks, at now: Instant) -> Duration? {
        guard let closedAt = nodes.disconnectedAt(slot), !nodes[slot].isJob, nodes.rules(slot).onClose != .never
        else { return nil }
        if let accepted = clocks.acceptedGraceLeft(slot, in: nodes, at: now) { return accepted }
        guard nodes.carriers.number(of: slot) == nil else { return nil }
        return max(.zero, closedAt + plainGrace - now)
    }

    // MARK: Returns

    /// A node repeats its newest heartbeat on a new connection. Its next heartbeat may come only after the grace, if that grace is
    /// exact or the node's interval is unknown.
    /// - Returns: Whether the repetition therefore ends the grace.
    func acceptRepetition(_ slot: Int, in nodes: inout NodeTable) -> Bool {
        guard nodes[slot].flags.contains(.closed), !nodes[slot].state.isSuspectedAnywhere else { return false }
        guard nodes.rules(slot).onClose.exactGrace != nil || nodes.ownInterval(slot) == nil else { return false }
        nodes[slot].flags.remove(.closed)
        nodes.coldStates[slot].disconnectedAt = nil
        return true
    }

    /// The same sender is heard again. Its group learns how long that took, unless a part of the time had another cause.
    /// - Precondition: The heartbeat is not applied to the node's record yet.
    mutating func noteReturn(_ slot: Int, in nodes: NodeTable, disturbedUntil: Instant, at now: Instant) {
        guard let closedAt = nodes.disconnectedAt(slot), closedAt >= disturbedUntil,
            !nodes[slot].flags.contains(.exempt)
        else { return }
        recent.noteReturn(of: nodes[slot].key, after: (now - closedAt).nanoseconds, in: nodes[slot].group)
    }

    // MARK: Many at once

    /// - Returns: Nil unless the closings of the scope are many at once. Otherwise, the nodes that were not returned before.
    private mutating func add(
        _ slot: Int, to scope: ActiveHolds.Scope, isRepeated: Bool, in nodes: NodeTable, at now: Instant
    ) -> [Int]? {
        var window = recent.removeWindow(of: scope)
        let wereMany = window.areMany
        window.add(slot, at: now.nanoseconds, isRepeated: isRepeated)
        // Without holds the share still tells a common cause from a node's death.
        window.update(share: (nodes.rules(slot).hold ?? HoldRule()).share, at: now.nanoseconds) { closed, limit in
            // A node that was heard again is among the connected ones.
            var count = closed.count { nodes[Int($0.slot)].flags.contains(.closed) }
            for index in 0..<nodes.slotCount(in: scope) {
                guard count < limit else { break }
                if nodes[nodes.slot(index, in: scope)].isConnected { count += 1 }
            }
            return count
        }
        recent.insert(window, of: scope)
        guard window.areMany else { return nil }
        return wereMany ? [] : window.closings.map { Int($0.slot) }
    }
}

extension TimeoutBound {
    /// The grace of a closed connection, if this value of `on_close` is a duration below a second. No minimum and no learning
    /// lengthens such a grace.
    package var exactGrace: Duration? {
        guard case .time(let time) = self, .nanoseconds(time) < ClosingEvidence.minGrace else { return nil }
        return .nanoseconds(time)
    }
}

extension WatchedNode {
    /// Whether the node is heard, and would be missed.
    fileprivate var isConnected: Bool {
        state.isWatched && !state.isSuspectedAnywhere && flags.isDisjoint(with: [.closed, .paused])
    }
}

extension NodeTable {
    /// When the connection closed; nil if a heartbeat arrived since, because another connection may have replaced it.
    func disconnectedAt(_ slot: Int) -> Instant? {
        guard let instant = coldStates[slot].disconnectedAt, instant >= self[slot].lastArrival else { return nil }
        return Instant(nanoseconds: instant)
    }

    /// Nil if no connection of the node closed after its last heartbeat.
    func closing(of slot: Int) -> ClosingKind? { disconnectedAt(slot) == nil ? nil : coldStates[slot].closingKind }

    /// The node's interval in nanoseconds; nil if it announces none and has had no gap.
    fileprivate func ownInterval(_ slot: Int) -> Int64? {
        guard models.history(slot).samples > 0 || coldStates[slot].announcesInterval else { return nil }
        return self[slot].expectedGap
    }
}

extension SilenceClocks {
    /// What is left of the grace that `ClosingEvidence` has given the node; nil if it has given none.
    func acceptedGraceLeft(_ slot: Int, in nodes: NodeTable, at now: Instant) -> Duration? {
        guard let end = self[slot].grace?.end ?? self[slot].lateGraceEnd else { return nil }
        return max(.zero, end - reading(slot, nodes[slot], at: now))
    }
}
