// When a suspected node alerts, and when its alert ends.
//
// The problem: a short wait pages someone for each long garbage collection, and a long wait delays the news of each death. Many
// circumstances are a reason to wait a little longer, such as a probe that is under way, or a rack that is still failing. If each of
// them moved a stored deadline, they would add up and overwrite each other, and no one could say when an alert comes.
//
// The idea: the clock stores no deadline. It stores facts about one suspicion, and each input changes only a fact. Two pure functions
// derive the times from those facts. `opening` takes the latest of a few instants, and `end` does the same for the end of the alert.
// An opening has the reason that has decided it. Incidents, `phi explain`, and replays all ask these functions, so they agree.
//
// What a user must remember:
//
// > A node alerts 10 s after its suspicion, or after a minute of mere silence if its group has stalls. It alerts sooner if it flaps,
// > and has been away for most of the time.
//
// The alternative is a wait that adapts to each node, as its timeout does. But stalls are too rare for one node to learn them from, and
// a person could no longer predict a page. The nodes of a group run the same program, so one stored time for each group is enough.
import PhiAccrual

/// The facts about one suspicion that decide when it alerts.
package struct AlertClock: Hashable, Sendable {
    /// An instant, and why nothing happens sooner.
    package struct Wait: Hashable, Sendable {
        package private(set) var until: Instant
        package private(set) var reason: Reason

        fileprivate init(until: Instant, _ reason: Reason) {
            self.until = until
            self.reason = reason
        }

        /// Has no effect unless the instant is later.
        fileprivate mutating func extend(to instant: Instant?, _ reason: Reason) {
            guard let instant, instant > until else { return }
            self = Wait(until: instant, reason)
        }
    }

    package enum Reason: Hashable, Sendable {
        case usual
        /// The setting `incidents.after`.
        case stated
        /// The node could not have been heard yet, after a repair or a pause.
        case nextChance
        /// The observer has only just learned of the suspicion, and the node's heartbeat may be on its way.
        case justLearned
        /// The node is only silent, and nodes of its group come back from stalls.
        case stalls
        /// The node flaps, and will have been away for most of the time.
        case loop
        case probe
        /// Other nodes of its failure domain are still failing.
        case domain
    }

    /// When the suspicion began. For a job, that is when its run went wrong.
    package let began: Instant
    /// When this observer learned of the suspicion. That is later after a restart, or if a run comes to light late.
    package let knownAt: Instant
    private var lastHeard: Instant
    /// The part of the node's earlier silences that it had not yet made up for when it was last heard.
    private var carriedSilence: Duration
    /// When the first missing heartbeat was due, or when the suspicion began if that was earlier.
    package private(set) var awaySince: Instant
    /// Those before the present one. It is nil if the present one does not count, as for a job or in a pause.
    private var earlierAbsences: RecentAbsences?
    private let isJob: Bool

    /// From when on more than silence speaks against the node. It is in the future while a closed connection has its grace.
    private var evidenceAt: Instant?
    private var restartedAt: Instant?
    /// When the first missing heartbeat was due; nil if no repair can excuse the silence, or no further one.
    private var missedAt: Instant?
    /// By when a healthy node will have been heard, although it could not be so far.
    private var nextChance: Instant?
    /// Nil unless the node is probed.
    private var probeFailedAt: Instant?
    /// When the node's failure domain will have stopped failing, unless another node fails.
    private var domainSettlesAt: Instant?
    /// False if the silence says nothing about the node's group.
    private var isTypical = true
    package private(set) var openedAt: Instant?
    /// When the node was heard again. It is in the future while that is not certain yet.
    package private(set) var backAt: Instant?

    /// - Parameters:
    ///   - interval: The time between the node's heartbeats; nil if it is unknown.
    ///   - debt: That of the node's earlier silences.
    package init(
        began: Instant, knownAt: Instant, lastHeard: Instant, interval: Duration? = nil, debt: SilenceDebt = .none,
        isJob: Bool = false
    ) {
        assert(began <= knownAt, "an observer learns only of a suspicion that has begun")
        self.began = began
        self.knownAt = knownAt
        self.lastHeard = min(lastHeard, began)
        self.isJob = isJob
        carriedSilence = debt.silence(at: self.lastHeard)
        awaySince = min(began, interval.map { lastHeard + $0 } ?? began)
        earlierAbsences = isJob ? nil : debt.absences
        if isJob { evidenceAt = self.lastHeard }
    }

    // MARK: What can happen

    /// Its connection stays closed, its failure was reported, or it is part of a common outage.
    package mutating func noteEvidence(at instant: Instant) { evidenceAt = min(instant, evidenceAt ?? .never) }

    /// A new process has the node's name, so the silence was a crash. For a probed node, that process is only its prober.
    package mutating func noteRestart(at instant: Instant) {
        if probeFailedAt == nil { restartedAt = restartedAt ?? instant }
    }

    /// A notice from before the node's last heartbeat is about an earlier suspicion.
    package func isConcerned(byNoticeAt instant: Instant) -> Bool { instant >= lastHeard }

    /// The silence teaches nothing about the node's group, for example because this observer may be cut off.
    package mutating func noteUntypical() { isTypical = false }

    /// An operator has planned the silence.
    package mutating func notePause() {
        isTypical = false
        earlierAbsences = nil
    }

    package mutating func noteMissedHeartbeat(dueAt instant: Instant) { missedAt = instant }

    /// If a heartbeat was due while the node's parent, domain, or carrier was down, the node gets its timeout again. That happens once in
    /// a silence, so that a rack which fails again and again cannot hide a dead node.
    package mutating func noteRepair(at instant: Instant?, timeout: Duration) {
        guard let missed = missedAt.take(), let instant, instant > missed else { return }
        nextChance = max(instant + timeout, nextChance ?? .earliest)
    }

    /// A job has failed only during a pause, and its next run must end by this instant.
    package mutating func noteNextRun(endingBy deadline: Instant) { nextChance = deadline }

    package mutating func noteFurtherFailedRun() { nextChance = nil }

    package mutating func noteFailedProbe(at instant: Instant) {
        probeFailedAt = max(instant, probeFailedAt ?? .earliest)
    }

    package mutating func noteFailingDomain(settlingAt instant: Instant) { domainSettlesAt = instant }

    package mutating func noteOpening(at instant: Instant) { openedAt = openedAt ?? instant }

    package mutating func noteReturn(at instant: Instant) { backAt = max(instant, began) }

    /// The node has failed again before its alert was over.
    /// - Parameter next: The clock that the new suspicion would have got; nil if the return has only turned out to be wrong.
    package mutating func noteRelapse(as next: AlertClock? = nil) {
        if let next {
            lastHeard = next.lastHeard
            carriedSilence = next.carriedSilence
            awaySince = next.awaySince
            earlierAbsences = next.earlierAbsences
        }
        if let restart = restartedAt.take() { noteEvidence(at: restart) }
        backAt = nil
    }

    // MARK: The opening

    /// When the node alerts, unless it is back by then.
    package func opening(_ rules: AlertRules) -> Wait {
        var due = endOfWaits(rules)
        let base = due.until
        if rules.awaitsProbes { due.extend(to: resultOfProbe(after: base), .probe) }
        due.extend(to: domainSettlesAt.map { min($0, base + AlertWaits.longestSettling) }, .domain)
        assert(due.until <= base + AlertWaits.nextProbe, "a probe and a domain are awaited side by side")
        return due
    }

    /// When the suspicion has lasted long enough to be worth an alert.
    package func lasted(_ rules: AlertRules) -> Wait {
        var due = Wait(until: began + rules.wait, rules.isStated ? .stated : .usual)
        due.extend(to: nextChance.map { $0 + AlertWaits.usual }, .nextChance)
        // In a loop, a repair follows each absence, so it would excuse them all.
        if let down = downInLoop(rules), down < due.until { due = Wait(until: down, .loop) }
        return due
    }

    /// The opening without the short waits for a probe and for a domain. These begin here.
    package func endOfWaits(_ rules: AlertRules) -> Wait {
        var due = lasted(rules)
        // Each event needs a moment to arrive, which is not worth a word.
        let isLate = knownAt - began > .seconds(1)
        let least = isLate || due.reason != .loop ? AlertWaits.usual : AlertWaits.leastInLoop
        due.extend(to: knownAt + min(rules.wait, least), isLate ? .justLearned : due.reason)
        if rules.hasStalls, !rules.isStated { due.extend(to: min(endOfMinute, downInLoop(rules) ?? .never), .stalls) }
        assert(due.until >= min(began + rules.wait, downInLoop(rules) ?? .never), "only a loop shortens a wait")
        return due
    }

    /// When the node will have been away for most of the time; nil if it does not flap.
    private func downInLoop(_ rules: AlertRules) -> Instant? {
        earlierAbsences?.downAt(ifAwaySince: awaySince, wait: rules.wait).map { max($0, began) }
    }

    /// The last result of a probe may be a whole period old when an alert falls due. If the next result is a success, the alert would
    /// end a moment after it has paged someone.
    ///
    /// - Returns: When the first failure after this instant has come, or when it is no longer awaited. Nil unless the node is probed.
    package func resultOfProbe(after instant: Instant) -> Instant? {
        guard let probeFailedAt else { return nil }
        let limit = instant + AlertWaits.nextProbe
        return probeFailedAt > instant ? min(probeFailedAt, limit) : limit
    }

    /// Whether the node's failure domain is still failing, and is worth the wait.
    package func awaitsDomain(_ rules: AlertRules, at now: Instant) -> Bool {
        now < min(domainSettlesAt ?? now, endOfWaits(rules).until + AlertWaits.longestSettling)
    }

    /// Until when the silence may still be a stall.
    private var endOfMinute: Instant {
        let silentSince = lastHeard - carriedSilence
        return min(silentSince + AlertWaits.longestStall, evidenceAt ?? .never, restartedAt ?? .never)
    }

    // MARK: After the return

    /// Whether a crash, a bad run, or a loop has outlasted its wait. It then alerts although the node is back.
    package func provesFailure(_ rules: AlertRules) -> Bool {
        if provesLoop(rules) { return true }
        guard let backAt, isJob || restartedAt != nil else { return false }
        return min(backAt, restartedAt ?? .never) >= lasted(rules).until
    }

    private func provesLoop(_ rules: AlertRules) -> Bool {
        guard let backAt, let down = downInLoop(rules) else { return false }
        return backAt >= down
    }

    package var hasRestarted: Bool { restartedAt != nil }

    /// Whether the alert was needless: it has come or would have, and the same process was back by itself within the minute.
    package func isStall(_ rules: AlertRules) -> Bool {
        guard let backAt, isTypical, backAt <= endOfMinute, restartedAt == nil, !provesLoop(rules) else { return false }
        return openedAt != nil || backAt >= opening(rules.withoutStalls).until
    }

    /// What the node carries into its next silence. Nil until it is back.
    package var debt: SilenceDebt? {
        guard let backAt else { return nil }
        var debt = SilenceDebt(silence: backAt - lastHeard + carriedSilence, endedAt: backAt)
        if let earlierAbsences {
            debt.absences = earlierAbsences
            debt.absences.add(from: awaySince, to: backAt)
        }
        return debt
    }

    /// When the alert ends; nil until the node is back.
    /// - Parameter steadyAt: When the node stops flapping; nil if it does not flap.
    package func end(steadyAt: Instant?) -> Instant? {
        guard let backAt else { return nil }
        assert(backAt >= began, "no alert ends before its suspicion began")
        var end = max(backAt, steadyAt ?? .earliest)
        // An alert may open when its trouble is over. It then needs time, because a pager drops an alert that ends before it is sent.
        if let openedAt, openedAt >= min(backAt, restartedAt ?? .never) { end = max(end, openedAt + AlertWaits.usual) }
        return end
    }
}

/// The recent silence of a node. Silences add up until the node has been up for as long, so that a crash loop is no series of stalls.
package struct SilenceDebt: Hashable, Sendable {
    /// When the node will have made up for its silences.
    private let paidAt: Instant
    package var absences = RecentAbsences()

    package static let none = SilenceDebt(silence: .zero, endedAt: .earliest)

    fileprivate init(silence: Duration, endedAt end: Instant) { paidAt = end + min(silence, AlertWaits.longestStall) }

    /// Each second that the node is up removes one second.
    package func silence(at instant: Instant) -> Duration {
        paidAt > instant ? min(paidAt - instant, AlertWaits.longestStall) : .zero
    }
}
