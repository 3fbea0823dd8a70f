import PhiAccrual

/// The leader of a group.
package struct Leader: Hashable, Sendable {
    package var node: String
    /// A later leader has a higher one.
    package var token: Int64
    package var labels: [String: String]
}

/// Decides when the job of `phi lead` starts and stops. Pure: it is given etcd's answers, the end of the job, and the time.
///
/// An answer is valid for `validity` from when it was requested, and a job runs only on a valid answer. So the job of a former leader
/// is gone `validity + stopTimeout` after the next election, even if it cannot learn of that. The next job waits longer than this.
/// The machines compare no clocks. With the claims of a `Candidacy`, each token is used for only one job.
///
/// At a planned stop, the job gets SIGTERM, but its deadline is still extended. So it has longer to finish, and the same bound holds.
/// Its claim then says that it has ended, and the next job need not wait.
package struct Leadership: Sendable {
    package enum Action: Hashable, Sendable {
        /// Nil if no node of the group is present.
        case announce(Leader?)
        /// No answer is valid any more.
        case announceUnknown
        /// etcd has gone back to a token that must not be used.
        case refuse(Leader, highest: Int64)
        /// This node leads, and its job starts after this time.
        case wait(Duration)
        /// This node leads, but another process under its name has claimed the job.
        case giveWay(to: Candidate)
        /// The leader has the token of the job.
        case start(Leader, until: Instant)
        case extend(until: Instant)
        /// The job gets SIGTERM, and keeps its deadline.
        case askToFinish
        case stop
    }
    /// The time in which etcd gave the same answer without a gap.
    private struct Span {
        var leader: Leader?
        let claim: Claim
        let isRefused: Bool
        let began: Instant
        var lastAsked: Instant
        var hasStartedJob = false

        var end: Instant { lastAsked + Leadership.validity }
        /// Nil without a leader.
        var tokenOfJob: Int64? { claim.ownToken ?? leader?.token }

        /// The leader's token rises when its job without a name starts again. That does not end the claim of a named job.
        func isContinued(by next: Leader?, claim nextClaim: Claim) -> Bool {
            guard claim == nextClaim else { return false }
            guard claim.ownToken != nil, !isRefused, let leader, let next else { return leader == next }
            return next.token >= leader.token
        }
    }
    private enum Job { case none, running, stopping }

    /// Long enough to turn from a member of etcd that hangs to the next one, and for etcd's own election.
    package static let validity = Duration.seconds(5)
    /// From the job's deadline to SIGKILL.
    package static let stopTimeout = Duration.seconds(2)
    /// From SIGTERM to SIGKILL at a planned stop. Kubernetes waits as long for a pod.
    package static let timeToFinish = Duration.seconds(30)
    /// With a second to spare for a busy machine.
    package static let safeStartDelay = validity + stopTimeout + .seconds(1)

    private let hasJob: Bool
    private let node: String?
    private let startDelay: Duration
    private var span: Span?
    /// The leader with the highest token so far.
    private var highest: Leader?
    private var job = Job.none
    /// The token of the last job.
    private var usedToken: Int64?
    /// The token of the last job that had to stop. A write of that job may still be under way, so the next job needs a higher one.
    package private(set) var spentToken: Int64?
    /// The latest deadline of the job; nil unless a planned stop has begun.
    private var lastDeadline: Instant?

    /// The token of the last job, once all its processes are gone.
    package var endedToken: Int64? { job == .none ? usedToken : nil }

    /// - Parameter node: The node whose job this is. Nil: a job runs for each leader, and does not wait.
    package init(hasJob: Bool, node: String?, startDelay: Duration = safeStartDelay) {
        (self.hasJob, self.node, self.startDelay) = (hasJob, node, node == nil ? .zero : startDelay)
    }

    /// - Parameter asked: When the request was sent. The answer was true at some instant since then.
    package mutating func receive(_ leader: Leader?, claim: Claim = .none, asked: Instant, at now: Instant) -> [Action]
    {
        var actions = expire(at: now)
        guard now < asked + Self.validity else { return actions }
        if let span, span.isContinued(by: leader, claim: claim) {
            if leader != span.leader {
                actions.append(.announce(leader))
                highest = leader
            }
            self.span?.leader = leader
            self.span?.lastAsked = asked
            if job == .running { actions.append(.extend(until: min(asked + Self.validity, lastDeadline ?? .never))) }
        } else {
            actions += stopJob() + beginSpan(of: leader, claim: claim, asked: asked, at: now)
        }
        return actions + advance(to: now)
    }

    /// The program is about to end, so no job starts any more. A job that holds its claim has this time from SIGTERM to SIGKILL.
    package mutating func beginPlannedStop(within time: Duration, at now: Instant) -> [Action] {
        guard lastDeadline == nil else { return [] }
        let deadline = now + time - Self.stopTimeout
        lastDeadline = deadline
        let actions = expire(at: now)
        guard job == .running, hasClaim, let span else { return actions + stopJob() }
        return [.askToFinish, .extend(until: min(span.end, deadline))]
    }

    /// Whether this process holds the claim of its job.
    package var hasClaim: Bool { span?.claim.ownToken != nil }
    /// Nil without a leader, or without a valid answer.
    package var leader: Leader? { span?.leader }

    /// Call it several times a second.
    package mutating func advance(to now: Instant) -> [Action] {
        let actions = expire(at: now)
        guard job == .none, let span, var leader = span.leader, let token = span.tokenOfJob, isJobDue(in: span),
            hasWaited(in: span, at: now)
        else { return actions }
        job = .running
        usedToken = token
        leader.token = token
        self.span?.hasStartedJob = true
        return actions + [.start(leader, until: span.end)]
    }

    /// Call it when all processes of the job are gone.
    /// - Parameter wasStopped: Also if its deadline had passed before an extension arrived. It then starts again.
    /// - Returns: Whether it has ended by itself while it should run. It then does not start again in this term.
    package mutating func noteEndOfJob(wasStopped: Bool) -> Bool {
        defer { job = .none }
        // After a planned stop, the claim must keep its token, so that it can say that the job has ended.
        if job == .running, wasStopped, lastDeadline == nil {
            span?.hasStartedJob = false
            spentToken = usedToken
        }
        return job == .running && !wasStopped
    }

    private func delay(in span: Span) -> Duration { span.claim.followsEndedJob ? .zero : startDelay }

    private func hasWaited(in span: Span, at now: Instant) -> Bool {
        let delay = delay(in: span)
        // A restore of etcd may have returned the lead to the former leader before its answer expired.
        return delay == .zero || now - span.began >= delay && span.lastAsked >= span.began + min(delay, Self.validity)
    }

    private func isJobDue(in span: Span) -> Bool {
        guard hasJob, lastDeadline == nil, let leader = span.leader,
            node.map({ $0.utf8.elementsEqual(leader.node.utf8) }) ?? true,
            !span.isRefused, !span.hasStartedJob
        else { return false }
        return span.claim == .none || span.claim.ownToken.map { $0 > usedToken ?? .min } == true
    }

    private mutating func beginSpan(of leader: Leader?, claim: Claim, asked: Instant, at now: Instant) -> [Action] {
        let isNews = span.map { $0.leader != leader } ?? true
        if let leader, let highest, leader != highest, leader.token <= highest.token {
            span = Span(leader: leader, claim: claim, isRefused: true, began: now, lastAsked: asked)
            return isNews ? [.refuse(leader, highest: highest.token)] : []
        }
        let new = Span(leader: leader, claim: claim, isRefused: false, began: now, lastAsked: asked)
        span = new
        highest = leader ?? highest
        var actions: [Action] = isNews ? [.announce(leader)] : []
        if case .taken(let holder) = claim { actions.append(.giveWay(to: holder)) }
        if isJobDue(in: new), delay(in: new) > .zero { actions.append(.wait(startDelay)) }
        return actions
    }

    private mutating func expire(at now: Instant) -> [Action] {
        guard let end = span?.end, now >= end else { return [] }
        span = nil
        return stopJob() + [.announceUnknown]
    }

    private mutating func stopJob() -> [Action] {
        guard job == .running else { return [] }
        job = .stopping
        spentToken = usedToken
        return [.stop]
    }
}

extension Claim {
    fileprivate var ownToken: Int64? { if case .own(let token, _) = self { token } else { nil } }
    fileprivate var followsEndedJob: Bool { if case .own(_, followsEndedJob: true) = self { true } else { false } }
}
