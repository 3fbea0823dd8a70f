import PhiAccrual
import PhiCMath

/// How detectors perform on nodes without history: mistakes and timeouts during the first heartbeats.
///
/// Nodes of a recording are restarted (`ColdStartSample`): 200 times for short horizons, 40 times for the longest. Each
/// start uses a fresh model in a group of its own. Figures of a recording are means over its starts. All recordings have
/// equal weight.
package struct ColdStart: Sendable, Encodable {
    /// Numbers of heartbeats after the first one.
    package static let horizons = [10, 100, 1000]
    /// Number of starts for each horizon.
    static let starts = [200, 200, 40]

    /// Results of the starts up to one horizon.
    package struct Horizon: Hashable, Sendable, Encodable {
        package var heartbeats: Int
        package var starts: Int
        /// Mean per start.
        package var mistakes: Double
        /// Mean of deadline − arrival that set it, in intervals of the node, over the heartbeats that had a deadline.
        package var timeout: Double?
        /// 90 % intervals over recordings; nil for a single one.
        package var mistakesRange: [Double]?
        package var timeoutRange: [Double]?

        private enum CodingKeys: String, CodingKey {
            case heartbeats, starts, mistakes
            case timeout = "timeout_intervals"
            case mistakesRange = "mistakes_range"
            case timeoutRange = "timeout_intervals_range"
        }
    }
    package struct Row: Sendable, Encodable {
        package var detector: String
        /// Whether nodes announced their interval.
        package var isAnnounced: Bool
        package var horizons: [Horizon]

        private enum CodingKeys: String, CodingKey {
            case detector, horizons
            case isAnnounced = "interval_announced"
        }
    }
    /// One row per detector of `ColdStartRun.all` with the interval announced. Then those detectors again that use it,
    /// without.
    package let rows: [Row]
    private enum CodingKeys: String, CodingKey { case rows = "cold_start" }

    /// Results of one recording.
    ///
    /// - Parameters:
    ///   - profile: What groups assume at their start. It must not be fitted to this recording, or to one of the same
    ///     campaign.
    ///   - onProgress: Called after each detector with the completed share, 0 ... 1.
    package init(_ trace: RecordedArrivals, profile: LatenessProfile?, onProgress: (Double) -> Void = { _ in }) {
        let samples = zip(Self.horizons, Self.starts).map { ColdStartSample(trace, horizon: $0, starts: $1) }
        let runs =
            ColdStartRun.all.map { ($0, true) } + ColdStartRun.all.filter(\.usesAnnouncement).map { ($0, false) }
        rows = runs.enumerated().map { number, run in
            let horizons = samples.map { sample in
                let costs = sample.starts.map { run.0.cost($0, isAnnounced: run.1, profile: profile) }
                let cost = costs.reduce(into: SweepCost()) { $0 += $1 }
                return Horizon(
                    heartbeats: sample.horizon, starts: costs.count,
                    mistakes: Double(cost.mistakes) / Double(max(1, costs.count)), timeout: cost.meanTimeout)
            }
            onProgress(Double(number + 1) / Double(runs.count))
            return Row(detector: run.0.name, isAnnounced: run.1, horizons: horizons)
        }
    }

    /// Results of several recordings together: mistakes as their arithmetic mean, timeouts as their geometric mean, since
    /// a few recordings with very long timeouts would dominate an arithmetic one.
    package init(_ recordings: [ColdStart]) {
        rows = (recordings.first?.rows ?? []).indices.map { row in
            let horizons = ColdStart.horizons.indices.map { horizon in
                let all = recordings.map { $0.rows[row].horizons[horizon] }.filter { $0.starts > 0 }
                return Horizon(
                    heartbeats: ColdStart.horizons[horizon], starts: all.reduce(0) { $0 + $1.starts },
                    mistakes: Self.meanMistakes(all), timeout: Self.meanTimeout(all),
                    mistakesRange: Self.range(of: Self.meanMistakes, over: all),
                    timeoutRange: Self.range(of: Self.meanTimeout, over: all))
            }
            let first = recordings[0].rows[row]
            return Row(detector: first.detector, isAnnounced: first.isAnnounced, horizons: horizons)
        }
    }

    private static func meanMistakes(_ all: [Horizon]) -> Double {
        all.reduce(0) { $0 + $1.mistakes } / Double(max(1, all.count))
    }
    private static func meanTimeout(_ all: [Horizon]) -> Double? {
        let logs = all.compactMap(\.timeout).filter { $0 > 0 }.map(log)
        return logs.isEmpty ? nil : exp(logs.reduce(0, +) / Double(logs.count))
    }

    /// The 90 % interval of a figure, from resampled recordings; nil for a single one.
    private static func range(of figure: ([Horizon]) -> Double?, over all: [Horizon]) -> [Double]? {
        guard all.count > 1 else { return nil }
        var random = SplitMix64(seed: 1)
        let resampled = (0..<1000).compactMap { _ in
            figure(all.indices.map { _ in all[Int.random(in: all.indices, using: &random)] })
        }
        return resampled.percentileInterval.map { [$0.lowerBound, $0.upperBound] }
    }
}

/// New nodes, made from a recording: its nodes are restarted at heartbeats spread evenly over their arrivals.
///
/// Time is scaled so that each node's interval is one second, because some detectors have constants in seconds.
package struct ColdStartSample: Sendable {
    /// Number of heartbeats after each start.
    package let horizon: Int
    /// The arrivals after each start.
    package private(set) var starts: [[Arrival]] = []

    /// The interval of every node, in nanoseconds.
    package static let interval = 1e9

    /// - Parameters:
    ///   - horizon: Nodes with fewer heartbeats are left out.
    ///   - count: Number of starts, over all nodes together. A short recording has fewer.
    package init(_ trace: RecordedArrivals, horizon: Int, starts count: Int) {
        self.horizon = horizon
        let nodes = trace.arrivalsByNode.filter { $0.count >= horizon }
        guard !nodes.isEmpty else { return }
        let perNode = (count + nodes.count - 1) / nodes.count
        for arrivals in nodes {
            let interval = Self.interval(arrivals)
            // Starts that are closer than a tenth of the horizon say the same.
            let count = min(perNode, 10 * (arrivals.count - horizon) / horizon + 1)
            for start in 0..<count {
                let first = (arrivals.count - horizon) * start / count
                starts.append(
                    arrivals[first..<first + horizon].map { arrival in
                        Arrival(
                            gap: Int64(saturating: (Double(arrival.gap) * Self.interval / interval).rounded()),
                            step: arrival.step)
                    })
            }
        }
    }

    /// The larger of the median and the mean gap per sequence step, in nanoseconds. It is computed with hindsight.
    private static func interval(_ arrivals: [Arrival]) -> Double {
        let gaps = arrivals.map { Double($0.gap) / Double($0.step) }
        let time = arrivals.reduce(0.0) { $0 + Double($1.gap) }
        let steps = arrivals.reduce(0.0) { $0 + Double($1.step) }
        return max(1, max(gaps.median ?? 0, time / max(1, steps)))
    }
}
