import PhiAccrual
import PhiHeartbeatFormat

/// One target of a prober: when it is due, its present probe, and what was sent for it.
struct ProbedNode: Sendable {
    enum Origin: Hashable {
        case configured
        /// The index of a discovery.
        case discovered(Int)
        /// It stands for a name that lists no target, and each of its probes fails.
        case placeholder(ProbeDiscovery.Query)
        /// A new plan lacks it. It is only kept to repeat its goodbye.
        case removed
    }
    enum Listing: Hashable {
        case listed
        /// DNS no longer lists it. If it worked after that, it is being shut down. If not, DNS may have dropped it because it died.
        case unlisted(since: Int64, isDraining: Bool)
        /// It is not probed any more, and has said goodbye so many times.
        case left(since: Int64, goodbyes: Int)
    }
    enum Turn: Comparable { case extra, slot }
    struct Attempt {
        var turn: Turn
        var began: Int64
        /// For how long the prober had been paused when its time was last set.
        var pausedBefore: Int64
        /// The address that is asked now, and those that follow if it refuses.
        var addresses: ArraySlice<String> = []
        var ticket: ProbeTicket?
        /// The first failure to connect.
        var refusal: ProbeOutcome?
    }
    let number: Int
    let target: ProbeTarget
    let key: NodeKey
    var origin: Origin
    var listing = Listing.listed
    var attempt: Attempt?
    /// A turn that came during the present probe, or before the host's name was resolved. As in kubelet, its probe begins as soon as it can.
    var overdue: Turn?
    var addresses = AddressChoice()
    private(set) var rule: ProbeRule
    private(set) var nextSlot: Int64
    /// Those of the startup probe, until it has succeeded.
    private var slots: ProbeSlots
    private let numbers: ProbeSlots
    private let start: Int64
    private var lastHeartbeat: UInt32?
    private var logged = ProbeOutcome.success()

    /// A detector accepts the third goodbye even if it finds their numbers implausible.
    static let goodbyes = 3

    init(
        _ target: ProbeTarget, key: NodeKey, number: Int, origin: Origin, mode: ProbeRule.Mode, at now: Int64,
        civilOffset: Int64
    ) {
        (self.target, self.key, self.number, self.origin, start) = (target, key, number, origin, now)
        rule = ProbeRule(target, mode: mode)
        numbers = ProbeSlots(from: now, period: target.probe.period, key: key, civilOffset: civilOffset)
        slots = ProbeSlots(from: now, period: rule.present.period, key: key, civilOffset: civilOffset)
        nextSlot = slots.next(after: now)
    }

    var hasLeft: Bool { if case .left = listing { true } else { false } }

    /// The names that its checks need.
    var queries: [ProbeDiscovery.Query] {
        [target.probe.check, target.startup?.check].compactMap { $0.flatMap(target.host) }
            .filter { KnownNames.fixedAddresses(of: $0) == nil }.map { .addresses($0) }
    }

    /// It is due, for its next slot or before that.
    mutating func takeTurn(at now: Int64, into actions: inout [ProberAction]) {
        let turn: Turn = now >= nextSlot ? .slot : .extra
        nextSlot = slots.next(after: now)
        if case .left(let since, let goodbyes) = listing {
            guard goodbyes < Self.goodbyes else { return }
            listing = .left(since: since, goodbyes: goodbyes + 1)
            return send(.leaving, at: now, into: &actions)
        }
        overdue = max(overdue ?? turn, turn)
        if turn == .slot, rule.reachedSlot(age: .nanoseconds(now - start)) == .heartbeat {
            sendHeartbeat(at: now, into: &actions)
        }
    }

    /// Applies the outcome of a whole probe.
    mutating func conclude(
        _ outcome: ProbeOutcome, of attempt: Attempt, at now: Int64, into actions: inout [ProberAction]
    ) {
        if case .unlisted(_, isDraining: true) = listing, !outcome.isSuccess { return leave(at: now, into: &actions) }
        let hadTimedOut = rule.hasTimedOut
        let report = rule.ended(outcome, age: .nanoseconds(attempt.began - start), isExtra: attempt.turn == .extra)
        if outcome.isSuccess, slots != numbers { (slots, nextSlot) = (numbers, numbers.next(after: now)) }
        if case .unlisted(let since, _) = listing, attempt.began >= since, report == .heartbeat, outcome.isSuccess {
            listing = .unlisted(since: since, isDraining: true)
        }
        if report == .heartbeat {
            // The detector may have suspected the target only after the last report.
            if hadTimedOut { reportTimeout(at: now, into: &actions) }
            // Between slots it is a late heartbeat of the last one, like a repetition for a new subscriber.
            sendHeartbeat(at: attempt.turn == .slot ? attempt.began : numbers.last(at: attempt.began), into: &actions)
        }
        // A reason counts from the last heartbeat on, and must come before its report.
        if let reason = outcome.reason {
            actions.append(
                .explain(FailureReason(reason, of: target.identity, probing: target.location(of: rule.present.check))))
        }
        if report == .failure { send(.failed, at: now, into: &actions) }
        if report == .failureIfUnheard { reportTimeout(at: now, into: &actions) }
        if outcome != logged { actions.append(.log(.changed(target.identity, outcome))) }
        logged = outcome
    }

    mutating func leave(at now: Int64, into actions: inout [ProberAction]) {
        (listing, overdue) = (.left(since: now, goodbyes: 1), nil)
        send(.leaving, at: now, into: &actions)
        if case .discovered = origin { actions.append(.log(.dropped(target.identity, saidGoodbye: true))) }
    }

    /// A goodbye or a report is newer than the last heartbeat, which may have the number of the present slot.
    func send(_ report: Heartbeat.Report, at now: Int64, into actions: inout [ProberAction]) {
        actions.append(.send(number, report, sequence: numbers.sequence(at: now) &+ 1, sent: now))
    }

    /// The report has the number of the last heartbeat, so it is no news to a detector that has that heartbeat.
    private func reportTimeout(at now: Int64, into actions: inout [ProberAction]) {
        actions.append(.send(number, .failed, sequence: lastHeartbeat ?? 0, sent: now))
    }

    /// At most one for each slot.
    private mutating func sendHeartbeat(at instant: Int64, into actions: inout [ProberAction]) {
        let sequence = numbers.sequence(at: instant)
        guard lastHeartbeat.map({ Int32(bitPattern: sequence &- $0) > 0 }) ?? true else { return }
        lastHeartbeat = sequence
        actions.append(.send(number, .alive, sequence: sequence, sent: instant))
    }
}
