extension Inspector {
    /// Nil if the node is unknown, or no job.
    package func job(of key: NodeKey, at now: Instant) -> JobStatus? {
        nodes.slot(of: key).flatMap { jobStatus($0, at: now) }
    }

    func jobStatus(_ slot: Int, at now: Instant) -> JobStatus? {
        nodes.job(slot).map { JobStatus($0, at: nodes.wallTime(of: now)) }
    }

    /// Nil unless the node is a job that has sent a ping, and whose last ping was no goodbye.
    package func sharedJob(of key: NodeKey) -> SharedJob? {
        guard let slot = nodes.slot(of: key), let job = nodes.job(slot),
            nodes[slot].state.phase != .left || job.hasFailed
        else { return nil }
        return SharedJob(job, isSuspected: nodes[slot].state.isSuspectedAnywhere)
    }

    /// The jobs whose last run is unknown, and that no level suspects.
    package var unknownRuns: [(job: NodeIdentity, run: UnknownRun, isPaused: Bool)] {
        nodes.slots.compactMap { slot in
            guard nodes.followsJob(slot), !nodes[slot].state.isSuspectedAnywhere,
                let name = nodes.coldStates[slot].identity, let run = nodes.job(slot).flatMap(UnknownRun.init(of:))
            else { return nil }
            return (name, run, nodes[slot].isPaused)
        }
    }
}
