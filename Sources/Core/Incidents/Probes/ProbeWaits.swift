import PhiAccrual

/// Makes an alert about a probed node wait for the result of a probe.
///
/// The last result may be a whole period old when an alert falls due, and the next one may be on its way. With the default period
/// and the default wait, it always is. If that result is a success, the alert would end a moment after it has paged someone.
///
/// A success ends the suspicion. For a failure, the detector publishes a notice, but only if it is asked for one.
struct ProbeWaits: Sendable {
    typealias Slot = Fleet.Slot

    private struct Entry {
        var lastFailure = Instant(nanoseconds: .min)
        var isAwaited = false
    }

    /// Only suspected nodes that are probed have an entry.
    private var entries: [Slot: Entry] = [:]
    /// The nodes whose next failed probe the detector has not been asked for yet.
    var requests: [Slot] = []
    /// The restored unstable nodes of which the detector has not been told yet.
    var unstableRequests: [NodeIdentity] = []

    mutating func noteSuspicion(of slot: Slot) { entries[slot] = entries[slot] ?? Entry() }
    mutating func noteFailure(of slot: Slot, at now: Instant) { entries[slot] = Entry(lastFailure: now) }
    mutating func remove(_ slot: Slot) { entries[slot] = nil }

    /// Until when an alert that has fallen due waits for a result of this node; nil if it does not wait.
    mutating func wait(for slot: Slot, dueAt due: Instant, at now: Instant) -> Instant? {
        let end = due + IncidentTiming.nextProbe
        guard let entry = entries[slot], entry.lastFailure <= due, now < end else { return nil }
        if !entry.isAwaited { requests.append(slot) }
        entries[slot]?.isAwaited = true
        return end
    }
}
