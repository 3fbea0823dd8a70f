import PhiAccrual

/// Puts an outage into words.
struct OutageReport {
    let outage: Outage
    let fleet: Fleet
    let moment: Moment

    /// - Precondition: The outage has members.
    var trouble: Finding.Trouble {
        // A message names only the first nodes, so those that were left from earlier failures come last.
        let chronological = fleet.chronological(outage.members)
        let leftOver = chronological.prefix { fleet[$0].since < outage.onset.earlier(by: IncidentTiming.settling) }
        let ordered = Array(chronological.dropFirst(leftOver.count) + leftOver)
        let root = outage.root(in: fleet)
        let domain = outage.domain(in: fleet)
        func isOfCause(_ slot: Fleet.Slot) -> Bool {
            if case .node = outage.cause { return slot == root }
            return domain.map(fleet[slot].domains.contains) ?? true
        }
        let core = ordered.filter(isOfCause)
        let dependents = ordered.filter { !isOfCause($0) }
        let isFlapping = 2 * core.count { fleet.isFlapping($0, at: moment.now) } > core.count
        var summary = summary(of: core, isFlapping: isFlapping)
        if !dependents.isEmpty {
            summary += "; \(counted(dependents.count, "dependent node")) \(isOrAre(dependents.count)) down"
        }
        // The earliest node, and of equals the first by name, is the same for all observers.
        let failed = outage.renewal == nil ? chronological : ordered
        let began = fleet[failed[0]].since
        let firstName = failed.prefix { fleet[$0].since == began }.map { fleet[$0].identity.description }.min() ?? ""
        // If that node was in another incident, the same origin would give the same id again.
        let origin = (firstName, outage.hasTakenOver || outage.renewal != nil ? moment.time : began)
        var trouble = Finding.Trouble(summary: summary, began: began, origin: origin)
        trouble.members = (core + dependents).map { slot in
            var member = fleet[slot].member
            member.failedRun = fleet.failedRuns[slot]
            member.host = fleet.host(of: slot)
            member.isInSummary = slot == root
            return member
        }
        trouble.isSilenced = trouble.members.allSatisfy(\.isPaused)
        trouble.severity = isFlapping || core.isEmpty ? 0 : 1
        trouble.hasFlappingNodes = isFlapping
        trouble.wasRepaired = outage.wasRepaired
        trouble.lastReturn = outage.lastReturn
        trouble.renewal = outage.renewal
        trouble.hasTakenOver = outage.hasTakenOver
        let wave = Wave(time: fleet[chronological[0]].since, now: moment.now)
        trouble.hasSpread =
            outage.hasTakenOver
            && ordered.allSatisfy { wave.includes(fleet[$0].since) && !fleet.hasOutlived($0, wave.time) }
        return trouble
    }

    private func summary(of core: [Fleet.Slot], isFlapping: Bool) -> String {
        let series = isFlapping ? "; this has happened again and again" : ""
        switch outage.cause {
        case .node(let identity):
            guard let root = core.first else { return "\(identity) is no longer down" }
            let node = fleet[root]
            if !isFlapping, node.phase == .back, fleet[clock: root]?.hasRestarted == true {
                return "\(identity) was down: its heartbeats stopped, and it has restarted"
            }
            let state = node.cause == .proberStopped ? "not watched" : "down"
            let cause = fleet.failedRuns[root]?.description ?? node.failure ?? Self.explanation(of: node.cause)
            return "\(identity) is \(state): \(cause)\(series)"
        case .domain(let key):
            let isUnprobed = !core.isEmpty && core.allSatisfy { fleet[$0].cause == .proberStopped }
            let state = isUnprobed ? "not watched, because a prober has stopped" : "down"
            guard let id = outage.domain(in: fleet) else {
                return "\(counted(core.count, "node"))\(key.phrase) \(isOrAre(core.count)) \(state)\(series)"
            }
            let domain = fleet.domains[id]
            let remark = (outage.wasRepaired || isUnprobed ? "" : DomainFit(of: core, in: id, fleet).remark) + series
            if let carrier = key.carrier {
                return Self.summary(of: carrier, cuttingOff: Int(domain.down), remark: remark)
            }
            let share = "\(domain.down) of \(counted(domain.watched, "node"))\(key.phrase)"
            return "\(share) \(isOrAre(Int(domain.down))) \(state)\(remark)"
        case .rest(let subject?):
            return "\(counted(core.count, "node")) did not come back after the outage of \(subject)"
        case .rest(nil): return "\(counted(core.count, "further node")) \(isOrAre(core.count)) down"
        }
    }

    private static func summary(of carrier: Carrier, cuttingOff count: Int, remark: String) -> String {
        let nodes = counted(count, "node")
        return switch carrier.kind {
        case .relayOrProber: "The \(carrier) is silent: \(nodes) behind it \(isOrAre(count)) down or cut off\(remark)"
        case .gossipAgent: "The \(carrier) hears no other agent: it is probably cut off, and cannot judge \(nodes)"
        }
    }

    private static func explanation(of cause: Evidence.Cause?) -> String {
        switch cause {
        case .connectionClosed: "its connection closed"
        case .failureReported: "its failure was reported"
        case .runTimeout: "a run began, and has not ended"
        case .joinTimeout: "it was not heard in time"
        case .stopped: "it was stopped"
        case .proberStopped: "its prober has stopped"
        case .notBack: "it said goodbye, and did not come back"
        default: "its heartbeats stopped"
        }
    }

    /// How the outage ended, once it has no members.
    func end(since began: Timestamp) -> Finding.End {
        let losses = outage.losses
        // At a tie the later reason wins, so that a recovery is never claimed lightly.
        let mostFrequent = Incident.EndReason.allCases.reversed().max { losses[$0] ?? 0 < losses[$1] ?? 0 }
        // An outage without losses was restored while its incident only waited until it was steady.
        let reason = outage.endOfNode ?? (losses.isEmpty ? nil : mostFrequent) ?? .recovered
        // A single node that is still dead forbids to claim a recovery.
        let objection =
            reason == .recovered ? [Incident.EndReason.merged, .forgotten].first { losses[$0] != nil } : nil
        var summary: String
        var others = "node"
        switch outage.cause {
        case .node(let identity):
            let isReplaced = outage.replacements > 0 && outage.endOfNode == nil
            summary = "\(identity) \(isReplaced ? "was replaced" : reason.predicate(of: 1))"
            others = "dependent node"
        case .domain(let key):
            summary = "\(objection == nil ? "The" : "Some") nodes\(key.phrase) \(reason.predicate(of: 2))"
        case .rest: summary = "\(objection == nil ? "The" : "Some") remaining nodes \(reason.predicate(of: 2))"
        }
        if outage.replacements > 0, outage.cause.subject.kind == .domain {
            summary += ", or were replaced" + (reason == .recovered ? "," : "")
        }
        if reason == .recovered || reason == .left { summary += " after \(moment.elapsed(since: began))" }
        for other in [Incident.EndReason.left, .forgotten, .merged] where other != reason {
            if let count = losses[other] { summary += "; \(counted(count, others)) \(other.predicate(of: count))" }
        }
        return Finding.End(
            reason: objection ?? reason, summary: summary, at: outage.lastReturn, wasRepaired: outage.wasRepaired)
    }
}
