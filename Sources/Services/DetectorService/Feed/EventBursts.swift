/// Notices the end of a burst of events, as after the start of many nodes. The memory of its queues is free then, and the
/// allocator would keep it.
struct EventBursts {
    /// Fewer events free too little memory for the pause that giving it back causes.
    private static let minEvents: UInt64 = 20_000
    /// Number of events between two checks from which on a burst lasts.
    private static let busy: UInt64 = 200

    private var lastSequence: UInt64 = 0
    /// Number of events in busy periods since the last burst ended. Those of a restored log count.
    private var events: UInt64 = 0

    /// Call it once a second.
    /// - Parameter sequence: Of the last event.
    mutating func hasEnded(at sequence: UInt64) -> Bool {
        let added = sequence - min(sequence, lastSequence)
        lastSequence = sequence
        guard added < Self.busy else {
            events += added
            return false
        }
        guard events >= Self.minEvents else { return false }
        events = 0
        return true
    }
}
