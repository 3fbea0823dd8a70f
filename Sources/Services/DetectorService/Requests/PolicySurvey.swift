import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTuning

/// A request whose answer depends on the timeouts of all nodes.
struct PolicySurvey: Sendable {
    enum Subject: Hashable, Sendable {
        /// The policies of all nodes.
        case policies
        /// What a new policy gives its nodes.
        case tuned(PolicyScope, level: Int)
    }
    private struct Place: Hashable {
        var level: Int
        var origin: Origin
    }
    let subject: Subject
    /// Nil unless a policy was set or removed.
    var risks: PolicyRisks?
    var undo: String?
    private let began: Instant
    private let policies: PolicyTable
    /// Who waits for the answer.
    private var sinks: [ReplySink]
    /// The slot of the next node.
    private var cursor = 0
    private var timeouts: [Place: TimeoutSummary] = [:]
    private var afterDay = TimeoutSummary()

    init(_ subject: Subject, _ policies: PolicyTable, to sink: ReplySink, at now: Instant) {
        (self.subject, self.policies, sinks) = (subject, policies, [sink])
        began = now
        if case .tuned(let scope, let level) = subject {
            let origin = policies.effectivePolicy(within: scope, level: level).origin
            timeouts[Place(level: level, origin: origin)] = TimeoutSummary(of: scope, level: level, in: policies)
        }
    }

    private var scope: PolicyScope { if case .tuned(let scope, _) = subject { scope } else { .everyone } }

    /// Whether it waits until all nodes have new policies, which takes longer while the detector is overloaded.
    func isWaiting(at now: Instant) -> Bool { now - began < .seconds(30) }

    /// Number of nodes that one step looks at: a few milliseconds with two levels.
    private static var nodesPerStep: Int { 1000 }

    /// Adds another client that asks for the same. Returns false if it asks for something else, or if some nodes were looked at
    /// before.
    mutating func add(_ sink: ReplySink, about subject: Subject, of policies: PolicyTable) -> Bool {
        guard cursor == 0, subject == self.subject, policies == self.policies else { return false }
        sinks.append(sink)
        return true
    }

    /// Looks at the next nodes. Returns whether there are more.
    mutating func advance(in detector: Detector) -> Bool {
        let levels =
            switch subject {
            case .policies: policies.levels.indices
            case .tuned(_, let level): level..<level + 1
            }
        var end: Int?
        for level in levels {
            let (page, next) = detector.inspector.timeouts(
                atLevel: level, in: scope, from: cursor, limit: Self.nodesPerStep)
            for (origin, timeout) in page {
                timeouts[Place(level: level, origin: origin), default: .init()].add(timeout)
            }
            end = next
        }
        if case .tuned(let scope, let level) = subject {
            let origin = policies.effectivePolicy(within: scope, level: level).origin
            let later = detector.inspector.timeoutsAfterDay(
                atLevel: level, in: scope, from: cursor, limit: Self.nodesPerStep
            ) { $0 == origin }
            risks?.examine(Self.nodesPerStep, in: detector) { [policies] in
                scope.covers($0) && policies.effectivePolicy($0, level: level).origin == origin
            }
            for timeout in later { afterDay.add(timeout) }
        }
        cursor = end ?? cursor
        return end != nil
    }

    /// Sorting many timeouts takes long.
    var answer: BackgroundJob {
        guard case .tuned(let scope, let level) = subject else {
            return .answer(sinks) { try WireJSON.encode(policiesAnswer) }
        }
        return BackgroundJob(kind: .answer) {
            let answer = tuneAnswer(policies.effectivePolicy(within: scope, level: level), level)
            return Mail(feed: sinks.map { .change(answer, to: $0) })
        }
    }

    /// The timeouts of the jobs that follow their own rule; nil if none does.
    private func jobs(at level: Int) -> TimeoutRange? { timeouts[Place(level: level, origin: Origin(.job))]?.range }

    private func tuneAnswer(_ policy: PolicyTable.EffectivePolicy, _ level: Int) -> TuneAnswer {
        let summary = timeouts[Place(level: level, origin: policy.origin)] ?? TimeoutSummary()
        var answer = TuneAnswer(
            level: policies.levels[level].name, effectivePolicy: policy, timeouts: summary,
            afterDay: afterDay.knownRange, risks: risks?.warningsOfChange ?? []
        )
        answer.before = risks?.formerTimeouts.knownRange
        answer.undo = undo
        if scope == .everyone { answer.jobs = jobs(at: level)?.nodes }
        return answer
    }

    private var policiesAnswer: PoliciesAnswer {
        func allowed(at level: Int, by origin: Origin) -> TimeoutRange {
            (timeouts[Place(level: level, origin: origin)] ?? TimeoutSummary()).range
        }
        let levels = policies.levels.indices.map { level in
            let effectivePolicy = policies.effectivePolicy(nil, level: level)
            return LevelPolicyStatus(
                name: policies.levels[level].name, policy: effectivePolicy.policy.description,
                origin: effectivePolicy.origin.description,
                allows: allowed(at: level, by: effectivePolicy.origin))
        }
        let overrides = policies.entries.map { entry in
            PoliciesAnswer.Override(
                level: policies.levels[entry.level].name, policy: entry.policy, origin: entry.origin,
                allows: allowed(at: entry.level, by: entry.origin))
        }
        var answer = PoliciesAnswer(levels: levels, overrides: overrides)
        answer.jobs = jobs(at: 0)
        return answer
    }
}
