import PhiAccrual
import PhiAlertTiming
import PhiRequests

/// The clocks of an `IncidentTracker` that have not alerted yet, as a value for other threads.
package struct AlertForecast: Sendable {
    private struct Pending {
        let clock: AlertClock
        let rules: AlertRules
    }

    private var waits = AlertWaits()
    /// The level whose verdicts count; nil: the first.
    private var level: String?
    private var stalls = GroupStalls()
    private var moment = Moment(now: .earliest, time: .distantPast)
    private var pending: [NodeIdentity: Pending] = [:]
    private var debts: [NodeIdentity: SilenceDebt] = [:]
    private var refused: Set<NodeIdentity> = []

    package init() {}

    /// It takes time in proportion to the nodes that have ever been suspected.
    init(of fleet: Fleet, level: String?) {
        waits = fleet.alerts.waits
        self.level = level
        stalls = fleet.alerts.stalls
        refused = fleet.alerts.refused
        moment = fleet.alerts.lastMoment
        for (slot, clock) in fleet.alerts.clocks where clock.openedAt == nil && fleet[slot].isSuspected {
            pending[fleet[slot].identity] = Pending(clock: clock, rules: fleet.rules(for: slot))
        }
        for (slot, debt) in fleet.alerts.debts
        where debt.silence(at: moment.now) > .zero || !debt.absences.isOver(at: moment.now) {
            debts[fleet[slot].identity] = debt
        }
    }

    /// When the node would alert if nothing but silence followed. Nil if it is paused, refused, or gone.
    package func outlook(of node: NodeIdentity, explainedBy answer: ExplainAnswer) -> AlertOutlook? {
        guard !refused.contains(node) else { return nil }
        let followsFirstLevel = answer.job != nil || level == nil
        let counting = answer.levels.first { followsFirstLevel || $0.name == level }
        let isPaused = answer.pause != nil || answer.node.alertPause != nil
        guard let counting, let time = answer.at, !isPaused, counting.state != Verdict.left.rawValue else {
            return nil
        }
        let now = moment.instant(of: time)
        let timeout = answer.job == nil ? counting.thresholdSeconds : nil
        let present =
            pending[node]
            ?? nextSilence(of: node, timeout: timeout, interval: answer.node.expectedSeconds, at: now, time)
        let opening = present.clock.endOfWaits(present.rules)
        let kind =
            switch opening.reason {
            case .stalls: "stalls"
            case .loop: "loop"
            default: present.rules.isStated ? "stated" : "default"
            }
        var outlook = AlertOutlook(waitSeconds: (opening.until - present.clock.began).nanoseconds.seconds, reason: kind)
        outlook.lastStall = opening.reason == .stalls ? stalls.times[node.group] : nil
        // Once the waits are over, a probe or the domain may still be awaited.
        let wait = opening.until <= now ? present.clock.opening(present.rules) : opening
        if pending[node] != nil { outlook.secondsLeft = max(0, (wait.until - now).nanoseconds.seconds) }
        outlook.explanation =
            Self.time(of: outlook, timeout: timeout) + " " + Self.reason(wait.reason, outlook, at: time)
        if answer.target != nil, wait.reason != .probe {
            outlook.explanation += " " + Self.reason(.probe, outlook, at: time)
        }
        return outlook
    }

    /// The clock that the node would get if it fell silent now.
    private func nextSilence(
        of node: NodeIdentity, timeout: Double?, interval: Double?, at now: Instant, _ time: Timestamp
    ) -> Pending {
        let began = now + Duration(bounding: timeout)
        let clock = AlertClock(
            began: began, knownAt: began, lastHeard: now, interval: interval.map(Duration.init(bounding:)),
            debt: debts[node] ?? .none, isJob: timeout == nil)
        let sinceStall = stalls.timeSinceStall(in: node.group, at: time)
        return Pending(clock: clock, rules: waits.rules(for: node, sinceStall: sinceStall))
    }

    // MARK: Wording

    private static func time(of outlook: AlertOutlook, timeout: Double?) -> String {
        if let left = outlook.secondsLeft {
            guard left > 0 else { return "An alert is due now." }
            return "An alert comes in \(left.formattedDuration) unless the node is heard."
        }
        guard let timeout else { return "An alert comes when a suspicion lasts." }
        let silence = (timeout + outlook.waitSeconds).formattedDuration
        return "If the node falls silent, an alert comes \(silence) after its last heartbeat."
    }

    private static func reason(_ reason: AlertClock.Reason, _ outlook: AlertOutlook, at now: Timestamp) -> String {
        let usual = AlertWaits.usual.nanoseconds.seconds.formattedDuration
        switch reason {
        case .usual: return "A suspicion must last for \(usual)."
        case .stated:
            return "A suspicion must last for \(outlook.waitSeconds.formattedDuration), as incidents.after says."
        case .nextChance: return "It could not be heard during an outage or a pause, so it gets one more chance."
        case .justLearned: return "The detector has only just learned of the suspicion, for example after a restart."
        case .loop: return "It flaps, so it is down as soon as it has been away for most of the time."
        case .domain: return "Other nodes are still failing, and the alert waits a moment to name their common cause."
        case .probe:
            let limit = AlertWaits.nextProbe.nanoseconds.seconds.formattedDuration
            return "The alert also waits for the result of the next probe, for at most \(limit)."
        case .stalls:
            let age = max(0, now.unixNanoseconds.subtractingSaturated((outlook.lastStall ?? now).unixNanoseconds))
            return "Mere silence must last for a minute, because a node of its group came back from a stall "
                + "\(age.seconds.formattedDuration) ago. Recent silences of this node count towards that minute. "
                + "A suspicion of \(usual) is enough after a closed connection or a reported failure, "
                + "if its failure domain is down, and if its group falls below min_trusted."
        }
    }
}
