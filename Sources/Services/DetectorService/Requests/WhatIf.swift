import PhiAccrual
import PhiEvaluation
import PhiEvents
import PhiRequests
import PhiTuning

/// Applies the recent inputs twice: under the present policies, and with another policy among them. If policies were
/// tuned in that time, neither run repeats the decisions made then.
struct WhatIf: Sendable {
    let model: DetectorSpec
    /// Nil if the detector has too many nodes to keep their inputs.
    let recent: RecentInputs?
    let request: WhatIfRequest
    /// Index of the level in the detector's levels.
    let level: Int
    /// The present policies.
    let policies: PolicyTable
    let nodes: [TunedNode]
    let now: Instant

    func replay() throws(ControlError) -> WhatIfTrial {
        // In the order of the table, which then only appends.
        let selected = nodes.filter(\.isSelected).map(\.identity).sortedByName()
        let scopes = request.nodes == nil ? [request.scope] : selected.map(PolicyScope.node)
        let proposed = try policies(afterTuning: scopes)
        // A node with its own policy keeps it, and so does one whose group has one.
        let origins = Set(scopes.map { Origin(.tune, for: $0) })
        @Sendable func isChanged(_ node: NodeIdentity?) -> Bool {
            origins.contains(proposed.effectivePolicy(node, level: level).origin)
        }

        let shown = scopes.first ?? request.scope
        var risks: PolicyRisks?
        var before = evaluate(where: isChanged, under: policies) {
            risks = PolicyRisks(
                of: proposed.effectivePolicy(within: shown, level: level).policy, atLevel: level, replacing: $0)
        }
        var timeouts = TimeoutSummary()
        var afterDay = TimeoutSummary()
        var after = evaluate(where: isChanged, under: proposed, longSilences: before.longSilences) {
            risks?.examine(in: $0, where: isChanged)
            for node in $0.inspector.timeouts(atLevel: level, from: 0, limit: .max).page
            where origins.contains(node.origin) {
                timeouts.add(node.timeout)
            }
            for timeout in $0.inspector.timeoutsAfterDay(atLevel: level, from: 0, limit: .max, where: origins.contains)
            {
                afterDay.add(timeout)
            }
        }
        before.timeout = risks?.formerTimeouts.knownRange?.medianSeconds
        after.timeout = timeouts.knownRange?.medianSeconds
        var answer = WhatIfAnswer(
            level: policies.levels[level].name,
            before: before.outcome(of: policies.effectivePolicy(within: shown, level: level).policy),
            after: after.outcome(of: proposed.effectivePolicy(within: shown, level: level).policy),
            closingMistakes: before.quality.closingMistakes,
            seconds: (now - (recent?.beginning.at ?? now)).nanoseconds.seconds, nodes: before.quality.nodes)
        answer.allows = timeouts.knownRange
        answer.afterDay = afterDay.knownRange
        answer.outlook = answer.allows.map {
            "With this setting, the timeout would now be \($0.span ?? $0.description)."
                + ($0.outlook(afterDay: answer.afterDay, under: answer.after.policy).map { " " + $0 } ?? "")
        }
        if risks?.warnings.isEmpty == false { answer.warnings = risks?.warnings }
        answer.endsBetweenHeartbeats = risks?.endsBetweenHeartbeats == true
        if !before.jobs.isEmpty { answer.jobs = before.jobs.count }
        if case .node = request.scope, let job = before.jobs.first {
            answer.job = job.job?.rule
            answer.before.policy = job.levels[level].effectivePolicy.policy.description
        }
        let changed = nodes.filter { isChanged($0.identity) }
        return WhatIfTrial(
            replayed: answer, runs: recent == nil ? nil : (before, after), end: now, isChanged: isChanged
        ) { [level, policies] past in
            level == 0 ? past.effect(of: proposed, insteadOf: policies, on: changed) : nil
        }
    }

    private func policies(afterTuning scopes: [PolicyScope]) throws(ControlError) -> PolicyTable {
        var proposed = policies
        for scope in scopes {
            let policy = try request.edit.applied(in: policies, to: scope, level: level)
            if let reason = model.refusal(of: policy) {
                throw ControlError(.invalidPolicy, InvalidPolicy(policy, refusedBecause: reason).description)
            }
            proposed.set(policy, level: level, from: Origin(.tune, for: scope))
        }
        guard !proposed.isTooLarge else {
            throw ControlError(.refused, "too many nodes match: select their group instead")
        }
        return proposed
    }

    /// - Parameter longSilences: See `SuspicionEndings`.
    private func evaluate(
        where isJudged: @escaping (NodeIdentity?) -> Bool, under policies: PolicyTable,
        longSilences: Set<Silence>? = nil, atEnd: (Detector) -> Void
    ) -> WhatIfResult {
        let levels = policies.levels.count
        var accumulator = QualityAccumulator(SuspicionEndings(level: level, of: levels, longSilences: longSilences))
        guard let recent else { return WhatIfResult(quality: accumulator.report(), tally: accumulator.tally) }
        let (detector, start) = recent.beginning
        var judged = ReplayedDetector(detector, at: start, level: level, under: { _ in policies }, where: isJudged)
        var long: Set<Silence> = []
        recent.forEachInput { input in
            judged.apply(input, by: &accumulator) { _ in }
            for case .transition(let change) in judged.dequeueEvents()
            where change.level == SuspicionEnding.lastLevel(of: levels) && change.to == .suspected {
                long.insert(Silence(of: change))
            }
        }
        atEnd(judged.detector)
        let jobs = judged.detector.inspector.statuses(from: 0, limit: .max, at: now).page.filter {
            $0.levels[level].effectivePolicy.origin.source == .job && isJudged($0.identity)
        }
        return WhatIfResult(quality: accumulator.report(), tally: accumulator.tally, longSilences: long, jobs: jobs)
    }
}

/// A what-if after its replay. It still lacks the history, and the rule of alerts.
struct WhatIfTrial: Sendable {
    let replayed: WhatIfAnswer
    fileprivate let runs: (before: WhatIfResult, after: WhatIfResult)?
    fileprivate let end: Instant
    fileprivate let isChanged: @Sendable (NodeIdentity?) -> Bool
    /// Nil unless the setting only makes timeouts longer.
    fileprivate let estimate: @Sendable (FleetPast) -> TuningEffect?

    func answer(after past: FleetPast, _ alerts: AlertRule) throws(ControlError) -> WhatIfAnswer {
        var answer = replayed
        if runs == nil || past.isLonger(thanReplayOf: replayed.seconds), let effect = estimate(past) {
            answer.conclude(effect)
            return answer
        }
        guard let runs else {
            throw ControlError(
                .refused,
                "cannot answer what-if: the detector watches too many nodes to keep their recent heartbeats; "
                    + "record them with --record DIR, and use 'phi replay DIR --policy \(replayed.after.policy)'")
        }
        let earlierStalls = past.timesSinceStalls(ignoring: Int64(saturating: replayed.seconds * 1e9))
        func costs(_ run: WhatIfResult) -> PolicyCosts {
            var log = run.tally.suspicions
            log.waits = alerts.waits
            for (group, age) in earlierStalls {
                log.noteEarlierStall(inGroup: group, endingAt: end.nanoseconds.subtractingSaturated(age))
            }
            var costs = log.costs(causesAlerts: replayed.level == alerts.level, at: end.nanoseconds, where: isChanged)
            costs.timeoutSeconds = run.timeout ?? run.quality.medianTimeout
            return costs
        }
        answer.conclude(
            TuningEffect(
                before: costs(runs.before), after: costs(runs.after), seconds: replayed.seconds, isEstimate: false))
        return answer
    }
}

/// What came of one policy.
private struct WhatIfResult: Sendable {
    var quality: QualityReport
    var tally: MistakeTally
    /// The silences that the last level suspected.
    var longSilences: Set<Silence> = []
    /// The selected jobs that follow their own rule.
    var jobs: [NodeStatus] = []
    /// That of the median node at the end, in seconds.
    var timeout: Double?

    private static let namedNodes = 5

    func outcome(of policy: Policy) -> WhatIfAnswer.Outcome {
        var outcome = WhatIfAnswer.Outcome(
            policy: policy.description, mistakes: quality.mistakes, heartbeats: quality.samples,
            meanDetectionSeconds: quality.detectionTime, medianDetectionSeconds: quality.detectionTimeMedian,
            p90DetectionSeconds: quality.detectionTimeP90, p99DetectionSeconds: quality.detectionTimeP99)
        outcome.outages = quality.outages
        outcome.mostMistakes = tally.worstNodes(limit: Self.namedNodes).map { .init(node: $0, mistakes: $1) }
        return outcome
    }
}
