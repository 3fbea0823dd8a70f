import PhiAccrual
import PhiTuning

/// What an `IncidentTracker` knows of the wait for alerts, as a small value for other threads.
package struct AlertForecast: Hashable, Sendable {
    private var waits = AlertWaits()
    /// The level whose verdicts count; nil: the first.
    private var level: String?
    package private(set) var stalls = GroupStalls()

    package init() {}

    init(_ settings: IncidentSettings, stalls: GroupStalls) {
        waits = settings.waits
        level = settings.level
        self.stalls = stalls
    }

    /// When the node would alert if nothing but silence followed. Nil if it is paused or gone.
    /// - Parameter answer: It must have the node's last events.
    package func outlook(of node: NodeIdentity, explainedBy answer: ExplainAnswer) -> AlertOutlook? {
        let followsFirstLevel = answer.job != nil || level == nil
        let counting = answer.levels.first { followsFirstLevel || $0.name == level }
        guard let counting, let now = answer.at, answer.pause == nil, counting.state != Verdict.left.rawValue else {
            return nil
        }
        let isSuspected = counting.state == Verdict.suspected.rawValue
        let timeout = answer.job == nil ? counting.thresholdSeconds : nil
        let suspectedFor = isSuspected ? counting.since.map { Self.seconds(from: $0, to: now) } : nil

        var grounds = timeout.map { SuspicionGrounds(silence: Duration(bounding: $0).nanoseconds) } ?? .conclusive
        if let suspicion = Self.presentSuspicion(in: answer) {
            let silence = grounds.silence
            grounds = suspicion.grounds
            let start = isSuspected ? counting.since : nil
            grounds.silence = start.map { suspicion.silence(at: $0.unixNanoseconds) } ?? silence
        }
        let wait = waits.wait(for: node, grounds, sinceStall: stalls.timeSinceStall(in: node.group, at: now))
        var outlook = AlertOutlook(waitSeconds: wait.time.nanoseconds.seconds, reason: wait.reason.rawValue)
        outlook.secondsLeft = suspectedFor.map { max(0, outlook.waitSeconds - $0) }
        outlook.lastStall = wait.reason == .stalls ? stalls.times[node.group] : nil
        outlook.explanation = Self.time(of: outlook, timeout: timeout) + " " + Self.reason(for: wait, outlook, at: now)
        if answer.target != nil {
            let limit = IncidentTiming.nextProbe.nanoseconds.seconds.formattedDuration
            outlook.explanation += " The alert also waits for the result of the next probe, for at most \(limit)."
        }
        return outlook
    }

    /// The suspicion of the first level, if it lasts.
    private static func presentSuspicion(in answer: ExplainAnswer) -> PastSuspicion? {
        var suspicion: PastSuspicion?
        for event in answer.verdicts {
            let change: SuspicionChange? =
                switch event {
                case .transition(let transition) where transition.level == answer.levels.first?.name:
                    SuspicionChange(transition)
                case .transition: nil
                case .notice(let notice): SuspicionChange(evidenceIn: notice.meaning)
                }
            guard let change else { continue }
            suspicion?.apply(change, at: event.place.at.unixNanoseconds)
            suspicion = PastSuspicion(change, at: event.place.at.unixNanoseconds) ?? suspicion
        }
        return suspicion?.isOver == false ? suspicion : nil
    }

    private static func seconds(from earlier: Timestamp, to later: Timestamp) -> Double {
        max(0, later.unixNanoseconds.subtractingSaturated(earlier.unixNanoseconds).seconds)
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

    private static func reason(for wait: AlertWait, _ outlook: AlertOutlook, at now: Timestamp) -> String {
        let usual = AlertWaits.usual.nanoseconds.seconds.formattedDuration
        switch wait.reason {
        case .stated:
            return "A suspicion must last for \(outlook.waitSeconds.formattedDuration), as incidents.after says."
        case .usual: return "A suspicion must last for \(usual)."
        case .stalls:
            let age = seconds(from: outlook.lastStall ?? now, to: now).formattedDuration
            return
                "Mere silence must last for a minute, because a node of its group came back from a stall \(age) ago. "
                + "A suspicion of \(usual) is enough after a closed connection or a reported failure, "
                + "if its failure domain is down, and if its group falls below min_trusted."
        }
    }
}
