import PhiAccrual

/// Judges the verdicts on one node by `docs/internals/deadlines.md`.
///
/// It sees only the steps and the events. It keeps no deadline: it adds up the time that counts, and compares the sum with the
/// shortest and the longest allowance that the manual permits. Times are seconds.
struct SilenceJudge {
    enum Promise: String, CaseIterable {
        case notEarly = "no level suspects before its allowance has passed"
        case notLate = "each watched node is suspected within the bound"
        case inOrder = "a later level never suspects alone"
        case timeOrder = "no transition is dated before the one that it follows"
        case evidence = "only the node itself ends a suspicion by trust"
        case consecutive = "trust needs consecutive heartbeats"
        case damping = "a flapping node needs a quiet period"
    }

    struct Breach: Error {
        var promise: Promise
        var details: String
    }

    /// What has happened since the node was last heard.
    private struct Silence {
        var start: Double
        /// For each level, the allowances of all policies that were in force.
        var shortest: [Double] = [.infinity, .infinity]
        var longest: [Double] = [0, 0]
        /// From when on the node was missed, if that is later than the start.
        var awaitedSince: Double?
        /// What the goodbye has announced.
        var absence: Double?
        /// Until when a watched node was known to be away.
        var awayUntil = 0.0
        /// The values of `isPermanent` that were in force.
        var permanence: Set<Bool> = []
        var mayBeHeld = false
        var mayNeedPeers = false
        var contenders = 0
        var kinds: Set<Step.Kind> = []
    }

    private enum Presence { case unknown, named, heard, left }

    /// What a node loses when it is forgotten.
    private struct Life {
        var presence = Presence.unknown
        var isExpected = false
        var heartbeats = 0
        /// When the heartbeats since the last suspicion or failure arrived.
        var heartbeatsInRow: [Double] = []
        var isSuspected = [false, false]
        /// The suspicions of the first level, under the present rule of recovery.
        var suspicions: [Double] = []
        var pauses: [Range<Double>] = []
    }

    private static let tolerance = 0.01
    private static let reconnectionTime = 5.0
    private static let allowanceWithoutInterval = [300.0, 600.0]

    private let sender: HistoryGenerator.Sender
    private var life = Life()
    private var silence = Silence(start: 0)
    /// The times in which the detector could hear no node.
    private var outages: [Range<Double>] = []
    /// An index into `outages`.
    private var lastRestart: Int?
    private var lastTransition = 0.0
    private var policies: [Policy] = []
    private var rules = NodeRules()

    init(_ sender: HistoryGenerator.Sender) { self.sender = sender }

    var isExpected: Bool { life.isExpected }
    /// The kinds of steps that have met in the present silence.
    var kinds: Set<Step.Kind> { silence.kinds }

    /// Call it for each step that concerns the node, with the events of that step.
    mutating func judge(_ step: Step, _ events: [Event]) throws(Breach) {
        let kind = step.subject.kind
        note(step)
        silence.kinds.insert(kind)
        noteSettings()
        for event in events {
            switch event {
            case .transition(let change) where change.node == sender.identity: try judge(change, after: kind)
            // The node has returned, which ends a pause "until heard".
            case .notice(let notice) where notice.code == .resumed && kind == .heartbeat:
                endPause(at: notice.at.seconds)
            default: break
            }
        }
        if life.isSuspected == [false, true] { throw Breach(promise: .inOrder, details: "after \(kind)") }
        if case .input(.advance(let now)) = step { try judgeLateness(at: now.seconds) }
    }

    // MARK: What happens

    private mutating func note(_ step: Step) {
        switch step {
        case .restart(let stop, let start):
            outages.append(stop.seconds..<start.seconds + Self.reconnectionTime)
            lastRestart = outages.count - 1
        case .input(.ignoredSilence(let start, let end)):
            outages.append(start.seconds..<end.seconds)
            // Nodes cannot reconnect to a detector that is stopped.
            guard let lastRestart, outages[lastRestart].contains(start.seconds) else { return }
            let reconnected = outages[lastRestart].upperBound + end.seconds - start.seconds
            outages[lastRestart] = outages[lastRestart].lowerBound..<reconnected
        case .input(.announcement(_, _, let now)): appear(at: now.seconds)
        case .input(.expectation(_, _, _, let now)):
            appear(at: now.seconds)
            if !life.isExpected, life.presence != .heard { silence.awaitedSince = now.seconds }
            life.isExpected = true
        case .input(.noExpectation):
            life.isExpected = false
            if life.presence == .named, !(sender.isJob && silence.kinds.contains(.failure)) { life = Life() }
        case .input(.absence(_, let time, let now)):
            if life.presence == .left {
                silence.absence = time.nanoseconds.seconds
            } else {
                silence.awayUntil = max(silence.awayUntil, (now + time).seconds)
            }
        case .input(.queued(let heartbeats, _)): silence.awayUntil = max(silence.awayUntil, heartbeats.until.seconds)
        case .input(.forgetting): life = Life()
        case .input(.heartbeats) where step.subject.kind == .contender: silence.contenders += 1
        case .input(.heartbeats(let batch, let now)): note(batch[0].report, at: now.seconds)
        case .input(.ping(let ping, let now)) where ping.report != .started:
            note([.failed: .failed, .leaving: .leaving][ping.report] ?? .alive, at: now.seconds)
        case .input(.ping(_, let now)):
            guard sender.isJob, life.presence != .unknown, !silence.kinds.contains(.runStart) else { return }
            silence.awaitedSince = now.seconds
            if !life.isSuspected[0] { life.presence = .heard }
        case .input(.pause(_, let until, _, _, let now)):
            // A further pause only changes the end of the present one.
            let start = isPaused(at: now.seconds) ? life.pauses.removeLast().lowerBound : now.seconds
            if life.presence != .unknown { life.pauses.append(start..<until.seconds) }
        case .input(.resumption(_, let now)): endPause(at: now.seconds)
        case .input(.policies(let table, _, _)):
            policies = [0, 1].map { table.effectivePolicy(sender.identity, level: $0).policy }
        case .input(.rules(let table, _)): replaceRules(with: table[sender.identity.group])
        default: break
        }
    }

    private mutating func appear(at now: Double) {
        guard life.presence == .unknown else { return }
        life.presence = .named
        silence = Silence(start: now)
    }

    private mutating func note(_ report: Heartbeat.Report, at now: Double) {
        switch report {
        case .alive:
            life.presence = .heard
            life.heartbeats += 1
            life.heartbeatsInRow.append(now)
            silence = Silence(start: now)
        case .leaving:
            guard life.presence != .unknown else { return }
            life.presence = .left
            silence = Silence(start: now)
        case .failed:
            appear(at: now)
            life.heartbeatsInRow = []
        }
    }

    private mutating func endPause(at now: Double) {
        life.pauses = life.pauses.map { $0.clamped(to: 0..<now) }
    }

    private mutating func replaceRules(with new: NodeRules) {
        if new.recovery != rules.recovery { life.suspicions = [] }
        rules = new
    }

    private mutating func noteSettings() {
        silence.permanence.insert(rules.isPermanent)
        if rules.hold != nil { silence.mayBeHeld = true }
        if rules.confirmations > 0, !sender.isJob { silence.mayNeedPeers = true }
        for level in policies.indices {
            let allowance = allowance(atLevel: level)
            silence.shortest[level] = min(silence.shortest[level], allowance.lowerBound)
            silence.longest[level] = max(silence.longest[level], allowance.upperBound)
        }
    }

    // MARK: The manual

    private func allowance(atLevel level: Int) -> ClosedRange<Double> {
        let jobInterval = HistoryGenerator.jobInterval.nanoseconds.seconds
        let mayLackInterval = !sender.isJob && sender.last.announcedInterval == 0
        guard life.presence == .heard else {
            // The default of `join_within` is at least three intervals.
            let longest = mayLackInterval ? Self.allowanceWithoutInterval[0] : 3 * jobInterval
            return HistoryGenerator.joinWithin.nanoseconds.seconds...longest
        }
        if sender.isJob {
            let overdue = Double(level + 1) * jobInterval + HistoryGenerator.jobGrace.nanoseconds.seconds
            return overdue...overdue
        }
        let policy = policies[level]
        if case .timeout(.time(let time)) = policy.rule { return time.seconds...time.seconds }
        guard case .time(let after)? = policy.after else { preconditionFailure("the generator states it in seconds") }
        guard case .time(let within)? = policy.within else {
            // The default maximum follows the learned interval, which the judge does not know.
            return after.seconds...(life.heartbeats == 1 ? Self.allowanceWithoutInterval[level] : .infinity)
        }
        return after.seconds...(mayLackInterval ? Self.allowanceWithoutInterval[level] : within.seconds)
    }

    private var hasStartedRun: Bool { sender.isJob && silence.kinds.contains(.runStart) }

    private func isPaused(at now: Double) -> Bool { life.pauses.contains { $0.contains(now) } }

    /// Whether the first pause of this silence covered all the time in which the job's next run could have ended.
    private var isRunExcused: Bool {
        guard life.presence == .heard, let pause = life.pauses.first(where: { $0.upperBound > silence.start }) else {
            return false
        }
        let due = silence.start + HistoryGenerator.jobInterval.nanoseconds.seconds
        return pause.contains(due) && pause.contains(due + HistoryGenerator.jobGrace.nanoseconds.seconds)
    }

    /// The periods may overlap.
    private func time(from start: Double, to end: Double, without periods: [Range<Double>]) -> Double {
        var counted = 0.0
        var position = start
        for excluded in periods.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            counted += max(0, min(end, excluded.lowerBound) - position)
            position = max(position, excluded.upperBound)
        }
        return counted + max(0, end - position)
    }

    private mutating func judge(_ change: Transition, after kind: Step.Kind) throws(Breach) {
        let now = change.at.seconds
        guard now >= lastTransition else { throw Breach(promise: .timeOrder, details: "\(change.to) at \(now)") }
        lastTransition = now
        life.isSuspected[change.level] = change.to == .suspected
        switch change.to {
        case .forgotten: life = Life()
        case .suspected:
            try judgeSuspicion(change, at: now)
            // A suspicion that is published with a late name was decided under the rules of all nodes.
            guard change.level == 0, kind != .announcement else { return }
            life.heartbeatsInRow = []
            life.suspicions.append(now)
        case .trusted, .learning:
            guard change.from == .suspected else { return }
            guard kind == .heartbeat else { throw Breach(promise: .evidence, details: "after \(kind) at \(now)") }
            if change.level == 0 { try judgeRecovery(at: now) }
        case .new, .left: break
        }
    }

    private func judgeSuspicion(_ change: Transition, at now: Double) throws(Breach) {
        if isPaused(at: now) { throw Breach(promise: .notEarly, details: "in a pause at \(now)") }
        var allowance = silence.shortest[change.level]
        if life.presence == .left, !life.isExpected, !silence.permanence.contains(true), !hasStartedRun,
            !silence.kinds.contains(.noExpectation)
        {
            allowance = silence.absence ?? .infinity
        }
        if sender.isJob, isRunExcused { allowance += HistoryGenerator.jobInterval.nanoseconds.seconds }
        if hasStartedRun { allowance = HistoryGenerator.jobGrace.nanoseconds.seconds }
        if silence.kinds.contains(.closing), change.level == 0, !sender.isJob { allowance = 1 }
        if silence.kinds.contains(.failure), change.level == 0 || life.presence != .heard { allowance = 0 }
        // A job's deadline is a wall-clock time. The time to reconnect is only for nodes that were not heard yet.
        let excluded = life.pauses + outages.filter { $0.lowerBound >= silence.start }
        let counted = sender.isJob ? now - silence.start : time(from: silence.start, to: now, without: excluded)
        guard counted < allowance - Self.tolerance else { return }
        throw Breach(promise: .notEarly, details: "level \(change.level) at \(now): \(counted) of \(allowance)")
    }

    private func judgeLateness(at now: Double) throws(Breach) {
        guard
            life.presence == .heard || life.isExpected
                || life.presence == .left && (silence.absence != nil || silence.permanence == [true]),
            !isPaused(at: now)
        else { return }
        let interval = (sender.isJob ? HistoryGenerator.jobInterval : HistoryGenerator.interval).nanoseconds.seconds
        let counted = time(from: silence.awaitedSince ?? silence.start, to: now, without: life.pauses + outages)
        for level in 0...1 where !life.isSuspected[level] {
            var bound = silence.longest[level] + interval + max(0, silence.awayUntil - silence.start)
            if silence.mayBeHeld { bound += HistoryGenerator.longestHold.nanoseconds.seconds + interval }
            if silence.mayNeedPeers { bound += silence.longest[0] }
            if life.pauses.contains(where: { $0.upperBound > silence.start }) { bound += silence.longest[level] }
            for _ in 0..<min(3, silence.contenders) { bound += silence.longest[level] + interval }
            if silence.kinds.contains(.restart) { bound += 1.5 * interval }
            guard counted > bound + Self.tolerance else { continue }
            throw Breach(promise: .notLate, details: "level \(level) at \(now): \(counted) of \(bound)")
        }
    }

    private func judgeRecovery(at now: Double) throws(Breach) {
        guard !life.suspicions.isEmpty, let first = life.heartbeatsInRow.first else { return }
        let rule = rules.recovery
        if life.heartbeatsInRow.count < rule.minConsecutive {
            throw Breach(promise: .consecutive, details: "\(life.heartbeatsInRow.count) at \(now)")
        }
        let flaps = life.suspicions.count { now - $0 < rule.within.seconds }
        if flaps >= rule.flaps ?? .max, now - first < rule.quietPeriod.seconds - Self.tolerance {
            throw Breach(promise: .damping, details: "quiet for \(now - first) at \(now)")
        }
    }
}

extension Instant {
    fileprivate var seconds: Double { nanoseconds.seconds }
}
