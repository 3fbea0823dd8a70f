import CMath

extension LatenessProfile {
    /// Draws delays of heartbeats whose lateness is distributed as in this profile, in intervals, in order.
    ///
    /// The profile counts lateness against the sender's schedule, separately after early, punctual, and late heartbeats. The same
    /// three states follow each other here. What a profile does not contain is assumed: early heartbeats are evenly distributed,
    /// and balance the late ones. The smallest delay is 0.
    package func delays(_ count: Int, using random: inout SplitMix64) -> [Double] {
        let tables = Family.schedule.states.map { state in
            let first = Family.schedule.firstBucket(ofState: state)
            return counts[first..<first + Family.schedule.bucketCount].map(Int.init)
        }
        let earliest = LatenessDraw.earliest(tables)
        let draws = tables.map { LatenessDraw($0, earliest: earliest) }
        let scale = max(deviation, 3e-3).squareRoot()  // in intervals, as in `AdaptiveModel`
        var delays: [Double] = []
        delays.reserveCapacity(count)
        var (last, surprise) = (0.0, scale / 10)
        for _ in 0..<count {
            // The same borders as in `AdaptiveModel.state(of:)`.
            let state = last < -surprise ? 0 : last < 1.5 * surprise ? 1 : 2
            last = draws[state].lateness(using: &random) * scale
            surprise += 0.02 * (min(abs(last), 10 * surprise) - surprise)
            delays.append(last)
        }
        let least = delays.min() ?? 0
        return delays.map { $0 - least }
    }
}

/// Draws the lateness of heartbeats in one state of the family `schedule`, in scales.
private struct LatenessDraw {
    private static let early = Family.schedule.early
    /// Number of heartbeats up to and including each bucket.
    private let sums: [Int]
    private let earliest: Double

    init(_ table: [Int], earliest: Double) {
        var sum = 0
        sums = table.map { count in
            sum += count
            return sum
        }
        self.earliest = earliest
    }

    /// The maximum earliness with which early heartbeats balance the late ones.
    static func earliest(_ tables: [[Int]]) -> Double {
        var late = 0.0
        for table in tables {
            for (bucket, count) in table.enumerated() where bucket > early {
                // An outage says nothing about the schedule.
                late += Double(count) * min(1, Double(LatenessBuckets.edge(bucket - 1, early: early)))
            }
        }
        let count = tables.reduce(0) { $0 + $1.prefix(early).reduce(0, +) }
        return 2 * late / Double(max(1, count))
    }

    func lateness(using random: inout SplitMix64) -> Double {
        guard let total = sums.last, total > 0 else { return 0 }
        let place = Int.random(in: 0..<total, using: &random)
        let (early, bucket) = (Self.early, sums.firstIndex { $0 > place } ?? Self.early)
        let share = Double.random(in: 0..<1, using: &random)
        let onTime = Double(LatenessBuckets.edge(early, early: early))
        if bucket < early { return -onTime - share * max(0, earliest - onTime) }
        if bucket == early { return (2 * share - 1) * onTime }
        let lower = Double(LatenessBuckets.edge(bucket - 1, early: early))
        // The last bucket has no upper edge.
        guard bucket < sums.count - 1 else { return lower }
        return lower * pow(Double(LatenessBuckets.edge(bucket, early: early)) / lower, share)
    }
}
