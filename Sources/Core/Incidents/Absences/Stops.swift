import PhiAccrual

/// The nodes that were stopped, and are not back.
///
/// Most stops are part of a deploy or a scale-down. But a stop can also be the end of a service, or of the probes of a target. So a
/// stop is *awaited* until it is clear which of these it was.
struct Stops: Sendable {
    typealias Slot = Fleet.Slot

    /// Since when each of the nodes has been away.
    private(set) var starts: [Slot: Instant] = [:]
    /// By group, the awaited stops, each with the instant by which a node should be there again.
    private(set) var awaited: [String: [Slot: Instant]] = [:]
    /// An earlier run has seen the stops before this time, and has saved those that it still awaited.
    var judgedUntil = Timestamp.distantPast

    func deadline(of slot: Slot, in group: String) -> Instant? { awaited[group]?[slot] }

    /// - Parameter deadline: Nil if the stop is not awaited.
    mutating func add(_ slot: Slot, of group: String, awaySince start: Instant, deadline: Instant?) {
        starts[slot] = start
        if let deadline { awaited[group, default: [:]][slot] = deadline }
    }

    /// The stop was a scale-down.
    mutating func excuse(_ slot: Slot, of group: String) {
        awaited[group]?[slot] = nil
        if awaited[group]?.isEmpty == true { awaited[group] = nil }
    }

    mutating func remove(_ slot: Slot, of group: String) {
        guard starts.removeValue(forKey: slot) != nil else { return }
        excuse(slot, of: group)
    }
}
