/// The timeout of a job at one level. A job has its own deadline by the wall clock, and this type derives each level's from it.
///
/// What is stated for a job wins over what is stated for its group or for all nodes, because those policies are usually made for
/// servers. The manual has the cases, under "Levels and policies".
struct JobTimeout {
    private enum Rule {
        case ofPolicy
        case unknown
        /// In nanoseconds since `Job.since`.
        case own(Int64)
    }

    /// In nanoseconds since `Job.since`; nil while the job has none.
    private(set) var time: Int64?
    /// The timeout as events state it; nil if a policy decides.
    private var bound: TimeoutBound?

    /// Nil if the node is no job.
    @inline(never) init?(_ slot: Int, _ level: Int, in nodes: NodeTable) {
        guard let job = nodes.job(slot) else { return nil }
        func timeoutOfPolicy(_ level: Int) -> Int64? {
            nodes.timeoutOfPolicy(slot, level)?.addingSaturated(job.postponement)
        }
        let policies = nodes.effectivePolicies(slot)
        let terms = job.terms
        let hasOwnInterval = job.announcesInterval || terms.every != nodes.rules(slot).interval
        let isInLimitedRun = terms.maxDuration != nil && job.hasBegunDueRun
        let yieldsToGroup = !terms.statesDeadline && !hasOwnInterval && !isInLimitedRun
        var rule = Self.rule(of: job, level, under: policies, yieldsToGroup: yieldsToGroup, timeoutOfPolicy)
        // A run that exceeds its stated limit is reported under any policy.
        if case .ofPolicy = rule, level == 0, terms.maxDuration != nil, let deadline = job.deadlineOfRuns {
            let limit = deadline.subtractingSaturated(job.since)
            if limit < timeoutOfPolicy(level) ?? .max { rule = .own(limit) }
        }
        switch rule {
        case .ofPolicy: time = timeoutOfPolicy(level)
        case .unknown: bound = .time(Self.withoutInterval(atLevel: level))
        case .own(let own):
            time = own
            bound = .time(max(1, own))
            if job.terms.schedule == nil, let period = job.period, own > period {
                bound = .intervals((100 * Double(own) / Double(period)).rounded(.up) / 100)
            }
        }
    }

    /// The job's own rule in the form of a policy; nil if a configured policy decides.
    var ownPolicy: PolicyTable.EffectivePolicy? {
        bound.map { PolicyTable.EffectivePolicy(policy: Policy(.timeout($0)), origin: Origin(.job)) }
    }

    /// The timeout of a job whose interval is unknown, in nanoseconds. Each later level waits twice as long as the one before.
    static func withoutInterval(atLevel level: Int) -> Int64 { Job.longestInterval << Int64(level) }

    private static func rule(
        of job: Job, _ level: Int, under policies: [PolicyTable.EffectivePolicy], yieldsToGroup: Bool,
        _ timeoutOfPolicy: (Int) -> Int64?
    ) -> Rule {
        func policyDecides(_ level: Int) -> Bool {
            switch policies[level].origin.scope {
            case .node: true
            case .group: yieldsToGroup
            case .everyone: false
            }
        }
        if policyDecides(level) { return .ofPolicy }
        let isPlain = if case .timeout = policies[0].policy.rule { true } else { false }
        var own = isPlain ? Rule.ofPolicy : .unknown
        var limit = Self.withoutInterval(atLevel: level)
        if let deadline = job.deadline, level == 0 || job.period != nil {
            let escalation = Int64(saturating: Double(level) * Double(job.period ?? 0))
            limit = deadline.subtractingSaturated(job.since).addingSaturated(escalation)
            let mayLengthen = level > 0 || isPlain && !job.terms.statesDeadline
            if mayLengthen, timeoutOfPolicy(level) ?? 0 >= limit { return .ofPolicy }
            own = .own(limit)
        }
        // No level follows a later one.
        for later in level + 1..<policies.count where policyDecides(later) {
            guard let time = timeoutOfPolicy(later), time < limit else { continue }
            if timeoutOfPolicy(level) ?? .max <= time, isPlain, !job.terms.statesDeadline { return .ofPolicy }
            own = .own(time)
            limit = time
        }
        return own
    }
}

extension Allowance {
    /// All that the clock of a node needs of its job: a deadline, and the cause of the verdict. Nil if no job decides.
    init?(ofJob slot: Int, _ level: Int, in nodes: NodeTable) {
        // A job reports a failure only once. If it was paused then, the failure takes effect when the pause ends.
        if level == 0, !nodes[slot].state.isSuspected(atLevel: 0), nodes.hasFailedJob(slot) {
            self.init(time: .zero, cause: .failureReported)
            return
        }
        guard nodes.followsJob(slot), let job = nodes.job(slot) else { return nil }
        // Before a job's first run, no policy has a timeout for it, so all levels follow the job's own deadline.
        let hasRun = nodes[slot].state.phase != .new
        let own = hasRun ? nil : job.deadline?.subtractingSaturated(job.since)
        let timeout = own ?? nodes.timeout(slot, level) ?? JobTimeout.withoutInterval(atLevel: level)
        let causeOfMiss: Evidence.Cause = hasRun ? .timeout : .joinTimeout
        self.init(time: .nanoseconds(timeout), cause: job.awaitsEndOfRun ? .runTimeout : causeOfMiss)
    }
}
