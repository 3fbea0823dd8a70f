import PhiAccrual

/// The detection time after each heartbeat, if its node had crashed after sending it.
///
/// A heartbeat sent at *s* arrives at *s* + delay, and its node is suspected at *s* + delay + timeout. A crash at *s* +
/// *u*·interval, with *u* uniform in 0 ..< 1, prevents the next heartbeat. Then `T_D = delay + timeout − u·interval`.
/// If that is below 0, the suspicion came before the crash, and T_D is 0.
///
/// Every node weighs the same, however often it sends: a fast node does not crash more often.
///
/// Intervals are known only at the end, so timeouts are stored: all of them up to 2²⁰. Beyond, the nodes that have the most keep an
/// even share of theirs. The heartbeat's number alone decides whether it is in the share. For nodes of one interval, the rank of
/// the p99 is then off by less than 0.0007, which is five standard errors.
struct TimeoutSample: Sendable {
    private struct SampledTimeout {
        var number: UInt64  // counts all inserted heartbeats, from 1
        var node: Int
        var delay: Int64  // ns
        var timeout: Int64  // ns, at least 0: no node is suspected before the arrival that set the deadline
    }

    private let capacity: Int
    private var timeouts: [SampledTimeout] = []
    private var inserted: UInt64 = 0
    /// Upper bounds of `scrambled`, by node.
    private var limits: [UInt64] = []

    /// The capacity grows with a fleet that would have less room for each node.
    private static let roomPerNode = 8

    init(capacity: Int = 1 << 20) {
        precondition(capacity >= 1, "a sample needs room")
        self.capacity = capacity
    }

    /// - Parameter node: An index; nodes are numbered from 0 on.
    mutating func insert(node: Int, delay: Int64, from arrival: Int64, until deadline: Int64) {
        inserted += 1
        while limits.count <= node { limits.append(.max) }
        guard scrambled(inserted) <= limits[node] else { return }
        let timeout = MistakeRule.timeout(from: arrival, until: deadline)
        timeouts.append(SampledTimeout(number: inserted, node: node, delay: delay, timeout: timeout))
        while timeouts.count > max(capacity, Self.roomPerNode * limits.count) { thin() }
    }

    /// Halves the share of the nodes with more than half the mean number of timeouts. They have most of all timeouts.
    private mutating func thin() {
        let many = timeouts.count / limits.count / 2
        for (node, count) in countsByNode.enumerated() where count > many { limits[node] /= 2 }
        timeouts.removeAll { [limits] in scrambled($0.number) > limits[$0.node] }
    }

    private var countsByNode: [Int] {
        var counts = [Int](repeating: 0, count: limits.count)
        for timeout in timeouts { counts[timeout.node] += 1 }
        return counts
    }

    /// The mean timeout of each node that has one, in seconds.
    var meanTimeouts: [Double] {
        var sums = [Double](repeating: 0, count: limits.count)
        for timeout in timeouts { sums[timeout.node] += timeout.timeout.seconds }
        return zip(sums, countsByNode).filter { $1 > 0 }.map { $0 / Double($1) }
    }

    /// - Parameter intervals: Seconds, by node. Nodes without an interval are left out.
    /// - Returns: Mean over *u*, heartbeats, and nodes, and nearest-rank percentiles, in seconds; nil if there are none.
    func detectionTimes(
        intervals: [Double?], includingDelays: Bool
    ) -> (mean: Double, median: Double, p90: Double, p99: Double)? {
        let counts = countsByNode
        let nodes = Double(counts.indices.count { counts[$0] > 0 && intervals[$0] != nil })
        guard nodes > 0 else { return nil }
        var mean = 0.0
        var times: [WeightedNumber] = []
        times.reserveCapacity(timeouts.count)
        for timeout in timeouts {
            guard let interval = intervals[timeout.node] else { continue }
            let longest = seconds(Int128(timeout.timeout) + (includingDelays ? Int128(timeout.delay) : 0))  // u = 0
            let weight = 1 / (nodes * Double(counts[timeout.node]))
            mean += weight * meanPositivePart(of: longest, lessUpTo: interval)
            times.append(WeightedNumber(value: max(0, longest - spread(timeout.number) * interval), weight: weight))
        }
        return (mean, times.value(atWeight: 0.5), times.value(atWeight: 0.9), times.value(atWeight: 0.99))
    }
}

struct WeightedNumber {
    var value: Double
    var weight: Double
}

extension [WeightedNumber] {
    /// The least value that has at least this weight together with all smaller ones, in linear time.
    ///
    /// The bits of numbers that are not negative have the order of the numbers. So it keeps those with the right first 16 bits, of
    /// these those with the right next ones, and so on.
    /// - Precondition: It is not empty, no value is negative, and all weights are above 0.
    func value(atWeight weight: Double) -> Double {
        var (candidates, rest) = (self, weight * (1 - 1e-9))  // sums of weights are rounded
        /// The index at which the weights reach `rest`, which loses those before it.
        func advance(through weights: [Double]) -> Int {
            let last = weights.lastIndex { $0 > 0 } ?? 0
            var index = 0
            while index < last, rest > weights[index] {
                rest -= weights[index]
                index += 1
            }
            return index
        }
        for shift in stride(from: 48 as UInt64, through: 0, by: -16) where candidates.count > 1000 {
            func digit(of number: WeightedNumber) -> Int {
                Int(UInt16(truncatingIfNeeded: number.value.magnitude.bitPattern &>> shift))
            }
            var weights = [Double](repeating: 0, count: 1 << 16)
            for candidate in candidates { weights[digit(of: candidate)] += candidate.weight }
            let wanted = advance(through: weights)
            candidates = candidates.filter { digit(of: $0) == wanted }
        }
        candidates.sort { $0.value < $1.value }
        return candidates[advance(through: candidates.map(\.weight))].value
    }
}

/// The mean of `max(0, longest − u·width)` over *u* uniform in 0 ..< 1. In the usual case `longest >= width` this is
/// `longest − width / 2`.
private func meanPositivePart(of longest: Double, lessUpTo width: Double) -> Double {
    if longest <= 0 { return 0 }
    if longest >= width { return longest - width / 2 }
    return longest / width * longest / 2
}

/// The fractional part of `number` / golden ratio: *u* for the heartbeat of that number.
///
/// For any number of terms, this sequence covers 0 ..< 1 about as evenly as any sequence can. Random numbers would make
/// the report noisier, and different for equal input.
private func spread(_ number: UInt64) -> Double {
    Double((number &* 0x9E37_79B9_7F4A_7C15) >> 11) * 0x1p-53
}

/// A pseudorandom hash of `number`. The stored share is therefore uncorrelated with nodes and with `spread`.
///
/// Source: the finalizer of SplitMix64; Steele, Lea and Flood, OOPSLA 2014.
private func scrambled(_ number: UInt64) -> UInt64 {
    var bits = number
    bits = (bits ^ (bits >> 30)) &* 0xBF58_476D_1CE4_E5B9
    bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
    return bits ^ (bits >> 31)
}
