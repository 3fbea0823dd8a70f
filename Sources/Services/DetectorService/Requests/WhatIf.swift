import Evaluation
import HeartbeatProtocol
import PhiAccrual

/// Applies the recent inputs twice: under the present policies, and with another policy among them. If policies were
/// tuned in that time, neither run repeats the decisions made then.
struct WhatIf<Model: ArrivalModel>: Sendable {
    let recent: RecentInputs<Model>
    let request: WhatIfRequest
    /// Index of the level in the detector's levels.
    let level: Int
    /// The present policies.
    let policies: PolicyTable
    /// The same with the requested policy.
    let proposed: PolicyTable
    let now: Instant

    func answer() -> WhatIfAnswer {
        let effectivePolicy = policies.effectivePolicy(within: request.scope, level: level)
        let nodes = selection
        let before = evaluate(nodes, under: policies)
        let after = evaluate(nodes, under: proposed, longSilences: before.longSilences)
        var answer = WhatIfAnswer(
            level: policies.levels[level].name, before: before.outcome(of: effectivePolicy.policy),
            after: after.outcome(of: proposed.effectivePolicy(within: request.scope, level: level).policy),
            closingMistakes: before.quality.closingMistakes,
            seconds: (now - recent.beginning.at).nanoseconds.seconds, nodes: before.quality.nodes)
        if !before.jobs.isEmpty { answer.jobs = before.jobs.count }
        if case .node = request.scope, let job = before.jobs.first {
            answer.job = job.job?.rule
            answer.before.policy = job.levels[level].effectivePolicy.policy.description
        }
        return answer
    }

    /// The nodes whose policy would change: a node with its own policy keeps it, and so does one whose group has one.
    private var selection: WhatIfSelection {
        let origin = Origin(.tune, for: request.scope)
        func isChanged(_ identity: NodeIdentity) -> Bool {
            proposed.effectivePolicy(identity, level: level).origin == origin
        }
        // A policy for everyone changes nodes whose names are unknown, too.
        var selection = WhatIfSelection(isExcluding: request.scope == .everyone)
        func note(_ key: NodeKey, _ identity: NodeIdentity) {
            if isChanged(identity) != selection.isExcluding { selection.keys.insert(key) }
        }
        for (key, identity) in recent.beginning.detector.inspector.identities { note(key, identity) }
        recent.forEachInput { input in
            switch input {
            case .announcement(let identity, let key, _), .expectation(let identity, let key, _, _):
                note(key, identity)
            default: break
            }
        }
        return selection
    }

    /// - Parameter longSilences: See `SuspicionEndings`.
    private func evaluate(
        _ nodes: WhatIfSelection, under policies: PolicyTable, longSilences: Set<Silence>? = nil
    ) -> WhatIfResult {
        let (detector, start) = recent.beginning
        let levels = policies.levels.count
        var accumulator = QualityAccumulator(SuspicionEndings(level: level, of: levels, longSilences: longSilences))
        var judged = ReplayedDetector(detector, at: start, level: level, under: { _ in policies }) {
            nodes.contains($0)
        }
        var suspected: Set<Silence>? = level == SuspicionEnding.lastLevel(of: levels) ? [] : nil
        recent.forEachInput { input in
            judged.apply(input, by: &accumulator) { _ in }
            for case .transition(let change) in judged.dequeueEvents()
            where change.level == level && change.to == .suspected {
                suspected?.insert(Silence(of: change))
            }
        }
        let jobs = judged.detector.inspector.statuses(from: 0, limit: .max, at: now).page.filter {
            nodes.contains($0.key) && $0.levels[level].effectivePolicy.origin.source == .job
        }
        return WhatIfResult(
            quality: accumulator.report(), tally: accumulator.tally, longSilences: suspected, jobs: jobs)
    }
}

/// Some nodes, or all but some.
private struct WhatIfSelection {
    var keys = Set<NodeKey>()
    let isExcluding: Bool
    func contains(_ key: NodeKey) -> Bool { keys.contains(key) != isExcluding }
}

/// What came of one policy.
private struct WhatIfResult {
    var quality: QualityReport
    var tally: MistakeTally
    /// The silences that the judged level suspected, if it is the last one.
    var longSilences: Set<Silence>?
    /// The selected jobs that follow their own rule.
    var jobs: [NodeStatus]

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
