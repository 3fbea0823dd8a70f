/// Decides how long a loop leaves its heartbeat sockets alone after it emptied them.
///
/// A wake-up costs many times as much as a heartbeat, so a loop that takes several heartbeats together needs far less processor time.
/// It pays with later timestamps. A rest is therefore short against the intervals of the nodes, and there is none while heartbeats
/// are so rare that it would end without one.
package struct RestRule: Sendable {
    /// With what a sleep may overrun, two milliseconds. Longer rests save hardly any more processor time.
    package static let longestOfDetector: Duration = .microseconds(1950)
    /// A node's interval and timeout are at least so many times as long as a rest.
    private static let restsPerInterval: Int64 = 100
    /// A sleep would overrun a shorter one by as much again.
    private static let shortest: Int64 = 50_000  // ns
    /// How long a node's interval counts after it was heard: up to twice as long. Nodes that are heard less often shorten no rest.
    private static let memory: Duration = .seconds(1)
    /// The mean gap is that of about so many turns.
    private static let turnsOfMean: Int64 = 8

    private let longest: Int64  // ns
    private var lastHeard: Instant
    /// Between heartbeats.
    private var meanGap: Int64  // ns
    /// The shortest intervals, in the period since an instant and in the one before.
    private var intervals: (since: Instant, present: Int64, earlier: Int64)  // ns

    package init(longest: Duration, at now: Instant) {
        self.longest = longest.nanoseconds
        (lastHeard, meanGap, intervals) = (now, 2 * self.longest, (now, .max, .max))
    }

    /// A turn received heartbeats.
    ///
    /// - Parameters:
    ///   - shortestInterval: The shortest interval or timeout of their nodes, in nanoseconds.
    ///   - awake: When the turn began.
    /// - Returns: Until when to rest; nil for no rest. The time of the turn counts, so a busy loop does not rest.
    package mutating func rest(after heartbeats: Int, shortestInterval: Int64 = .max, since awake: Instant) -> Instant?
    {
        guard heartbeats > 0 else { return nil }
        // A long silence says no more about the next burst than a short one.
        let gap = min((awake - lastHeard).nanoseconds / Int64(heartbeats), 4 * longest)
        meanGap += (gap - meanGap) / Self.turnsOfMean
        lastHeard = awake
        if awake - intervals.since >= Self.memory { intervals = (awake, .max, intervals.present) }
        intervals.present = min(intervals.present, shortestInterval)
        let length = min(longest, min(intervals.present, intervals.earlier) / Self.restsPerInterval)
        return length >= max(meanGap, Self.shortest) ? awake + .nanoseconds(length) : nil
    }
}
