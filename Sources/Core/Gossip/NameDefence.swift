import PhiAccrual

/// What an agent does when it learns of a newer counter under its own name.
///
/// An earlier life of the agent leaves one, if its clock was ahead. The agent then moves above it. If a newer one appears again, another
/// agent is up under the same name. At most one move a minute keeps the two from raising their generations without end.
struct NameDefence: Sendable {
    private static let pause: Duration = .seconds(60)
    private var movedAt: Instant?
    private var reportedAt: Instant?

    /// - Returns: The generation to move to, unless it is too early, and whether to report another agent with this name.
    mutating func answer(_ other: HeartbeatCounter, at now: Instant) -> (generation: UInt32?, isDuplicate: Bool) {
        let isDuplicate = movedAt != nil && reportedAt.map { now - $0 >= Self.pause } ?? true
        if isDuplicate { reportedAt = now }
        if let movedAt, now - movedAt < Self.pause { return (nil, isDuplicate) }
        movedAt = now
        return (other.generation &+ 1, isDuplicate)
    }
}
