import PhiAccrual

/// Finds the jobs of one group that should run and may not, or that keep failing, and says why.
///
/// The leader keeps the lead meanwhile: it may run other jobs, or do its work without `phi lead`. So a person must be told.
struct IdleJobs {
    private let name: GroupName
    private let group: ClusterView.Group
    private let leader: LeaderRecord
    /// In the order of their nodes.
    private let candidates: [Candidate]
    private let keys: ClusterKeys

    /// For each group with such jobs, the sentences about them.
    static func warnings(in view: ClusterView, after failures: JobFailures) -> [GroupName: String] {
        var sentences: [GroupName: [JobName: String]] = [:]
        // If the leader has lost all its candidates, the lead is about to move on.
        for (name, group) in view.groups where !view.hasLostCandidates(leaderOf: name) {
            guard let leader = group.leader.value else { continue }
            let candidates = (view.candidates[name] ?? [:]).values.sorted { ($0.node, $0.id) < ($1.node, $1.id) }
            sentences[name] =
                IdleJobs(name: name, group: group, leader: leader, candidates: candidates, keys: view.keys).all
        }
        for (name, jobs) in failures.series {
            for (job, series) in jobs where series.isLasting {
                sentences[name, default: [:]][job] =
                    "\(subject(job)) of group \(name) keeps failing, on \(series.nodes.sorted().joined(separator: ", ")). "
                    + "See the log of \(command(job))"
            }
        }
        return sentences.filter { !$0.value.isEmpty }.mapValues { ofJobs in
            ofJobs.sorted { $0.key < $1.key }.map(\.value).joined(separator: ". ").escapingControls
        }
    }

    private static func subject(_ job: JobName) -> String { job == .unnamed ? "The job" : "The job \(job)" }
    private static func command(_ job: JobName) -> String { job == .unnamed ? "'phi lead'" : "'phi lead --job \(job)'" }

    private var all: [JobName: String] {
        let byJob = Dictionary(grouping: candidates, by: \.jobName)
        var sentences: [JobName: String] = [:]
        for job in Set(byJob.keys).union(group.claims.keys) {
            sentences[job] = sentence(about: job, processes: byJob[job] ?? [])
        }
        return sentences
    }

    private func sentence(about job: JobName, processes: [Candidate]) -> String? {
        let claim = group.claims[job] ?? Stored()
        guard group.leader.isClaimed(by: claim), let holder = processes.first(where: { $0.id == claim.value?.id })
        else { return sentence(aboutUnclaimed: job, lastClaim: claim.value, waiting: processes.first) }
        let other = processes.first { leader.isNode(of: $0) && $0.differsInCommand(from: holder) }
        return other.map { sentence(about: $0, waitingFor: holder) }
    }

    /// Nil if no process waits, and the last one has ended as it should.
    private func sentence(aboutUnclaimed job: JobName, lastClaim: Candidate?, waiting: Candidate?) -> String? {
        let subject = Self.subject(job)
        let command = Self.command(job)
        func sentence(because reason: String) -> String {
            "\(subject) of group \(name) may run nowhere: \(reason), and the leader \(leader.node) has not claimed it. "
                + "Check that \(command) runs on \(leader.node), and can write to etcd"
        }
        let failure = lastClaim.flatMap {
            $0.stopped == true ? nil : "\(command) on \($0.node) has failed or lost etcd"
        }
        if let waiting {
            let hasFailedOnLeader = lastClaim.map(leader.isNode) == true
            return sentence(because: (hasFailedOnLeader ? failure : nil) ?? "\(waiting.node) waits")
        }
        return failure.map {
            sentence(because: $0)
                + ". If the group no longer needs this job, run 'etcdctl del \(keys.claim(name, job: job))'"
        }
    }

    private func sentence(about waiting: Candidate, waitingFor holder: Candidate) -> String {
        let job = holder.job.map { " for the job \($0)" } ?? ""
        return
            "A command of group \(name) does not run: on the leader \(leader.node), 'phi lead' (process \(waiting.pid) on "
            + "\(waiting.host)) waits for process \(holder.pid) on \(holder.host), which runs another command\(job). "
            + Candidate.adviceOnOtherCommand
    }
}
