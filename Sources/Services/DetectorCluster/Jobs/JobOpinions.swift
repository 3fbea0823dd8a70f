import PhiAccrual
import PhiEvents

// What a detector's own verdict on a job means for its cluster. All detectors hear a heartbeat, but a ping goes to only one of them.

extension TransitionMessage {
    /// Whether the detector itself has heard the node. It may know a job only through etcd.
    var showsHeartbeat: Bool { [.learning, .trusted].contains(to) && !isJob }

    /// Whether a run of the job is known. A job reports its failure, or its start, only once.
    var showsRun: Bool {
        let cause = cause.flatMap(Evidence.Cause.init)
        return isJob && (cause == .failureReported || cause == .runTimeout || run?.lastSuccess != nil)
    }

    /// How long before this timeout a detector must have been in the cluster to have missed no ping: from shortly before the run
    /// was due. Nil if the node is no job.
    var timeToSeeMissedRun: Duration? {
        guard isJob else { return nil }
        let margin = max(0, silenceSeconds - (expectedSeconds ?? 0))
        return .nanoseconds(Int64(saturating: min(margin, 1e8) * 4 / 3 * 1e9))
    }
}

extension OwnTransition {
    /// Whether it suspects a job for want of a ping, which may have gone to another detector.
    var lacksPing: Bool { isJob && to == .suspected && cause != Evidence.Cause.failureReported.rawValue }
}

extension ClusterMember {
    /// Whether both this detector and etcd have the node as a job.
    func isSharedJob(_ node: NodeIdentity) -> Bool { view.hasJob(node) && isOwnJob(node) }

    /// This detector has never suspected the job whose run it has awaited. So its vote cites an old run, which would end no alert.
    func noticeOfAwaitedRun(of node: NodeIdentity) -> NodeNotice? {
        isOwnJob(node) ? NodeNotice(.runSucceeded, node) : nil
    }

    private func isOwnJob(_ node: NodeIdentity) -> Bool { table[own: node]?.transitions[0]?.isJob == true }
}
