import PhiAccrual
import PhiArrivals

/// The network between the nodes and a detector, as the delays of heartbeats on it.
package struct PlannedNetwork: Sendable {
    private enum Source: Sendable {
        case profile(LatenessProfile, heartbeats: Int?)
        case recorded([DelaySeries])
    }
    private let source: Source

    /// - Parameter heartbeats: Number of heartbeats that the profile was fitted to; nil if it is assumed.
    package init(_ profile: LatenessProfile, heartbeats: Int?) { source = .profile(profile, heartbeats: heartbeats) }

    /// - Parameters:
    ///   - rows: In order of arrival.
    ///   - name: Of the file, for errors.
    /// - Throws: If no node has two heartbeats.
    package init(recorded rows: [TraceRow], in name: String) throws(NoArrivals) {
        var nodes: [Int: [TraceRow]] = [:]
        for row in rows { nodes[row.node, default: []].append(row) }
        let series = nodes.sorted { $0.key < $1.key }.compactMap { DelaySeries($0.value) }
        guard !series.isEmpty else { throw NoArrivals(name: name, heartbeats: rows.count) }
        source = .recorded(series)
    }

    /// The interval of the recorded heartbeats, in nanoseconds: the median over all nodes; nil for a profile.
    package var recordedInterval: Int64? {
        guard case .recorded(let series) = source else { return nil }
        return series.map(\.interval).median
    }

    /// How much time of one node the data covers, in seconds. Simulating more of it adds no knowledge.
    func coverage(every interval: Int64) -> Double {
        switch source {
        case .profile(_, let heartbeats): Double(heartbeats ?? LatenessProfile.heartbeats) * Double(interval) / 1e9
        case .recorded(let series): series.reduce(0) { $0 + Double($1.delays.count) * Double($1.interval) / 1e9 }
        }
    }

    /// Delays of successive heartbeats, in nanoseconds.
    ///
    /// A profile counts lateness in intervals, so delays grow with the interval. Recorded delays keep their length.
    /// - Parameter count: Of delays from a profile, and the maximum of recorded ones.
    func delays(every interval: Int64, count: Int, seed: UInt64) -> [Int64] {
        switch source {
        case .profile(let profile, _):
            var random = SplitMix64(seed: seed)
            return profile.delays(count, using: &random).map { Int64(saturating: $0 * Double(interval)) }
        case .recorded(let series):
            var delays: [Int64] = []
            for node in series where delays.count < count {
                delays += node.delays(every: interval, upTo: count - delays.count)
            }
            return delays
        }
    }
}

/// A recording that says nothing about a network.
package struct NoArrivals: Error, Hashable, Sendable, CustomStringConvertible {
    package var name: String
    package var heartbeats: Int
    package var description: String {
        "\(name.escapingControls): cannot plan from this recording, which has \(counted(heartbeats, "arrival")): "
            + "at least one node must have two or more"
    }
}

/// The delays of one node's heartbeats, one for each sequence number.
struct DelaySeries: Sendable {
    let interval: Int64  // ns
    /// In nanoseconds. A lost heartbeat counts as arriving with the next one: until then, nothing was heard.
    let delays: [Int64]

    /// A longer silence, in heartbeats, is a hole in the recording, or an outage that no timeout bridges. It is left out.
    private static let longestGap: Int64 = 1000

    /// Nil without two heartbeats in order.
    init?(_ rows: [TraceRow]) {
        guard let recorded = RecordedDelays(rows), let first = rows.first, let last = rows.last else { return nil }
        let steps = Double(last.sequence) - Double(first.sequence)
        let interval = max(1, Int64(saturating: Double(last.arrival &- first.arrival) / steps))
        var delays: [Int64] = []
        var newest: Int64?
        for (row, delay) in zip(rows, recorded.delays) {
            let step = newest.map { row.sequence.subtractingSaturated($0) } ?? 1
            guard step > 0 else { continue }
            newest = row.sequence
            if step <= Self.longestGap {
                for missing in (1..<step).reversed() { delays.append(delay.addingSaturated(missing &* interval)) }
            }
            delays.append(delay)
        }
        (self.interval, self.delays) = (interval, delays)
    }

    /// The delays of heartbeats with another interval on the same path, at most `limit`.
    func delays(every other: Int64, upTo limit: Int) -> [Int64] {
        let step = Double(other) / Double(interval)
        // A recorded interval is a mean, and misses a round one by some millionths.
        if abs(step - 1) < 0.01 { return Array(delays.prefix(limit)) }
        let count = max(1, Int(min(Double(limit), Double(delays.count) / step)))
        var result: [Int64] = []
        // With a longer interval, every recorded heartbeat is the first one once, so that none is left out.
        for phase in 0..<max(1, min(Int64(delays.count), other / interval)) where result.count < limit {
            for number in 0..<min(count, limit - result.count) {
                result.append(delay(at: Double(phase) + Double(number) * step))
            }
        }
        return result
    }

    /// - Parameter place: In recorded intervals.
    private func delay(at place: Double) -> Int64 {
        let index = min(delays.count - 1, Int(place))
        let (delay, next) = (delays[index], delays[min(delays.count - 1, index + 1)])
        // Heartbeats that arrived together waited for the same instant, as one between them would have.
        guard delay.subtractingSaturated(next) > interval / 2 else { return delay }
        return Int64(saturating: Double(delay) + (place - Double(index)) * (Double(next) - Double(delay)))
    }
}
