import PhiAccrual
import PhiRequests

/// Suggests longer timeouts for nodes that are suspected again and again, and come back by themselves. Pure.
///
/// It only ever changes the minimum timeout. That is the smallest change, since the timeout still adapts above it. A raised minimum
/// covers only the usual stalls, so that outages still alert. It names the troubles that a longer timeout would only hide, and suggests
/// nothing for them. `LoweredMinimum` has the advice in the other direction.
package struct Advisor {
    /// Why a node that is often suspected gets no suggestion.
    private enum Objection: String, CaseIterable {
        case restarts = "a longer timeout would hide repeated restarts"
        case together =
            "several nodes fall silent at the same moments, so look for a common cause, such as a rack or a switch"
        case tooLong = "the silences are so long or so rare that they are outages; 'phi pause' can excuse planned ones"
        case mostlySilent = "the node is silent much of the time, so repair the node or its link"
        case gettingWorse =
            "the latest silences are the longest, and may get longer and longer, so look for their cause, such as a leak"
        case learned = "Phi has learned the stalls, and the present timeout covers them"
        case unsupported = "this detection algorithm takes no minimum timeout"
    }
    private struct Candidate {
        let node: TunedNode
        /// The longest first.
        let stalls: [Stall]
        /// The minimum timeout that covers them, in seconds.
        var needed: Double { stalls[0].length * Advisor.margin }
    }
    private struct Plan {
        let scope: PolicyScope
        /// The nodes that would get the setting, and those of them that need it.
        let affected: [TunedNode]
        let candidates: [Candidate]
        var isInStep = false
    }

    /// The next stall may be a little longer.
    private static let margin = 1.1
    private static let maxSuggestions = 100

    private let past: FleetPast
    private let policies: PolicyTable
    private lazy var starts = SilenceStarts(past)
    private lazy var alerts = past.makeAlerts()
    private var objections: [Objection: NodeList] = [:]

    /// - Parameters:
    ///   - nodes: At least all nodes of the groups that have a selected node. A node gets the same suggestion however it was selected.
    ///   - isSupported: Whether the detector can apply a policy.
    ///   - whatIf: The effect that a what-if finds by a replay of heartbeats; nil if it would judge by `past`.
    package static func advise(
        _ nodes: [TunedNode], under policies: PolicyTable, after past: FleetPast, isSupported: (Policy) -> Bool,
        whatIf: (WhatIfRequest) -> TuningEffect? = { _ in nil }
    ) -> SuggestAnswer {
        var advisor = Advisor(past: past, policies: policies)
        var answer = SuggestAnswer(seconds: past.seconds)
        for group in Dictionary(grouping: nodes, by: \.identity.group).values where group.contains(where: \.isSelected)
        {
            for plan in advisor.plans(for: group) where plan.candidates.contains(where: \.node.isSelected) {
                let raise = RaisedMinimum(
                    to: plan.candidates.map(\.needed).max() ?? 0, for: plan.scope, of: plan.affected, under: policies)
                if raise.policy.map(isSupported) == true {
                    let replayed =
                        raise.needsLaterLevel ? nil : whatIf(WhatIfRequest(edit: raise.edit, scope: plan.scope))
                    answer.suggestions.append(advisor.suggestion(for: plan, raise, replayed))
                } else {
                    for candidate in plan.candidates { advisor.object(.unsupported, to: candidate.node) }
                }
            }
            answer.suggestions += LoweredMinimum.all(in: group, under: policies, after: past).map {
                $0.suggestion(under: policies, after: past, advisor.alerts)
            }
        }
        answer.suggestions.sort { ($1.avoided, $0.command) < ($0.avoided, $1.command) }
        answer.notes = advisor.notes
        if case let rest = answer.suggestions.count - maxSuggestions, rest > 0 {
            answer.suggestions.removeLast(rest)
            answer.notes.append(
                "Not shown: \(counted(rest, "further suggestion")). Select a group or some nodes to see theirs.")
        }
        return answer
    }

    private mutating func object(_ objection: Objection, to node: TunedNode) {
        if node.isSelected { objections[objection, default: NodeList()].add(node.identity) }
    }

    // MARK: Finding

    private mutating func candidate(_ node: TunedNode) -> Candidate? {
        let suspicions = past.suspicions(of: node.identity)
        guard suspicions.count >= StallPattern.repeats, !node.hasOwnRule else { return nil }
        // Such a timeout has its own warning. The silences that outlast it are no stalls.
        if let timeout = node.timeout, timeout <= node.interval { return nil }
        let stalls = suspicions.compactMap(\.stall)
        guard suspicions.count(where: \.isRestart) < max(StallPattern.repeats, stalls.count) else {
            object(.restarts, to: node)
            return nil
        }
        switch StallPattern(stalls, interval: node.interval, period: past.seconds) {
        case .usual(let usual):
            let minimum = node.minimum(under: policies)
            let covered = node.coversHabit ? max(minimum, node.timeout ?? 0) : minimum
            if usual[0].length > covered { return Candidate(node: node, stalls: usual.filter { $0.length > minimum }) }
            // Someone who has set a minimum for these stalls needs no note.
            let isTuned = policies.effectivePolicy(node.identity, level: 0).origin.source != .standard
            if !isTuned || usual[0].length > minimum { object(.learned, to: node) }
        case .mostlySilent: object(.mostlySilent, to: node)
        case .gettingWorse: object(.gettingWorse, to: node)
        case .outages: object(.tooLong, to: node)
        case .none: break
        }
        return nil
    }

    private mutating func plans(for group: [TunedNode]) -> [Plan] {
        var alone: [Candidate] = []
        var inStep: [Candidate] = []
        var together: [Candidate] = []
        for candidate in group.compactMap({ candidate($0) }) {
            // The longest stalls decide on the timeout.
            let longest = candidate.stalls.filter { $0.length * StallPattern.similarity >= candidate.stalls[0].length }
            let company = starts.company(of: longest, of: candidate.node)
            let isWholeGroup =
                company.inGroup.usual + 1 >= 0.9 * Double(group.count) && !company.elsewhere.isSignificant
            if !company.anywhere.isSignificant, !company.inGroup.isSignificant {
                alone.append(candidate)
            } else if isWholeGroup, 2 * longest.count(where: \.wasSentInTime) < longest.count {
                // The ranks of a training job all stop at its checkpoints.
                inStep.append(candidate)
            } else {
                together.append(candidate)
            }
        }
        var plans: [Plan] = []
        var rest = alone + inStep
        if var common = commonPlan(for: group, rest, besides: together) {
            common.isInStep = inStep.count > alone.count
            let covered = Set(common.candidates.map(\.node.identity))
            rest.removeAll { covered.contains($0.node.identity) }
            together.removeAll { covered.contains($0.node.identity) }
            plans.append(common)
        }
        for candidate in together { object(.together, to: candidate.node) }
        return plans + rest.map { Plan(scope: .node($0.node.identity), affected: [$0.node], candidates: [$0]) }
    }

    /// One setting for a group, if most of its nodes need about the same.
    /// - Parameter others: They are no reason for the setting, but it may cover them.
    private func commonPlan(for group: [TunedNode], _ candidates: [Candidate], besides others: [Candidate]) -> Plan? {
        // A policy for a group would replace the due times of its jobs, and would not reach a node with a policy of its own.
        guard candidates.count >= 2, !group.contains(where: \.hasOwnRule) else { return nil }
        func follows(_ node: TunedNode) -> Bool {
            policies.levels.indices.allSatisfy {
                policies.effectivePolicy(node.identity, level: $0).origin.scope != .node(node.identity)
            }
        }
        let needs = candidates.filter { follows($0.node) }.map(\.needed)
        guard let usual = needs.median else { return nil }
        let spread = StallPattern.similarity.squareRoot()
        let alike = needs.filter { (usual / spread...usual * spread).contains($0) }
        let affected = group.filter(follows)
        guard alike.count >= 2, 2 * alike.count > affected.count, let needed = alike.max() else { return nil }
        // A minimum in seconds would replace the longer one that a slow node has in intervals.
        guard affected.allSatisfy({ $0.minimum(under: policies) <= needed }) else { return nil }
        let covered = (candidates + others).filter { follows($0.node) && $0.needed <= needed }
        return Plan(scope: .group(group[0].identity.group), affected: affected, candidates: covered)
    }

    // MARK: Wording

    private mutating func suggestion(for plan: Plan, _ raise: RaisedMinimum, _ replayed: TuningEffect?)
        -> SuggestAnswer.Suggestion
    {
        let effect = replayed ?? past.effect(insteadOf: policies, on: plan.affected, alerts) { _ in raise.seconds }
        let lengths = plan.candidates.flatMap(\.stalls).map(\.length)
        let subject =
            if case .node(let identity) = plan.scope { "\(identity) came back by itself" } else {
                "\(plan.candidates.count) of \(plan.affected.count) nodes in \(plan.scope) came back by themselves"
            }
        var sentences = [
            "\(subject) from \(lengths.count) silences of up to \((lengths.max() ?? 0).formattedDuration)."
        ]
        if plan.isInStep {
            sentences.append("They all stop at the same moments. Use this setting only if that is part of their work.")
        }
        sentences.append("With \(raise.edit): \(effect.comparison)")
        if effect.before.timeoutSeconds ?? 0 > raise.seconds {
            sentences.append("But the timeout no longer sinks below \(raise.seconds.formattedDuration) in calm times.")
        }
        if let level = raise.reachedLevel {
            sentences.append("The level \(level) then expires at the same time, unless you raise it too.")
        }
        return SuggestAnswer.Suggestion(
            for: plan.scope, setting: raise.edit.description, command: raise.command, effect: effect,
            sentences: sentences)
    }

    private var notes: [String] {
        Objection.allCases.compactMap { objection in
            objections[objection].map { "No suggestion for \($0): \(objection.rawValue)." }
        }
    }
}

extension SuggestAnswer.Suggestion {
    fileprivate var avoided: Int { effect.before.suspicions - effect.after.suspicions }
}
