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
/// The machines compare no clocks, and write nothing to etcd.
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
        case start(Leader, until: Instant)
        case extend(until: Instant)
        case stop
    }
    /// The time in which etcd gave the same answer without a gap.
    private struct Term {
        let leader: Leader?
        let isRefused: Bool
        let began: Instant
        var lastAsked: Instant
        var hasStartedJob = false

        var end: Instant { lastAsked + Leadership.validity }
    }
    private enum Job { case none, running, stopping }

    /// Long enough to turn from a member of etcd that hangs to the next one, and for etcd's own election.
    package static let validity = Duration.seconds(5)
    /// From SIGTERM to SIGKILL.
    package static let stopTimeout = Duration.seconds(2)
    /// With a second to spare for a busy machine.
    package static let safeStartDelay = validity + stopTimeout + .seconds(1)

    private let hasJob: Bool
    private let node: String?
    private let startDelay: Duration
    private var term: Term?
    /// The leader with the highest token so far.
    private var highest: Leader?
    private var job = Job.none

    /// - Parameter node: The node whose job this is. Nil: a job runs for each leader, and does not wait.
    package init(hasJob: Bool, node: String?, startDelay: Duration = safeStartDelay) {
        (self.hasJob, self.node, self.startDelay) = (hasJob, node, node == nil ? .zero : startDelay)
    }

    /// - Parameter asked: When the request was sent. The answer was true at some instant since then.
    package mutating func receive(_ leader: Leader?, asked: Instant, at now: Instant) -> [Action] {
        var actions = expire(at: now)
        guard now < asked + Self.validity else { return actions }
        if let term, term.leader == leader {
            self.term?.lastAsked = asked
            if job == .running { actions.append(.extend(until: asked + Self.validity)) }
        } else {
            actions += stopJob() + beginTerm(of: leader, asked: asked, at: now)
        }
        return actions + advance(to: now)
    }

    /// Call it several times a second.
    package mutating func advance(to now: Instant) -> [Action] {
        let actions = expire(at: now)
        guard job == .none, let term, let leader = term.leader, !term.isRefused, !term.hasStartedJob,
            runsJob(of: leader),
            now - term.began >= startDelay,
            // A restore of etcd may have returned the lead to the former leader before its answer expired.
            startDelay == .zero || term.lastAsked >= term.began + min(startDelay, Self.validity)
        else { return actions }
        job = .running
        self.term?.hasStartedJob = true
        return actions + [.start(leader, until: term.end)]
    }

    /// Call it when all processes of the job are gone.
    /// - Parameter wasStopped: Also if its deadline had passed before an extension arrived. It then starts again.
    /// - Returns: Whether it has ended by itself while it should run. It then does not start again in this term.
    package mutating func noteEndOfJob(wasStopped: Bool) -> Bool {
        defer { job = .none }
        if job == .running, wasStopped { term?.hasStartedJob = false }
        return job == .running && !wasStopped
    }

    private func runsJob(of leader: Leader) -> Bool {
        hasJob && node.map { $0.utf8.elementsEqual(leader.node.utf8) } ?? true
    }

    private mutating func beginTerm(of leader: Leader?, asked: Instant, at now: Instant) -> [Action] {
        if let leader, let highest, leader != highest, leader.token <= highest.token {
            term = Term(leader: leader, isRefused: true, began: now, lastAsked: asked)
            return [.refuse(leader, highest: highest.token)]
        }
        term = Term(leader: leader, isRefused: false, began: now, lastAsked: asked)
        highest = leader ?? highest
        guard let leader, runsJob(of: leader), startDelay > .zero else { return [.announce(leader)] }
        return [.announce(leader), .wait(startDelay)]
    }

    private mutating func expire(at now: Instant) -> [Action] {
        guard let end = term?.end, now >= end else { return [] }
        term = nil
        return stopJob() + [.announceUnknown]
    }

    private mutating func stopJob() -> [Action] {
        guard job == .running else { return [] }
        job = .stopping
        return [.stop]
    }
}
