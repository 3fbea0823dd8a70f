import PhiAccrual
import PhiEvents

// What a detector tells its cluster of its jobs.

extension WatchedFleet {
    /// Nil if the node is no job.
    func record(ofJob node: NodeIdentity) -> SharedRecord? {
        guard let job = detector.inspector.sharedJob(of: NodeKey(of: node)),
            let announcement = try? NodeAnnouncement(identity: node, labels: labels[node])
        else { return nil }
        return .job(announcement, job)
    }

    /// The end of a pause may excuse a run. A job that is forgotten, or now sends heartbeats, must not come back with a new detector.
    mutating func noteChangedJobs(in events: [Event]) {
        guard sharing?.isCaughtUp == true else { return }
        for event in events {
            switch event {
            case .notice(let notice) where notice.code == .resumed:
                if let node = notice.node, record(ofJob: node) != nil {
                    sharing?.report(.jobChanged(node, isGone: false))
                }
            case .transition(let change) where change.to == .forgotten || change.from == .left && change.run == nil:
                if watches(NodeKey(of: change.node)) { sharing?.report(.jobChanged(change.node, isGone: true)) }
            default: break
            }
        }
    }
}
