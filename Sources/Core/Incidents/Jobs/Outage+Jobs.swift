import PhiAccrual

// How jobs differ from other nodes in an outage. A job shows its health only when it runs, and each job is another program.

extension Fleet.Node {
    /// A new job is another program, and no successor of one that has failed.
    var canReplaceOrBeReplaced: Bool { !isJob }
}

extension NodeVerdict {
    /// Whether the first level decides about the node, whichever level `incidents.level` names.
    var countsAtFirstLevel: Bool { isJob }

    /// Whether a suspicion rests on a silence that can be compared with those of other nodes. A job must run often for that.
    var isSilence: Bool {
        let cause = cause.flatMap(Evidence.Cause.init)
        return isJob ? cause == .timeout && timeout <= IncidentTiming.nextRun : cause != .failureReported
    }
}

extension Fleet {
    /// The jobs of a group are different programs. One that hangs has nothing in common with one that reports an error.
    func withoutLoneJobs(_ nodes: [Slot]) -> [Slot] {
        let alike = Dictionary(grouping: nodes.filter { self[$0].isJob }) { self[$0].cause }
        return nodes.filter { !self[$0].isJob || alike[self[$0].cause]?.count ?? 0 >= DomainSearch.minNodes }
    }

    /// The wait counts from the bad run, also if that comes to light late. The time of a pause does not count.
    func startOfTrouble(ofJob slot: Slot, _ verdict: NodeVerdict, suspectedAt: Instant) -> Instant {
        guard !self[slot].isAbsent else { return suspectedAt }
        return min(suspectedAt, max(suspectedAt - verdict.lateness, resumptions[slot] ?? .earliest))
    }

    /// A frequent job that has failed only during a pause gets its next run first. Nil for any other suspicion.
    func timeForNextRun(of slot: Slot, _ verdict: NodeVerdict, at now: Instant) -> Duration? {
        guard let resumed = resumptions[slot], self[slot].isAbsent || now - resumed < IncidentTiming.grace,
            let failed = verdict.run?.failed, failed < verdict.since.earlier(by: .milliseconds(250)),
            let next = verdict.run?.nextDeadline
        else { return nil }
        let time = Duration.nanoseconds(next.unixNanoseconds.subtractingSaturated(verdict.since.unixNanoseconds))
        return time <= IncidentTiming.runAfterPause ? time : nil
    }
}

extension Outage {
    func hasOnlyJobs(thatFailedUnlike slot: Fleet.Slot, in fleet: Fleet) -> Bool {
        members.allSatisfy { fleet[$0].isJob && fleet[$0].cause != fleet[slot].cause }
    }

    /// A dead machine explains a run that is missed much later. The failures of other jobs do not.
    func hasOnlyJobs(thatFailedLongBefore slot: Fleet.Slot, in fleet: Fleet) -> Bool {
        let isLate = fleet.lastFailure(of: slot).earlier(by: IncidentTiming.spreading) > onset
        return isLate && members.allSatisfy { fleet[$0].isJob }
    }

    /// A job notices a cause only when it runs.
    func isFirstRunWithSameError(_ slot: Fleet.Slot, in fleet: Fleet) -> Bool {
        guard let run = fleet.failedRuns[slot], run.lastSuccess ?? .distantPast < onset,
            run.time.earlier(by: IncidentTiming.nextRun) <= onset
        else { return false }
        return members.contains { fleet.failedRuns[$0]?.reason == run.reason }
    }

    mutating func noteRecovery(of member: Fleet.Node) {
        if !member.isJob { hasRecoveredServer = true }
    }

    /// Whether the outage waits for the member's timeout after a repair. A job must not keep the alert of repaired machines open,
    /// unless it has only missed a run, and the next one is near.
    func awaitsReturn(of member: Fleet.Node) -> Bool {
        guard member.isJob, hasRecoveredServer else { return true }
        return member.cause == .timeout && .nanoseconds(member.timeout) <= IncidentTiming.nextRun
    }
}
