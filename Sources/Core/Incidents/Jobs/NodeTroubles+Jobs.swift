import PhiAccrual

// When the trouble of a job begins and ends.

extension NodeVerdict {
    /// Whether the first level decides about the node, whichever level `incidents.level` names.
    var countsAtFirstLevel: Bool { isJob }

    /// The reason with which deferred trust ends a trouble. Trust in a job has waited for a run. Trust in another node has waited
    /// for a new level.
    var deferredEndReason: Incident.EndReason { isJob ? .recovered : .reconfigured }
}

extension Fleet.Node {
    /// A new job is another program, and no successor of one that has failed.
    var canReplaceOrBeReplaced: Bool { !isJob }
}

extension NodeTroubles {
    /// No time ends the trouble of a job.
    static let afterNextSuccess = Instant(nanoseconds: .max)

    /// When trust in a suspected job ends its trouble; nil if it does so at once.
    func endOfTrouble(
        ofJob slot: Slot, after failed: FailedRun, trust: NodeVerdict, run: TransitionMessage.Run, at now: Instant
    ) -> Instant? {
        // A detector that was restored from a backup trusts a job without knowing of its failure.
        guard failed.isEnded(by: run) else { return Self.afterNextSuccess }
        let suspectedAt = fleet.flapping[slot]?.lastChange ?? now
        let end: Instant? =
            switch fleet[slot].cause {
            case .runTimeout where run.followsUnfinished: endOfHungRun(of: slot, suspectedAt: suspectedAt, at: now)
            case .timeout: endOfMissedRun(of: slot, trust: trust, suspectedAt: suspectedAt, at: now)
            default: nil
            }
        return end.flatMap { $0 > now ? $0 : nil }
    }

    /// A suspicion that has come to light late lasts as long as it did, or until people are told of it.
    func timeToKeep(pastSuspicionOf node: NodeIdentity, lasting length: Duration) -> Duration {
        min(length, settings.after(for: node) + IncidentTiming.grace)
    }

    /// A hung run often reaches its limit seconds before the next run succeeds. Its alert must still go out.
    private func endOfHungRun(of slot: Slot, suspectedAt: Instant, at now: Instant) -> Instant? {
        let hasOwnAlert = outages.table.causes[slot] == .node(fleet[slot].identity)
        guard !hasOwnAlert, !fleet.isWaiting(slot, at: now) else { return nil }
        return suspectedAt + settings.after + IncidentTiming.grace + IncidentTiming.changeDelay
    }

    /// A cluster finds a missed run late if etcd was away. One that lasted long enough for an alert must still get it.
    private func endOfMissedRun(of slot: Slot, trust: NodeVerdict, suspectedAt: Instant, at now: Instant) -> Instant? {
        guard !outages.contains(slot), let silenceAtSuspicion = fleet.onsets[slot]?.reportedSilence else { return nil }
        let length = trust.silence - silenceAtSuspicion
        let lateness = length - (now - suspectedAt)
        guard lateness > .seconds(1), length > settings.after(for: trust.node) else { return nil }
        return suspectedAt + timeToKeep(pastSuspicionOf: trust.node, lasting: length)
    }
}
