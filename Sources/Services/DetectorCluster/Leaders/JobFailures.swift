import PhiAccrual

/// On which nodes the jobs of leaders have failed lately.
///
/// To move the lead stops the leader's healthy jobs. That is worth it once for each node, since a job may fail because of its machine.
/// Each detector notes the failures that it sees, so one that has just started may try each node once more.
struct JobFailures: Sendable {
    /// The failures of one job, of which none came after a calm time.
    struct Series: Sendable {
        var nodes: Set<String> = []
        var count = 0
        var last: Instant

        /// A single failure is no pattern, and neither is one repetition on the same node.
        var isLasting: Bool { nodes.count > 1 || count > 2 }
    }
    private(set) var series: [GroupName: [JobName: Series]] = [:]

    /// Longer than the back-off of Kubernetes, which restarts a container after at most five minutes.
    static let calmTime = Duration.seconds(360)

    /// Call it before the view applies the change. A job has failed if its process goes, and has not marked its claim as stopped.
    mutating func note(_ change: KeyVersion, in view: ClusterView, at now: Instant) {
        guard change.value == nil, case .candidate(let id, let name) = view.keys.meaning(of: change.key),
            let job = view.candidates[name]?[id]?.jobName, let group = view.groups[name], let claim = group.claims[job],
            let holder = claim.value, holder.id == id, holder.stopped != true, group.leader.isClaimed(by: claim)
        else { return }
        var failures = series[name]?[job] ?? Series(last: now)
        failures.nodes.insert(holder.node)
        failures.count += 1
        failures.last = now
        series[name, default: [:]][job] = failures
    }

    /// - Returns: The groups in which a series has ended.
    mutating func advance(to now: Instant) -> [GroupName] {
        var changed: [GroupName] = []
        for (name, jobs) in series {
            let going = jobs.filter { now - $0.value.last < Self.calmTime }
            if going.count < jobs.count { changed.append(name) }
            series[name] = going.isEmpty ? nil : going
        }
        return changed
    }

    /// Whether the candidate's job has failed on its node.
    func includes(_ candidate: Candidate, in name: GroupName) -> Bool {
        series[name]?[candidate.jobName]?.nodes.contains(candidate.node) == true
    }
}
