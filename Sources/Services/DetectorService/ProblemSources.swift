import PhiAccrual
import PhiRequests

/// Asks the parts of a service what is wrong at present. It waits for no thread, so it works while the detector loop is stuck.
struct ProblemSources: Sendable {
    let links: ServiceLinks
    let store: StoreWriter?
    let incidents: IncidentLink
    let cluster: ClusterLink?

    var problems: [Problem] {
        let now = links.now
        let turn = links.report.turn(at: now)
        var facts = ProblemFacts()
        facts.listening = turn.listening
        facts.holds = turn.heldGroups.map { $0 ?? "all" }
        facts.heldCarriers = turn.heldCarriers
        facts.storeLoss = store?.loss.map { "\($0)" }
        facts.limits = links.limits.status(at: now)
        facts.cluster = cluster?.status
        facts.invalidRoles = links.access.status.problems
        facts.receivers = incidents.notifier.receivers
        facts.incidents = incidents.report.worst.worst
        facts.others = links.access.presentProblems
        if let loss = links.losses.problem { facts.others.append(Problem(.store, loss)) }
        facts.others += turn.sharedNames.names(at: now).map {
            Problem(
                .sharedName,
                "several senders use the name \($0): one of them could die unnoticed, so give each its own", about: $0)
        }
        return facts.problems
    }

    /// Sentences about nodes whose death could go unnoticed, such as those that have said goodbye and may need watching all the same.
    /// They are no problems, because that may be intended.
    var warningsOfUnwatchedNodes: [String] {
        var warnings = [links.downNodes.goneReceivers.withLock { $0 }, links.downNodes.unprobed.withLock { $0 }]
            .compactMap(\.self)
        warnings += links.access.warningsOfRefusedSuccessors
        warnings += links.downNodes.probeWarnings.withLock { $0.doubts }
        return warnings
    }

    /// The sentences above a view of the fleet.
    func warnings(about problems: [Problem]) -> [String] {
        problems.warnings(while: links.report.turn(at: links.now).listening)
            + warningsOfUnwatchedNodes.map { $0.prefix(1).uppercased() + $0.dropFirst() + "." }
    }
}

extension [Problem] {
    /// The sentences above a view of the fleet.
    func warnings(while listening: Listening) -> [String] {
        let recovery = "The detector was paused or has just started. Timeouts are extended while nodes connect."
        let shown = filter { !$0.hasOwnView }.map(\.sentence)
        let limit = 5
        let rest = shown.count > limit ? ["'phi status' lists \(counted(shown.count - limit, "further problem"))."] : []
        return (listening == .recovering ? [recovery] : []) + shown.prefix(limit) + rest
    }
}
