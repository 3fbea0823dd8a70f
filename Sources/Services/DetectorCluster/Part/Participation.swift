import PhiAccrual
import PhiDetectorService
import PhiRequests

/// Whether a detector takes part in its cluster, and what it tells people about that. Pure.
struct Participation: Sendable {
    var status: ClusterStatus
    var standing: ClusterStanding
    let started: Instant
    /// What etcd has granted.
    var leaseTime = Duration.seconds(5)

    private var reported = ReportedProblems()
    private var hasEverJoined = false
    private var obstructedSince: Instant?
    /// When a warning was last logged; nil while there is none.
    private var warned: Instant?

    init(_ status: ClusterStatus, at now: Instant) {
        self.status = status
        standing = ClusterStanding(at: now)
        started = now
    }

    var takesPart: Bool { status.scope == .cluster }

    /// Longer than the lease of an earlier run can last, with a change of etcd's leader.
    private var obstacleTimeout: Duration { leaseTime * 2 + .seconds(2) }

    mutating func noteSuccess(into effects: inout ClusterEffects) {
        standing.problem = nil
        guard !takesPart else { return }
        status.scope = .cluster
        status.problem = nil
        hasEverJoined = true
        reported = ReportedProblems()
        effects.log.append(
            .init(
                level: .info, text: "joined the cluster",
                metadata: ["cluster": "\(status.name)", "name": "\(status.detector)"]))
        effects.notices.append(.clusterJoined(status.name))
    }

    mutating func goOnAlone(because reason: String, into effects: inout ClusterEffects) {
        status.scope = .local
        status.problem = reason
        standing.problem = reason
        if reported.isEmpty { effects.notices.append(.clusterLost(reason)) }
        if reported.note(reason) {
            effects.log.append(.init(text: "verdicts are local until the cluster can be used: \(reason)"))
        }
    }

    /// The program ends only at its start. Later, subscribers may rely on its own feed.
    mutating func note(_ refusal: ClusterRefusal, at now: Instant, into effects: inout ClusterEffects) {
        guard hasEverJoined || now - started >= obstacleTimeout + .seconds(18) else { return effects.refusal = refusal }
        goOnAlone(because: "\(refusal)", into: &effects)
    }

    /// - Parameter obstacle: Why the detector may not register at present. It is refused if that outlasts the lease of a dead detector.
    mutating func note(obstacle: String?, at now: Instant, into effects: inout ClusterEffects) {
        obstructedSince = obstacle == nil ? nil : obstructedSince ?? now
        guard let obstacle, let since = obstructedSince, now - since > obstacleTimeout else { return }
        note(ClusterRefusal(cluster: status.name, reason: obstacle), at: now, into: &effects)
    }

    /// The log gets each problem when it begins, and the warnings every ten minutes.
    mutating func note(problems: [String], warnings: [String], at now: Instant, into effects: inout ClusterEffects) {
        let problems = Set(problems.map(\.escapingControls)).sorted()
        for text in problems where status.problems?.contains(text) != true { effects.log.append(.init(text: text)) }
        status.problems = problems
        status.warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ").escapingControls
        guard let warning = status.warning else { return warned = nil }
        guard warned.map({ now - $0 >= .seconds(600) }) ?? true else { return }
        warned = now
        effects.log.append(.init(text: warning))
    }
}
