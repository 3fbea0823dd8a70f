import BinaryCoding

// Closed connections: when one is evidence against its node, and what follows.

extension Detector {
    /// The shortest grace: publishers and proxies may take this long to connect again.
    private static var minGrace: Int64 { 1_000_000_000 }  // ns

    /// Applies that a connection closed. If that is evidence, the first level suspects the node when its grace ends,
    /// unless it is heard before.
    ///
    /// It is no evidence if another cause is as likely as the death of the node: the detector did not receive normally,
    /// the connection belonged to several nodes, or many connections closed at once. Nor is it for a node that is not
    /// heard, that is suspected or paused, or that is a job. Such nodes keep their timeouts.
    package mutating func close(_ connection: ClosedConnection, at instant: Instant) {
        let now = instant.nanoseconds
        var candidate: Int?
        for key in connection.nodes {
            guard let slot = nodes.slot(of: key) else { continue }
            if disconnectedAt(slot) == nil {
                nodes.coldStates[slot].closingKind =
                    connection.isShared ? .shared : isClosedByPeer(slot, at: now) ? .own : .late
            }
            let last = nodes.coldStates[slot].disconnectedAt
            nodes.coldStates[slot].disconnectedAt = now
            // Of two closings without a heartbeat between them, the first one counts.
            guard rules(slot).onClose != .never, isConnected(slot) else { continue }
            if connection.isReliable { nodes[slot].flags.insert(.closed) }
            let isRepeated = last.map { now.subtractingSaturated($0) <= ClosingWindow.length } ?? false
            let areMany = addClosing(of: slot, isRepeated: isRepeated, at: now)
            candidate = areMany || connection.isShared || !connection.isReliable ? nil : slot
        }
        guard configuration.rules.usesClosings else { return }
        if let peer = connection.peer, let others = closings.add(peer: peer, slot: candidate, at: now) {
            for slot in others { withdrawGrace(slot) }
            return
        }
        guard let candidate, let length = graceLength(candidate, at: now) else { return }
        schedule.setGrace(candidate, to: DeadlineSchedule.Grace(start: now, length: length))
        rearm(candidate)
    }

    /// Whether a closing at this instant came over a path that worked. The detector's own system gives a connection up only after a
    /// long silence, and so does a node whose detector was stopped.
    private func isClosedByPeer(_ slot: Int, at now: Int64) -> Bool {
        guard rules(slot).onClose != .never, now >= suspendedUntil, let interval = nodes.models[slot].expectedGap
        else { return false }
        return nodes[slot].silence(at: now) <= interval.addingSaturated(Self.minGrace)
    }

    /// Nil if no connection of the node closed after its last heartbeat.
    func closing(of slot: Int) -> ClosingKind? {
        disconnectedAt(slot) == nil ? nil : nodes.coldStates[slot].closingKind
    }

    /// Whether the node is heard, and would be missed.
    @inline(__always) private func isConnected(_ slot: Int) -> Bool {
        let node = nodes[slot]
        return node.state.isWatched && !node.state.isSuspectedAnywhere
            && node.flags.isDisjoint(with: [.closed, .paused])
    }

    /// The node's interval in nanoseconds; nil if it announces none and has had no gap. It may then have assumed that of its group.
    private func ownInterval(_ slot: Int) -> Int64? {
        guard nodes.models[slot].samples > 0 || nodes.coldStates[slot].announcesInterval else { return nil }
        return nodes.models[slot].expectedGap
    }

    /// A node repeats its newest heartbeat on a new connection. If its interval is unknown, the next one may be minutes away, so the
    /// repetition ends the grace.
    mutating func noteRepetition(_ slot: Int) {
        guard nodes[slot].flags.contains(.closed), ownInterval(slot) == nil, !nodes[slot].state.isSuspectedAnywhere
        else { return }
        withdrawGrace(slot)
        nodes[slot].flags.remove(.closed)
        nodes.coldStates[slot].disconnectedAt = nil
    }

    /// How long the node may take to be heard again; nil if its closed connection is no evidence.
    private func graceLength(_ slot: Int, at now: Int64) -> Int64? {
        let interval = ownInterval(slot)
        guard interval != nil || !nodes[slot].isJob else { return nil }
        let stated: Int64
        switch rules(slot).onClose {
        case .time(let time): stated = time
        case .intervals(let intervals):
            stated =
                interval.map { Int64(saturating: intervals * Double($0)) }
                ?? SelfObservation.reconnectionTime.nanoseconds
        case .never: return nil
        }
        let usual = closings.longestReturn(of: nodes[slot].key, in: nodes[slot].group)
        // Beyond the first level's deadline, a grace would only delay the later levels.
        let left = schedule[slot, 0].subtractingSaturated(now)
        return max(stated, Self.minGrace, min(usual.addingSaturated(usual / 2), left))
    }

    /// Ends the closing of a node that is heard again, from the same start. Its group learns how long that took, unless a part
    /// of the time had another cause.
    /// - Precondition: The heartbeat is not applied to the node's record yet.
    mutating func endClosing(_ slot: Int, at now: Int64) {
        schedule.setGrace(slot, to: nil)
        guard let closedAt = nodes.coldStates[slot].disconnectedAt, closedAt >= suspendedUntil,
            !nodes[slot].flags.contains(.exempt)
        else { return }
        closings.noteReturn(of: nodes[slot].key, after: now.subtractingSaturated(closedAt), in: nodes[slot].group)
    }

    /// The closing of the node's connection is no evidence: its deadlines are those of its timeouts.
    mutating func withdrawGrace(_ slot: Int) {
        guard schedule.grace(of: slot) != nil else { return }
        schedule.setGrace(slot, to: nil)
        rearm(slot)
    }

    // MARK: Many at once

    /// Adds a closing to those of the node's group and of all nodes. Returns whether either are many at once. Then none
    /// of them is evidence, the first ones included: every grace is longer than the time in which closings are counted.
    private mutating func addClosing(of slot: Int, isRepeated: Bool, at now: Int64) -> Bool {
        // Nodes whose name is unknown, and nodes of groups beyond the limit, belong to no group.
        let group = nodes[slot].group
        let areManyOfGroup = group > 0 && addClosing(of: slot, in: group, isRepeated: isRepeated, at: now)
        let areManyOfAll = addClosing(of: slot, in: nil, isRepeated: isRepeated, at: now)
        return areManyOfGroup || areManyOfAll
    }

    private mutating func addClosing(
        of slot: Int, in scope: ActiveHolds.Scope, isRepeated: Bool, at now: Int64
    ) -> Bool {
        var window = closings.removeWindow(of: scope)
        let wereMany = window.areMany
        window.add(slot, at: now, isRepeated: isRepeated)
        // Without holds the share still tells a common cause from a node's death.
        window.update(share: (rules(slot).hold ?? HoldRule()).share, at: now) {
            countConnected(in: scope, and: $0, upTo: $1)
        }
        if window.areMany, !wereMany { for closing in window.closings { withdrawGrace(Int(closing.slot)) } }
        closings.insert(window, of: scope)
        return window.areMany
    }

    /// Number of nodes that are connected, or whose connection closed lately.
    private func countConnected(
        in scope: ActiveHolds.Scope, and closed: ArraySlice<ClosingWindow.Closing>, upTo limit: Int
    ) -> Int {
        // A node that was heard again is among the connected ones.
        var count = closed.count { nodes[Int($0.slot)].flags.contains(.closed) }
        let size = scope.map { nodes.groups.memberCount(of: $0) } ?? nodes.slots.count
        var index = 0
        while count < limit, index < size {
            if isConnected(scope.map { nodes.groups.member(index, of: $0) } ?? index) { count += 1 }
            index += 1
        }
        return count
    }

    // MARK: Deadlines

    /// When a level suspects the node if it stays silent, apart from holds.
    ///
    /// Evidence of a closed connection makes the first level suspect the node when its grace ends, if that is before its
    /// deadline. Each later level waits for as long again, up to its maximum timeout, so that a connection that is soon
    /// replaced has no consequences there.
    @inline(__always) func effectiveDeadline(_ slot: Int, _ level: Int) -> Int64 {
        let deadline = schedule[slot, level]
        return nodes[slot].flags.contains(.closed) ? deadlineAfterClosing(slot, level, deadline) : deadline
    }

    @inline(__always) private func deadlineAfterClosing(_ slot: Int, _ level: Int, _ deadline: Int64) -> Int64 {
        guard let grace = schedule.grace(of: slot) else { return deadline }
        if level == 0 { return min(deadline, grace.end) }
        guard deadline != DeadlineSchedule.none else { return deadline }
        let latest = maximumTimeout(slot, level).map(nodes[slot].lastArrival.addingSaturated) ?? .max
        return max(deadline, min(grace.end.addingSaturated(grace.length), latest))
    }

    /// Whether the first level suspects the node because its connection closed, and not because of its timeout.
    func isClosingDecisive(_ slot: Int, at now: Int64) -> Bool {
        guard nodes[slot].flags.contains(.closed), let grace = schedule.grace(of: slot) else { return false }
        return grace.end <= now && grace.end < schedule[slot, 0]
    }

    /// Whether the node's own closed connection explains its silence. Within the first second, other connections may
    /// still close for the same reason.
    @inline(__always) func isExplainedByClosing(_ slot: Int, at now: Int64) -> Bool {
        guard nodes[slot].flags.contains(.closed), let grace = schedule.grace(of: slot) else { return false }
        return now.subtractingSaturated(grace.start) >= ClosingWindow.length
    }

    /// The end of a grace that passed while a suspicion was undecided takes effect now: no event lies in the past.
    @inline(__always) mutating func delayGrace(_ slot: Int, until now: Int64) {
        guard nodes[slot].flags.contains(.closed), !nodes[slot].state.isSuspected(atLevel: 0),
            let grace = schedule.grace(of: slot), grace.end < now
        else { return }
        schedule.postponeGrace(slot, from: grace.end, by: now.subtractingSaturated(grace.end))
    }

    // MARK: Stored state

    func writeClosings(to writer: inout BinaryWriter) {
        writer.write(closings)
        let graces = schedule.orderedGraces
        writer.write(UInt32(graces.count))
        for (slot, grace) in graces {
            writer.write(Int32(slot))
            writer.write(grace.start)
            writer.write(grace.length)
        }
    }

    /// Reads what `writeClosings` wrote, before any node is read.
    mutating func readClosings(from reader: inout BinaryReader) throws(CorruptData) {
        if reader.layout < StateLayout.lives { configuration.rules.all.onClose = try reader.state() }
        closings = try reader.state()
        for _ in 0..<(try reader.count(ofBytes: 20)) {
            let slot = try reader.integer(in: 0...Int32.max)
            let grace = DeadlineSchedule.Grace(
                start: try reader.integer(), length: try reader.integer(in: Self.minGrace...(.max)))
            schedule.setGrace(Int(slot), to: grace)
        }
    }

    /// - Throws: If closings name nodes or groups that were not read.
    func checkClosings() throws(CorruptData) {
        let isValid = schedule.orderedGraces.allSatisfy { slot, _ in
            nodes.slots.contains(slot) && nodes.isInUse(slot) && nodes[slot].flags.contains(.closed)
        }
        guard isValid, closings.isValid(slots: nodes.slots.count, groups: nodes.groups.names.count) else {
            throw CorruptData("a closed connection has an unknown node or group")
        }
    }
}
