import PhiAccrual
import PhiAlertTiming
import PhiEvents
import PhiRequests
import PhiTuning

/// What a replay is to try, and to judge.
package struct ReplayQuestion: Sendable {
    /// The index of the level that is changed and judged.
    package var level = 0
    /// Nil if the policies stay as they are.
    package var edit: PolicyEdit?
    /// The nodes that count. The others are replayed too, because a group learns from all its nodes.
    package var nodes = NodeSelection()
    /// They say which suspicions count as alerts.
    package var waits = AlertWaits()
    /// The detector that says which silences are outages, and against which the result is told. Nil if it is the one that is
    /// replayed, without `edit`.
    package var standard: StandardDetector?

    package init(edit: PolicyEdit? = nil) { self.edit = edit }

    /// - Parameter node: Nil while its name is not known.
    package func judges(_ node: NodeIdentity?) -> Bool {
        nodes.contains(group: node?.group, node: node?.name, labels: [:])
    }

    /// The policies with the edit for every node. A whole policy replaces those of groups and of single nodes, and a bound changes
    /// each of them that can have it.
    func applied(to policies: PolicyTable) -> PolicyTable {
        guard let edit, level < policies.levels.count,
            let policy = try? edit.applied(in: PolicyTable(levels: policies.levels), to: .everyone, level: level),
            let edited = try? Level(name: policies.levels[level].name, policy: policy)
        else { return policies }
        var levels = policies.levels
        levels[level] = edited.set(by: .option)
        var changed = PolicyTable(levels: levels)
        for entry in policies.entries {
            if entry.level == level, case .whole = edit { continue }
            let policy = entry.level == level ? try? edit.applied(to: entry.policy, adapting: policy) : nil
            changed.set(policy ?? entry.policy, level: entry.level, from: entry.origin)
        }
        return changed
    }
}

/// What a replay has found, apart from its quality of service.
package struct ReplayFindings {
    package let policy: Policy
    package let costs: PolicyCosts
    package internal(set) var worstNodes: [(node: String, suspicions: Int)]
    package internal(set) var deaths: [Death]
    /// Nil for a level that causes no alerts.
    package internal(set) var alerts: [PastAlert]?
    package internal(set) var outages: [ReplayedOutage]
    /// The silences of all nodes, each of which counts once. Instants are nanoseconds.
    package let sharedSilences: [Range<Int64>]
    /// About the policy on trial.
    package let warnings: [String]
    /// What the standard detector gives; nil if that was replayed.
    package var standard: (quality: QualityReport, costs: PolicyCosts)?
    package let start: Int64  // ns
    package let end: Int64  // ns
    /// The length of the trace.
    package let seconds: Double
    package let suggest: () -> SuggestAnswer
    package let findFalseAlerts: () -> FalseAlerts

    /// - Parameter unchanged: A detector that has had the same inputs without the policy on trial.
    init(
        _ tally: MistakeTally, in period: ClosedRange<Int64>?, of detector: Detector,
        unchanged: Detector?,
        _ question: ReplayQuestion
    ) {
        let log = tally.suspicions
        outages = tally.outages
        let period = period ?? 0...0
        let past = FleetPast(log, from: period.lowerBound, to: period.upperBound, causesAlerts: true)
        policy = detector.policies.effectivePolicy(nil, level: min(question.level, detector.levels.count - 1)).policy
        let shared = tally.shared.all
        sharedSilences = shared.map(\.time)
        var costs = log.costs(causesAlerts: question.level == 0, at: period.upperBound, where: question.judges)
        costs.suspicions -= shared.map { $0.suspicions.count - 1 }.reduce(0, +)
        if question.level == 0 {
            let all = log.alerts(at: period.upperBound, where: question.judges)
            let merged = tally.shared.merging(all)
            alerts = merged
            costs.alerts? -= all.count - merged.count
        }
        self.costs = costs
        let excused = Dictionary(shared.flatMap(\.suspicions).map { ($0.node, 1) }, uniquingKeysWith: +)
        let own = log.worstNodes(limit: .max, where: question.judges).map { ($0, $1 - excused[$0, default: 0]) }
        worstNodes = Array(own.filter { $1 > 0 }.sorted { ($1.1, $0.0) < ($0.1, $1.0) }.prefix(3))
        let known = Set(detector.inspector.identities.map(\.identity))
        deaths = log.deaths(where: question.judges, isKnown: known.contains)
        var risks = (question.edit != nil && detector.model.isAdaptive ? unchanged : nil).map { [policy] in
            PolicyRisks(of: policy, atLevel: min(question.level, $0.levels.count - 1), replacing: $0)
        }
        risks?.examine(in: detector, where: question.judges)
        warnings = risks?.warnings ?? []
        start = period.lowerBound
        end = period.upperBound
        findFalseAlerts = { FalseAlerts(tally, at: period.upperBound, where: question.judges) }
        seconds = period.upperBound.subtractingSaturated(period.lowerBound).seconds
        suggest = {
            Advisor.advise(detector.tunedNodes(where: question.judges), under: detector.policies, after: past) {
                detector.model.refusal(of: $0) == nil
            }
        }
    }
}
