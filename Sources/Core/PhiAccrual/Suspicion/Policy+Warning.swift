// What users are told about a maximum timeout that is too short for a node's interval.

extension Policy {
    /// A timeout up to this many intervals counts as one interval, because an interval is only estimated.
    private static let oneInterval = 1.01

    /// Whether the stated maximum timeout ends before a punctual node's next heartbeat.
    /// - Parameter interval: Interval of a node, in nanoseconds. Without it, only a multiple of the interval can be judged.
    package func endsBetweenHeartbeats(interval: Int64?) -> Bool {
        maximumInIntervals(of: interval) ?? .infinity <= Self.oneInterval
    }

    /// A sentence if the stated maximum timeout is shorter than two intervals; nil if it is not, or if that is not known.
    /// - Parameter interval: Interval of a node, in nanoseconds. Without it, only a multiple of the interval can be judged.
    package func warning(level: String, interval: Int64?) -> String? {
        guard let maximum = bounds.within, let intervals = maximumInIntervals(of: interval), intervals < 2 else {
            return nil
        }
        let bound = within == nil ? description : "within=\(maximum)"
        guard endsBetweenHeartbeats(interval: interval) else {
            return "\(bound) of level \(level) is shorter than two intervals: "
                + "one lost heartbeat is enough for a suspicion, and mass silence may be recognised too late"
        }
        return "\(bound) of level \(level) cannot work, because it is no longer than the node's interval: "
            + "a living node can be suspected in every gap, and a hang may be found later than stated. "
            + Self.remedy(for: maximum)
    }

    private func maximumInIntervals(of interval: Int64?) -> Double? {
        switch bounds.within {
        case .intervals(let intervals)?: intervals
        case .time(let time)?: interval.map { Double(time) / Double(max(1, $0)) }
        case .never?, nil: nil
        }
    }

    private static func remedy(for maximum: TimeoutBound) -> String {
        guard case .time(let time) = maximum else {
            return "State 3.2x or more. For a quicker suspicion, the node must send more often ('phi beat --every')"
        }
        let interval = TimeoutBound.time(longestInterval(forTimeout: time))
        return "The node must send more often, for example with 'phi beat --every \(interval)'"
    }

    /// The interval whose default minimum timeout fits into this timeout, rounded down to two digits. Both are in nanoseconds.
    private static func longestInterval(forTimeout timeout: Int64) -> Int64 {
        let exact = max(1, Int64(Double(timeout) / Double(TimeoutRule.minimumOfYoung)))
        var unit: Int64 = 1
        while exact / unit >= 100 { unit *= 10 }
        return exact / unit * unit
    }
}
