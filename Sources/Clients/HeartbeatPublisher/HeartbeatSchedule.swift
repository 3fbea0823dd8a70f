import PhiBasics

/// When a node's heartbeats are due, and which numbers they have.
///
/// The time since the start is divided into slots of one interval. Sequence numbers count these slots, not the heartbeats sent.
/// After a freeze of the process, the numbers show how many heartbeats were never sent, and the schedule continues unchanged.
struct HeartbeatSchedule {
    let start: Instant
    private let interval: Int64  // ns
    private var nextSlot: Int64 = 0

    init(start: Instant, interval: Duration) {
        self.start = start
        self.interval = interval.nanoseconds
    }

    var nextSlotStart: Instant {
        let (offset, overflow) = nextSlot.multipliedReportingOverflow(by: interval)
        return Instant(nanoseconds: overflow ? .max : start.nanoseconds.addingSaturated(offset))
    }

    /// Returns the sequence number of the present slot; nil if an earlier call has returned it.
    ///
    /// Slots that are over get no heartbeat. Such a heartbeat would arrive together with that of the present slot, and make
    /// a freeze look like a batch from a gateway.
    mutating func takeDueSequence(at now: Instant) -> UInt32? {
        guard now >= nextSlotStart else { return nil }
        let slot = (now - start).nanoseconds / interval
        nextSlot = slot + 1
        return UInt32(truncatingIfNeeded: slot)
    }
}
