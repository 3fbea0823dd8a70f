import PhiAccrual
import PhiCMath

/// How messages travel between simulated agents.
package struct GossipNetwork: Hashable, Sendable {
    /// Time that each message takes at least, and the mean of what chance adds. In nanoseconds.
    package var delay: Int64 = 500_000
    package var jitter: Int64 = 1_000_000
    /// Share of messages that are lost, from 0 to 1.
    package var loss = 0.0
    /// By how much the clock of an agent is wrong at most, in nanoseconds.
    package var clockError: Int64 = 10_000_000

    package init() {}

    /// The time that a message takes; nil if it is lost.
    func travelTime(using random: inout SplitMix64) -> Int64? {
        if loss > 0, Double.random(in: 0..<1, using: &random) < loss { return nil }
        return delay + Int64(-Double(jitter) * log(1 - Double.random(in: 0..<1, using: &random)))
    }
}
