import PhiAccrual

// What the results of probes mean for incidents.

extension NodeTroubles {
    /// A probe of a suspected node has failed. An open alert keeps its words.
    mutating func noteFailedProbe(_ reason: String?, of identity: NodeIdentity, at now: Instant) {
        guard let slot = fleet.slots[identity], fleet[slot].isSuspected else { return }
        fleet[clock: slot]?.noteFailedProbe(at: now)
        shortages.noteChange(in: identity.group, of: fleet)
        guard !outages.contains(slot) || fleet[slot].failure == nil else { return }
        fleet.change(slot, at: now) { $0.failure = reason }
        noteChange(of: slot, at: now)
    }

    /// Most of a node's probes fail. The detector repeats that, so a node that is down or paused at present is not forgotten.
    mutating func noteUnstableProbes(_ reason: String?, of identity: NodeIdentity, for time: Duration, at now: Instant)
    {
        guard let slot = fleet.slots[identity], !outages.contains(slot) else { return }
        guard unstable.contains(slot) || !fleet[slot].isPaused else { return }
        if !fleet[slot].isSuspected { fleet.change(slot, at: now) { $0.failure = reason } }
        unstable.insert(slot, under: settings, in: fleet, at: now)
        unstable.noteFailingProbes(of: slot, until: now + time)
    }

    /// A member of a restored incident that does not flap is in it for its probes.
    mutating func restoreUnstableProbes(among members: [Fleet.Slot], at now: Instant) {
        for slot in members where fleet.flapping[slot]?.steadyAt == nil {
            unstable.noteFailingProbes(of: slot, until: now + IncidentTiming.unstableProbes)
            fleet.alerts.awaitedProbes.ofUnstable.append(fleet[slot].identity)
        }
    }

    mutating func noteSteadyProbes(of identity: NodeIdentity, at now: Instant) {
        if let slot = fleet.slots[identity] { unstable.noteSteadyProbes(of: slot, at: now) }
    }
}

extension TransitionMessage {
    /// What the alert of a probed node says while no probe has failed. Its probes may still be waiting, or its prober may be gone.
    var failureWithoutResult: String? {
        let hasLostProber = cause == Evidence.Cause.connectionClosed.rawValue
        let error = hasLostProber ? "the connection of its prober closed" : "no answer has arrived"
        return target.map { FailureReason.text(of: error, probing: $0) }
    }
}
