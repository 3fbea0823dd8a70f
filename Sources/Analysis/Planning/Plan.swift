import PhiAccrual
import PhiEvents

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
        /// From `BenchmarkFigures`, and so of another machine.
        case benchmarked
    }

    /// Processor time per second, in seconds.
    package struct Cost: Hashable, Sendable {
        package var cores: Double
        package var source: Source
        package init(cores: Double, source: Source) { (self.cores, self.source) = (cores, source) }
    }

    /// One level at one interval on one network.
    package struct Row: Hashable, Sendable {
        /// The name of a profile, or the path of a trace.
        package var network: String
        package var forecast: PolicyForecast
        /// What a node sends to one detector in a day.
        package var bytesPerDay: Double
    }

    /// A fleet with one topology.
    package struct Load: Hashable, Sendable {
        package var topology: String
        package var traffic: Topology.Traffic
        /// Of all detectors together; nil if it is unknown.
        package var cost: Cost?
        /// Bytes of each detector, by `BenchmarkFigures`; nil if it is unknown.
        package var memory: Double?
    }

    /// The network or networks, in words.
    package var network: String
    package var fleet: PlannedFleet
    package var sample: ForecastSample
    package var rows: [Row]
    package var loads: [Load]

    /// - Parameters:
    ///   - forecasts: Of each network, in the order of their intervals.
    ///   - size: Gives the bytes of heartbeats with an interval.
    ///   - cost: Measures one detector. If it returns nil, the figures of the benchmarks apply.
    package init(
        network: String, fleet: PlannedFleet, sample: ForecastSample,
        forecasts: [(network: String, forecast: PolicyForecast)],
        size: (Int64) throws -> HeartbeatSize, cost: (Topology.Workload) throws -> Cost?
    ) throws {
        (self.network, self.fleet, self.sample) = (network, fleet, sample)
        rows = try forecasts.map { network, forecast in
            let perSecond = try size(forecast.interval).alone(1e9 / Double(forecast.interval), connections: 1)
            return Row(network: network, forecast: forecast, bytesPerDay: 86_400 * perSecond)
        }
        loads = try Topology.all.map { topology in
            let (count, each) = topology.detectors(fleet)
            var cost = count > 0 ? try cost(each) ?? BenchmarkFigures.cost(of: each, every: fleet.interval) : nil
            cost?.cores *= Double(count)
            return Load(
                topology: topology.name, traffic: try topology.traffic(of: fleet), cost: cost,
                memory: count > 0 ? BenchmarkFigures.memory(of: each) : nil)
        }
    }

    /// The names of the networks, in the order of the rows.
    package var networks: [String] {
        rows.reduce(into: []) { names, row in if names.last != row.network { names.append(row.network) } }
    }

    /// A sentence for each row that misses its budget, with what is possible instead.
    package var missedBudgets: [String] {
        let namesNetwork = networks.count > 1
        return rows.filter { $0.forecast.budget?.verdict == .missed }.map { row in
            let (forecast, interval) = (row.forecast, Double(row.forecast.interval) / 1e9)
            let place = "at \(interval.formattedDuration)" + (namesNetwork ? " on \(row.network)" : "")
            // The figure of the row, if the simulation has one.
            let simulated = forecast.falseSuspicions.perMonth * interval / EventRate.month
            let rate = simulated > 0 ? simulated : forecast.shortfall?.mistakesPerHeartbeat ?? 1
            let expected = "expect 1 false suspicion in \((1 / rate).formattedToThreeDigits) heartbeats"
            guard let shortfall = forecast.shortfall else {
                return "\(forecast.policy) is missed \(place): \(expected)"
            }
            let possible =
                shortfall.possibleWithin.map { "the budget needs within=\(Self.rounded($0).notation) or more" }
                ?? "no timeout meets the budget"
            return "\(forecast.policy) cannot be met \(place): \(expected); \(possible)"
        }
    }

    /// The cells of each row. `NETWORK` is there only for several networks, and `BUDGET/MONTH` only if a policy has a budget.
    package var columns: [(title: String, source: Source?, cells: [String])] {
        func column(_ title: String, _ source: Source? = nil, _ cell: (PolicyForecast) -> String)
            -> (title: String, source: Source?, cells: [String])
        {
            (title, source, rows.map { cell($0.forecast) })
        }
        var columns = [
            column("INTERVAL") { (Double($0.interval) / 1e9).formattedDuration }, column("LEVEL") { $0.level },
            column("POLICY") { $0.policy },
            column("DETECTED, p50", .simulated) { $0.detectionTimeMedian?.formattedDuration ?? "-" },
            column("p99", .simulated) { $0.detectionTimeP99?.formattedDuration ?? "-" },
            column("FALSE SUSPICIONS/MONTH (95 %)", .simulated) { $0.falseSuspicions.description },
            ("BYTES/DAY", .computed, rows.map(\.bytesPerDay.formattedBytes)),
        ]
        if networks.count > 1 { columns.insert(("NETWORK", nil, rows.map(\.network)), at: 0) }
        if rows.contains(where: { $0.forecast.budget != nil }) {
            columns.append(column("BUDGET/MONTH") { $0.budget?.description ?? "-" })
        }
        return columns
    }

    /// Rounded up, to seconds from ten seconds on, and to tenths of a second before.
    private static func rounded(_ time: Int64) -> Duration {
        let unit: Int64 = time < 10_000_000_000 ? 100_000_000 : 1_000_000_000
        return .nanoseconds(min(time, .max - unit) / unit * unit + unit)
    }
}
