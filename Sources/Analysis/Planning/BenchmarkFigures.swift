/// What a detector with the default levels and without keys needs on the machine of `docs/explanation/performance.md`.
package enum BenchmarkFigures {
    /// Processor time per heartbeat at several rates. It falls as the rate grows, because heartbeats then share wake-ups.
    package struct Curve: Sendable {
        /// Heartbeats per second, ascending, and the microseconds of each.
        package let points: [(rate: Double, microseconds: Double)]
        package init(_ points: [(rate: Double, microseconds: Double)]) { self.points = points }

        /// Linear between the points, and proportional beyond them.
        ///
        /// - Returns: Nil below a tenth of the first rate, where periodic work outweighs the heartbeats.
        package func cores(at rate: Double) -> Double? {
            guard let first = points.first, rate >= first.rate / 10 else { return nil }
            let low = points.last { $0.rate <= rate } ?? first
            guard rate > low.rate, let high = points.first(where: { $0.rate > rate }) else {
                return rate * low.microseconds / 1e6
            }
            let share = (rate - low.rate) / (high.rate - low.rate)
            return ((1 - share) * low.rate * low.microseconds + share * high.rate * high.microseconds) / 1e6
        }
    }

    /// The row `phi` of `tools/bench --direct --nodes N`.
    package static let direct = Curve([(100, 183), (1_000, 50), (9_000, 22)])
    /// The row `phi behind it`. The last point is that of `tools/bench --fleet 1000000`.
    package static let relayed = Curve([(100, 187), (1_000, 58), (9_000, 11), (1_000_000, 1)])

    /// libzmq's buffers. They reach this size after 512 messages.
    package static let bytesPerConnection = 58_100.0
    /// The peak of `tools/bench --start`, with a margin for a busy machine, on which more events wait.
    package static let bytesPerNode = 4_000.0
    /// The program, and the heartbeats that it keeps for `phi tune --what-if`.
    package static let bytesPerDetector = 30_000_000.0

    /// Of one detector whose nodes send at an interval in nanoseconds; nil for work that no benchmark covers.
    static func cost(of workload: Topology.Workload, every interval: Int64) -> Plan.Cost? {
        guard case .heartbeats(let nodes, let connections) = workload else { return nil }
        let cores = (connections < nodes ? relayed : direct).cores(at: Double(nodes) * 1e9 / Double(interval))
        return cores.map { Plan.Cost(cores: $0, source: .benchmarked) }
    }

    /// Bytes of one detector; nil for work that no benchmark covers.
    static func memory(of workload: Topology.Workload) -> Double? {
        guard case .heartbeats(let nodes, let connections) = workload else { return nil }
        return bytesPerDetector + Double(nodes) * bytesPerNode + Double(connections) * bytesPerConnection
    }
}
