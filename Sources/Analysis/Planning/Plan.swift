import HeartbeatProtocol
import PhiAccrual

/// What intervals and policies give, and what they cost, before anything is deployed.
package struct Plan: Sendable {
    /// Where a figure comes from.
    package enum Source: String, Sendable {
        /// The real detector ran on simulated heartbeats.
        case simulated
        /// From the sizes that the encoders give, and from numbers of nodes.
        case computed
        /// With the clock of this machine. It differs from run to run.
        case measured
        /// Simulated or measured with fewer nodes, and scaled.
        case extrapolated
    }

    /// Processor time per second, in seconds.
    package struct Cost: Hashable, Sendable {
        package var cores: Double
        package var source: Source
        package init(cores: Double, source: Source) { (self.cores, self.source) = (cores, source) }
    }

    /// One level at one interval.
    package struct Row: Hashable, Sendable {
        package var forecast: PolicyForecast
        /// What a node sends to one detector in a day.
        package var bytesPerDay: Double
    }

    /// A fleet with one topology.
    package struct Load: Hashable, Sendable {
        package var topology: String
        package var traffic: Topology.Traffic
        /// Of all detectors together; nil if it was not measured.
        package var cost: Cost?
    }

    /// The network, as the user named it.
    package var network: String
    package var fleet: PlannedFleet
    package var sample: ForecastSample
    package var rows: [Row]
    package var loads: [Load]

    /// - Parameters:
    ///   - forecasts: In the order of their intervals.
    ///   - size: Gives the bytes of heartbeats with an interval.
    ///   - cost: Measures one detector, or returns nil.
    package init(
        network: String, fleet: PlannedFleet, sample: ForecastSample, forecasts: [PolicyForecast],
        size: (Int64) throws -> HeartbeatSize, cost: (Topology.Workload) throws -> Cost?
    ) throws {
        (self.network, self.fleet, self.sample) = (network, fleet, sample)
        rows = try forecasts.map { forecast in
            let perSecond = try size(forecast.interval).alone(1e9 / Double(forecast.interval), connections: 1)
            return Row(forecast: forecast, bytesPerDay: 86_400 * perSecond)
        }
        loads = try Topology.all.map { topology in
            let (count, each) = topology.detectors(fleet)
            var cost = count > 0 ? try cost(each) : nil
            cost?.cores *= Double(count)
            return Load(topology: topology.name, traffic: try topology.traffic(of: fleet), cost: cost)
        }
    }

    /// The policies whose budget the network does not allow, with what is possible instead.
    package var shortfalls: [String] {
        rows.compactMap { row in
            guard let shortfall = row.forecast.shortfall else { return nil }
            let interval = (Double(row.forecast.interval) / 1e9).formattedDuration
            let heartbeats = 1 / shortfall.mistakesPerHeartbeat
            let possible =
                shortfall.possibleWithin.map { "the budget needs within=\(Self.rounded($0).notation) or more" }
                ?? "no timeout meets the budget"
            return "\(row.forecast.policy) cannot be met at \(interval): expect 1 false suspicion in "
                + "\(heartbeats.formattedToThreeDigits) heartbeats; \(possible)"
        }
    }

    /// Rounded up, to seconds from ten seconds on, and to tenths of a second before.
    private static func rounded(_ time: Int64) -> Duration {
        let unit: Int64 = time < 10_000_000_000 ? 100_000_000 : 1_000_000_000
        return .nanoseconds(min(time, .max - unit) / unit * unit + unit)
    }
}
