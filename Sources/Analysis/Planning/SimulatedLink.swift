import PhiAccrual

/// A simulated network by which the timeouts of policies are shown. A node sends one heartbeat per second.
package enum SimulatedLink: String, CaseIterable, Sendable {
    /// Heartbeats are up to 4 ms late: 1 s ± 2 ms.
    case quiet
    /// 5 % of the heartbeats are lost, mostly several in a row. Delays have a median of 20 ms and a heavy tail, and no
    /// heartbeat overtakes another.
    case mobile

    package func arrivals(_ count: Int, seed: UInt64) -> [Arrival] {
        var random = SplitMix64(seed: seed)
        var arrivals: [Arrival] = []
        var (sent, last, step) = (0.0, 0.0, Int64(0))  // times in seconds
        var isLosing = false
        while arrivals.count < count {
            (sent, step) = (sent + 1, step + 1)
            let delay: Double
            switch self {
            case .quiet: delay = Double.random(in: 0..<0.004, using: &random)
            case .mobile:
                isLosing = Double.random(in: 0..<1, using: &random) < (isLosing ? 0.6 : 0.021)
                if isLosing { continue }
                // Pareto's distribution with exponent 2.
                delay = 0.05 * (1 / (1 - Double.random(in: 0..<1, using: &random)).squareRoot() - 1)
            }
            let now = max(last, sent + delay)
            arrivals.append(Arrival(gap: Int64((now - last) * 1e9), step: step))
            (last, step) = (now, 0)
        }
        return arrivals
    }
}
