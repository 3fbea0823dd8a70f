import PhiAccrual
import PhiAlertTiming

/// Counts the held silences of groups and carriers as absences. A hold spares their suspicions, so no node would count them.
struct HoldLoops: Sendable {
    /// What falls silent.
    enum Source: Hashable, Sendable {
        /// Nil stands for all groups.
        case group(String?)
        /// By its description.
        case carrier(String)
    }
    enum State: UInt8, Sendable { case steady, unstable, down }

    struct Loop: Sendable {
        var absences: RecentAbsences
        var state: State
        /// Whether nodes were suspected after its last hold.
        fileprivate(set) var hasPassedToNodes = false
        fileprivate var flapping: Flapping
        fileprivate(set) var awaySince: Instant?

        /// It may continue the loop of an earlier run.
        init(_ absences: RecentAbsences = RecentAbsences(), _ state: State = .steady, at now: Instant) {
            self.absences = absences
            self.state = state
            flapping = Flapping(absences, at: now)
            guard state != .steady else { return }
            flapping = Flapping(
                failures: Flapping.minFailures, longestPhase: flapping.longestPhase, isFailing: false, at: now)
        }
    }

    private(set) var loops: [Source: Loop] = [:]
    private var timers = Timers<Source>()
    /// Rises with each change that a later run must know.
    private(set) var revision = 0

    var nextDeadline: Instant? { timers.next }

    mutating func begin(_ source: Source, awaySince: Instant, at now: Instant) {
        guard loops[source] != nil || loops.count < IncidentBook.maxOpen else { return }
        var loop = loops[source] ?? Loop(at: now)
        guard loop.awaySince == nil else { return }
        loop.awaySince = awaySince
        loop.hasPassedToNodes = false
        loops[source] = loop
        timers[source] = now
        revision += 1
    }

    /// - Parameter hasExpired: Whether the nodes are suspected now. They then count the absence themselves.
    mutating func end(_ source: Source, hasExpired: Bool = false, wait: Duration, at now: Instant) {
        guard var loop = loops[source], let start = loop.awaySince.take() else { return }
        if !hasExpired {
            if loop.absences.downAt(ifAwaySince: start, wait: wait) ?? .never <= now { loop.state = .down }
            loop.absences.add(from: start, to: now)
            loop.flapping.fail(at: start)
            loop.flapping.recover(at: now)
        }
        loops[source] = loop
        timers[source] = now
        revision += 1
    }

    /// A detector does not hold the same nodes for ever. The held silences then count as absences of each node that it suspects.
    /// - Returns: Those absences; nil if there are none.
    mutating func passAbsences(to suspicion: NodeVerdict, at now: Instant) -> RecentAbsences? {
        guard !loops.isEmpty else { return nil }
        let sources = [suspicion.carrier.map(Source.carrier), .group(suspicion.node.group), .group(nil)].compactMap(
            \.self)
        let start = now - suspicion.silence
        guard let source = sources.first(where: { loops[$0]?.absences.isOver(at: start) == false }) else { return nil }
        loops[source]?.hasPassedToNodes = true
        return loops[source]?.absences
    }

    /// No one has seen the end of the absence that was under way. It counts until now, but for no longer than a usual hold.
    mutating func restore(_ loop: Loop, of source: Source, awaySince: Instant?, wait: Duration, at now: Instant) {
        loops[source] = loop
        loops[source]?.awaySince = awaySince
        if let awaySince { end(source, wait: wait, at: min(now, awaySince + .nanoseconds(HoldRule().maxDuration))) }
        timers[source] = now
    }

    /// A source whose state may have changed.
    mutating func popChanged(wait: Duration, at now: Instant) -> (source: Source, state: State)? {
        guard let source = timers.popDue(at: now), var loop = loops[source] else { return nil }
        var next: Instant?
        if let start = loop.awaySince {
            next = loop.absences.downAt(ifAwaySince: start, wait: wait)
            if next ?? .never <= now { loop.state = .down }
        } else if loop.flapping.isFlapping(at: now) {
            if loop.state == .steady { loop.state = .unstable }
            next = loop.flapping.steadyAt
        } else {
            loop.state = .steady
            next = loop.flapping.lastChange + RecentAbsences.longestBreak
        }
        loops[source] = loop.awaySince == nil && loop.flapping.isOver(at: now) ? nil : loop
        if let next, next > now { timers[source] = next }
        return (source, loop.state)
    }
}

extension HoldLoops.Source {
    /// Nil for a carrier, and for all groups.
    var group: String? { if case .group(let name) = self { name } else { nil } }

    var name: String? {
        switch self {
        case .group(let name): name
        case .carrier(let description): description
        }
    }

    /// - Precondition: The state is not `steady`.
    func summary(of state: HoldLoops.State) -> String {
        let share = state == .down ? "are down or cut off for most of the time" : "are down or cut off for moments"
        return switch self {
        case .carrier(let carrier): "The \(carrier) falls silent again and again: the nodes behind it \(share)"
        case .group(let name?): "Many nodes of group \(name) fall silent again and again: they \(share)"
        case .group(nil): "Many nodes fall silent again and again: they \(share)"
        }
    }
}

extension Fleet {
    /// Call it before the node's suspicion. It has no effect if the node has counted as many absences itself.
    mutating func adopt(heldAbsences held: RecentAbsences, of identity: NodeIdentity, at now: Instant) {
        guard let slot = slots[identity], !self[slot].isDown, !self[slot].isJob else { return }
        let own = alerts.debts[slot]?.absences ?? RecentAbsences()
        guard own.isOver(at: now) || own.ended.count < held.ended.count else { return }
        alerts.adopt(held, for: slot)
        flapping[slot] = Flapping(held, at: now)
    }
}
