import PhiAccrual
import PhiHeartbeatFormat

/// One target of a prober: when it is due, its present probes, and what was sent for it.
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
    let number: Int
    let target: ProbeTarget
    let key: NodeKey
    var origin: Origin
    var listing = Listing.listed
    var running = RunningProbes()
    /// A turn whose probe could not begin, because of earlier probes or an unresolved name. As in kubelet, it begins as soon as it can.
    var overdue: RunningProbes.Turn?
    var redirectHosts = RedirectHosts()
    private(set) var addresses = AddressChoice()
    private(set) var remarks = ProbeRemarks()
    private(set) var rule: ProbeRule
    private(set) var nextSlot: Int64
    /// Those of the startup probe, until it has succeeded.
    private var slots: ProbeSlots
    private let numbers: ProbeSlots
    private let start: Int64
    private var history: ProbeHistory
    private var lastHeartbeat: UInt32?
    private var lastReport: ProbeRule.Report?
    private var logged = ProbeOutcome.success()

    /// A detector accepts the third goodbye even if it finds their numbers implausible.
    static let goodbyes = 3

    init(
        _ target: ProbeTarget, key: NodeKey, number: Int, origin: Origin, mode: ProbeRule.Mode, at now: Int64,
        civilOffset: Int64
    ) {
        (self.target, self.key, self.number, self.origin, start) = (target, key, number, origin, now)
        rule = ProbeRule(target, mode: mode)
        history = ProbeHistory(failureThreshold: target.probe.failureThreshold)
        numbers = ProbeSlots(from: now, period: target.probe.period, key: key, civilOffset: civilOffset)
        slots = ProbeSlots(from: now, period: rule.present.period, key: key, civilOffset: civilOffset)
        nextSlot = slots.next(after: now)
    }

    var hasLeft: Bool { if case .left = listing { true } else { false } }

    /// The names that its checks and their redirects need.
    var queries: [ProbeDiscovery.Query] { target.queries + ProbeDiscovery.Query.all(for: redirectHosts.names) }

    /// What is probed, and how its last probes have ended; nil if nothing is probed.
    var description: FailureReason? {
        var description = target.location.map { FailureReason(naming: $0, of: target.identity) }
        description?.tally = history.tally
        description?.remarks = remarks
        return description
    }

    /// Whether this is the host that its probes ask first.
    func isOwn(_ host: String) -> Bool { target.host(of: rule.present.check)?.lowercased() == host }

    /// The choice among the addresses of the host that a running probe asks at present.
    subscript(addressesOf index: Int) -> AddressChoice {
        get { otherHost(of: index).map { redirectHosts[$0] ?? AddressChoice() } ?? addresses }
        set {
            if let host = otherHost(of: index) { redirectHosts[host] = newValue } else { addresses = newValue }
        }
    }

    /// Nil unless a redirect has led a running probe to another host.
    private func otherHost(of index: Int) -> String? {
        guard let host = running.attempts[index].redirect?.url.host, !isOwn(host) else { return nil }
        return host
    }

    /// The address that a running probe has asked has answered, with whatever result.
    mutating func noteAnswer(to index: Int) {
        if let address = running.attempts[index].addresses.first { self[addressesOf: index].answered(at: address) }
    }

    /// Tells the detector at once if the remarks have changed. A node that has left has none.
    mutating func note(_ new: ProbeRemarks, into actions: inout [ProberAction]) {
        guard new != remarks, !hasLeft else { return }
        remarks = new
        guard let description else { return }
        actions.append(.describe(number, description))
        actions.append(.explain(number, description))
    }

    /// - Parameter hasSpareFiles: Whether the prober can afford a second connection to a target.
    func canBegin(hasSpareFiles: Bool) -> Bool {
        let count = running.attempts.count
        return count == 0 || rule.allowsOverlap && hasSpareFiles && count < RunningProbes.maxCount
    }

    /// It is due, for its next slot or before that.
    mutating func takeTurn(at now: Int64, hasSpareFiles: Bool, into actions: inout [ProberAction]) {
        let turn: RunningProbes.Turn = now >= nextSlot ? .slot : .extra
        nextSlot = slots.next(after: now)
        if case .left(let since, let goodbyes) = listing {
            guard goodbyes < Self.goodbyes else { return }
            listing = .left(since: since, goodbyes: goodbyes + 1)
            return send(.leaving, at: now, into: &actions)
        }
        overdue = max(overdue ?? turn, turn)
        let isBlocked = !canBegin(hasSpareFiles: hasSpareFiles)
        if turn == .slot, rule.reachedSlot(age: age(at: now), isBlocked: isBlocked) == .heartbeat {
            sendHeartbeat(at: now, into: &actions)
        }
    }

    mutating func begin(_ attempt: RunningProbes.Attempt) {
        running.attempts.append(attempt)
        overdue = nil
        rule.began()
    }

    /// Applies the outcome of a whole probe.
    /// - Parameter index: Among the running probes.
    mutating func conclude(_ index: Int, with last: ProbeOutcome, at now: Int64, into actions: inout [ProberAction]) {
        let attempt = running.attempts[index]
        let outcome = attempt.redirect == nil ? last : last.afterRedirect(to: otherHost(of: index))
        record(outcome, of: attempt, into: &actions)
        let counting = running.end(index, with: outcome)
        guard !attempt.isOvertaken else { return }
        if case .unlisted(_, isDraining: true) = listing, !outcome.isSuccess { return leave(at: now, into: &actions) }
        for (attempt, outcome) in counting {
            rule.count(outcome, age: age(at: attempt.began), isExtra: attempt.turn == .extra)
        }
        if outcome.isSuccess, slots != numbers { (slots, nextSlot) = (numbers, numbers.next(after: now)) }
        if case .unlisted(let since, _) = listing, attempt.began >= since, rule.isSound {
            listing = .unlisted(since: since, isDraining: true)
        }
        // Failures may have waited for this probe. They are newer, but a success must still end a suspicion.
        if outcome.isSuccess || counting.isEmpty { report(outcome, of: attempt, at: now, into: &actions) }
        if let newest = counting.last, !newest.outcome.isSuccess {
            report(newest.outcome, of: newest.attempt, at: now, into: &actions)
        }
    }

    private func age(at instant: Int64) -> Duration { .nanoseconds(instant - start) }

    /// Failures that the rule excuses do not count here either.
    private mutating func record(
        _ outcome: ProbeOutcome, of attempt: RunningProbes.Attempt, into actions: inout [ProberAction]
    ) {
        if case .unknown = outcome { return }
        let isExcused = attempt.turn == .extra || rule.isInDelay(age(at: attempt.began))
        guard !rule.isStarting, outcome.isSuccess || !isExcused else { return }
        let former = history.tally
        history.record(error: outcome.reason)
        if history.tally != former, let description { actions.append(.describe(number, description)) }
    }

    private mutating func report(
        _ outcome: ProbeOutcome, of attempt: RunningProbes.Attempt, at now: Int64, into actions: inout [ProberAction]
    ) {
        let report = rule.report(outcome)
        // Between slots it is a late heartbeat of the last one, like a repetition for a new subscriber.
        let due = attempt.turn == .slot ? attempt.began : numbers.last(at: attempt.began)
        if report == .heartbeat {
            // The detector may have suspected the target only after the last report.
            if lastReport == .failureIfUnheard { reportTimeout(at: now, into: &actions) }
            sendHeartbeat(at: due, into: &actions)
        }
        // A reason counts from the last heartbeat on, and must come before its report.
        let location = target.location(of: rule.present.check)
        var reason = outcome.reason.map { FailureReason($0, of: target.identity, probing: location) }
        reason?.tally = history.tally
        reason?.remarks = remarks
        // Only a failure takes the number of its slot. The next success may come in the same slot, and must be a real heartbeat.
        if report == .provisionalHeartbeat, let heartbeat = heartbeat(at: due) {
            if !outcome.isSuccess { lastHeartbeat = heartbeat.sequence }
            reason = reason ?? description
            reason?.provisional = ProvisionalHeartbeat(heartbeat, limit: rule.maxUndecidedAnswers)
        }
        if let reason { actions.append(.explain(number, reason)) }
        if report == .failure { send(.failed, at: now, into: &actions) }
        if report == .failureIfUnheard { reportTimeout(at: now, into: &actions) }
        lastReport = report ?? lastReport
        if outcome != logged { actions.append(.log(.changed(target.identity, outcome))) }
        logged = outcome
    }

    mutating func leave(at now: Int64, into actions: inout [ProberAction]) {
        note(ProbeRemarks(), into: &actions)
        (listing, overdue) = (.left(since: now, goodbyes: 1), nil)
        send(.leaving, at: now, into: &actions)
        if case .discovered = origin { actions.append(.log(.dropped(target.identity, saidGoodbye: true))) }
    }

    /// No detector has got them, so they do not count.
    mutating func noteLostGoodbyes() {
        if case .left(let since, let goodbyes) = listing, goodbyes < Self.goodbyes {
            listing = .left(since: since, goodbyes: 0)
        }
    }

    /// A goodbye or a report is newer than the last heartbeat, which may have the number of the present slot.
    func send(_ report: Heartbeat.Report, at now: Int64, into actions: inout [ProberAction]) {
        actions.append(.send(number, report, sequence: numbers.sequence(at: now) &+ 1, sent: now))
    }

    /// The report has the number of the last heartbeat, so it is no news to a detector that has that heartbeat.
    private func reportTimeout(at now: Int64, into actions: inout [ProberAction]) {
        actions.append(.send(number, .failed, sequence: lastHeartbeat ?? 0, sent: now))
    }

    private mutating func sendHeartbeat(at instant: Int64, into actions: inout [ProberAction]) {
        guard let heartbeat = heartbeat(at: instant) else { return }
        lastHeartbeat = heartbeat.sequence
        actions.append(.send(number, .alive, sequence: heartbeat.sequence, sent: instant))
    }

    /// Nil if this slot or a later one has had its heartbeat.
    private func heartbeat(at instant: Int64) -> Heartbeat? {
        let sequence = numbers.sequence(at: instant)
        guard lastHeartbeat.map({ Int32(bitPattern: sequence &- $0) > 0 }) ?? true else { return nil }
        return Heartbeat(
            key: key, sequence: sequence, sent: instant, announcedInterval: target.probe.period.nanoseconds)
    }
}

extension ProbeTarget {
    /// The names that its checks need.
    var queries: [ProbeDiscovery.Query] {
        ProbeDiscovery.Query.all(for: [probe.check, startup?.check].compactMap { $0.flatMap(host) })
    }
}

extension ProbeDiscovery.Query {
    fileprivate static func all(for hosts: [String]) -> [Self] {
        hosts.filter { KnownNames.fixedAddresses(of: $0) == nil }.map { .addresses($0) }
    }
}
