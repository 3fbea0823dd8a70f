import PhiAccrual
import PhiEvents
import PhiRequests

// The detector's nodes in the words of the protocol.

extension WatchedFleet {
    func status(of identity: NodeIdentity, at now: Instant) throws(ControlError) -> NodeStatus {
        guard let status = detector.status(of: NodeKey(of: identity), at: now) else {
            throw ControlError(unknown: identity)
        }
        return status
    }

    /// - Parameter hasOwnConnection: Whether the node is heard through a connection that has carried no other node.
    func explain(_ status: NodeStatus, hasOwnConnection: Bool, at now: Instant) -> ExplainAnswer {
        let node = describe(status, at: now)
        var answer = ExplainAnswer(
            node: node, levels: levelStatuses(status, at: now), verdicts: [],
            at: civilTime(of: now), disconnectedSeconds: status.disconnectedAt.map { (now - $0).nanoseconds.seconds },
            pause: node.pause, heldSeconds: status.heldSince.map { (now - $0).nanoseconds.seconds },
            discarded: status.discardedSinceArrival.map(TransitionMessage.Discarded.init))
        answer.curve = detector.curve(of: status)
        answer.failure = failure(of: status)
        // A job has no lasting connection.
        if status.job == nil { answer.address = status.identity.flatMap { addresses[$0]?.address } }
        answer.host = hosts.answer(about: status, silentCarriers: detector.silentCarriers)
        answer.followShownVerdicts()
        answer.target = target(of: status)
        answer.probes = recentProbes(of: status)
        if answer.target == nil, !answer.levels[0].endsBetweenHeartbeats {
            let grace = hasOwnConnection ? detector.graceOfClosing(of: status.key, at: now) : nil
            answer.detection = DetectionOutlook(of: status, grace: grace)
        }
        answer.job = status.job.map(JobAnswer.init)
        if let group = status.identity?.group {
            answer.job?.remark(on: detector.configuration.rules[group].recovery, minTrusted: minTrusted[group])
        }
        let lessons = detector.inspector.lessons(of: status.key)
        answer.learned = lessons.isEmpty ? nil : lessons.map { $0.explanation(atTimeout: status.levels[0].timeout) }
        if let long = detector.inspector.longTimeout(of: status.key) {
            let silence = status.lastArrival.map { (now - $0).nanoseconds } ?? 0
            answer.levels[0].timeoutReason = long.explanation(afterSilence: silence)
        }
        return answer
    }

    private func levelStatuses(_ status: NodeStatus, at now: Instant) -> [LevelPolicyStatus] {
        zip(detector.levels, status.levels).enumerated().map { index, element in
            let (level, state) = element
            let policy = state.effectivePolicy.policy
            var answer = LevelPolicyStatus(
                name: level.name, policy: policy.description, origin: state.effectivePolicy.origin.description,
                state: state.state.rawValue, since: state.since.map { civilTime(of: $0) },
                thresholdSeconds: state.timeout?.seconds,
                secondsLeft: state.secondsLeft(at: now),
                budgetInForce: policy.budgetInForce(state.provisionalBudget),
                budgetSchedule: state.provisionalBudget.flatMap(policy.schedule(of:)))
            answer.effectivePhi = detector.inspector.thresholdPhi(of: status.key, level: index)
            answer.intervalSeconds = detector.inspector.timing(of: status.key, level: index)?.interval.seconds
            answer.note(detector.inspector.basis(of: status.key, level: index), under: policy)
            return answer
        }
    }

    /// As events say it.
    func civilTime(of instant: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(wallOffset))
    }

    func describe(_ status: NodeStatus, at now: Instant) -> NodesAnswer.Node {
        var node = NodesAnswer.Node(
            group: status.identity?.group, node: status.identity?.name, key: status.key.description,
            state: status.levels[status.mainLevel].state.rawValue, late: status.isLate(at: now),
            incarnation: status.incarnation, life: status.life,
            restarts: status.restarts, sequence: status.sequence, phi: status.phi,
            silenceSeconds: status.lastArrival.map { (now - $0).nanoseconds.seconds },
            silenceIsMinimum: status.isSilenceMinimum ? true : nil, expectedSeconds: status.expected?.seconds,
            missing: status.missing, lost: status.lost, discarded: status.discarded,
            samples: status.samples, labels: status.identity.map { labels[$0] } ?? [:],
            levels: Dictionary(
                uniqueKeysWithValues: status.levels.enumerated().map { index, state in
                    (
                        detector.levels[index].name,
                        NodesAnswer.Node.AtLevel(
                            state: state.state.rawValue, verdict: state.verdict.rawValue,
                            since: state.since.map { civilTime(of: $0) }, secondsLeft: state.secondsLeft(at: now),
                            thresholdSeconds: state.timeout?.seconds,
                            effectivePhi: detector.inspector.thresholdPhi(of: status.key, level: index))
                    )
                }))
        node.job = status.job?.rule
        node.runs = status.job.map { JobAnswer.Summary($0) }
        node.pause = NodesAnswer.Pause(status.pause, at: now)
        let alertPause = status.identity.flatMap { pauses.alertPause(of: $0, labels: node.labels, at: now) }
        node.alertPause = NodesAnswer.Pause(alertPause, at: now)
        status.identity.flatMap { sharing?.nodes[$0] }?.overrule(&node, levels: detector.levels.map(\.name))
        return node
    }

    func policies(of identity: NodeIdentity, at now: Instant) throws(ControlError) -> PoliciesAnswer {
        let policies = detector.policies
        let overrides = policies.entries.filter { $0.origin.scope.covers(identity) }.map { entry in
            PoliciesAnswer.Override(
                level: policies.levels[entry.level].name, policy: entry.policy, origin: entry.origin)
        }
        let status = try status(of: identity, at: now)
        var answer = PoliciesAnswer(levels: levelStatuses(status, at: now), overrides: overrides, node: identity)
        if status.levels[0].effectivePolicy.origin.source == .job { answer.job = status.job?.rule }
        return answer
    }
}

extension Detector {
    fileprivate func curve(of status: NodeStatus) -> [ExplainAnswer.CurvePoint]? {
        guard status.phi != nil, let timeout = status.levels[0].timeout, timeout > 0 else { return nil }
        let stepsToTimeout = 40.0
        return (0...55).compactMap { step in
            let silence = Int64(saturating: Double(timeout) * Double(step) / stepsToTimeout)
            let phi = inspector.phi(of: status.key, after: silence)
            return phi.map { ExplainAnswer.CurvePoint(silenceSeconds: silence.seconds, phi: $0) }
        }
    }
}

extension NodesAnswer.Pause {
    init?(_ pause: PhiAccrual.Pause?, at now: Instant) {
        guard let pause else { return nil }
        self.init(secondsLeft: (pause.until - now).nanoseconds.seconds, reason: pause.reason)
    }
}

extension ControlError {
    init(unknown node: NodeIdentity) {
        self.init(.unknownNode, "unknown node \(node): 'phi status --all' lists the watched nodes")
    }
}

extension NodeStatus.AtLevel {
    /// Nil if the node cannot be suspected now.
    fileprivate func secondsLeft(at now: Instant) -> Double? {
        guard [.trusted, .learning, .new, .left].contains(state) else { return nil }
        return deadline.map { ($0 - now).nanoseconds.seconds }
    }
}

extension DetectionOutlook {
    /// Nil for a job, and for a node that is paused or in trouble already.
    fileprivate init?(of status: NodeStatus, grace: Duration?) {
        let first = status.levels[0]
        guard status.job == nil, status.disconnectedAt == nil, first.state == .trusted || first.state == .learning,
            let timeout = first.timeout
        else { return nil }
        self.init(timeout: timeout, grace: grace)
    }
}
