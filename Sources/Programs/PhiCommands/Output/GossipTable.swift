import PhiAccrual
import PhiEvents
import PhiSimulation

/// A table of `phi simulate-gossip`. Each row is a simulation of its own.
enum GossipTable: String, CaseIterable, Sendable {
    case spread, joins, traffic, accuracy, cuts

    /// - Parameters:
    ///   - detectors: How many agents have a detector, for `spread`; nil: all.
    ///   - print: Called for each line as soon as it is known.
    func run(_ measurements: GossipMeasurements, agents: Int, detectors: Int?, print: (String) -> Void) throws {
        let seed = measurements.seed
        print("\(agents) agents, seed \(seed)")
        switch self {
        case .spread: try Self.spread(measurements, agents, detectors ?? agents, print)
        case .joins:
            let found = try measurements.massJoin(agents: agents)
            let (median, slowest) = (Self.rounds(found.median), Self.rounds(found.last))
            print(
                "started at once with one seed: an agent knows all others after \(median) periods (p50), \(slowest) periods (last)"
            )
        case .traffic: try Self.traffic(measurements, agents, print)
        case .accuracy: try Self.accuracy(measurements, agents, print)
        case .cuts: try Self.cuts(measurements, agents, print)
        }
    }

    private static func spread(
        _ measurements: GossipMeasurements, _ agents: Int, _ detectors: Int, _ print: (String) -> Void
    ) throws {
        // The detectors of a large cluster learn from fewer heartbeats, because each takes half a minute.
        let found = try measurements.spread(
            agents: agents, detectors: detectors, joins: min(5, agents), crashes: max(1, min(5, agents / 5)),
            learning: agents > 2000 ? 8 : 30)
        let (interval, bytes) = (time(found.interval), Int(found.bytes.rounded()))
        print("interval \(interval), \(bytes) bytes/s per agent")
        var (median, p99) = (rounds(found.joinRounds.median), rounds(found.joinRounds.p99))
        print("new agent known after \(median) periods (p50), \(p99) periods (p99)")
        (median, p99) = (time(found.detectionTime.median), time(found.detectionTime.p99))
        let (deaths, missed) = (found.deaths, found.missed)
        print("crash suspected after \(median) (p50), \(p99) (p99), missed \(missed) of \(deaths)")
    }

    private static func traffic(_ measurements: GossipMeasurements, _ agents: Int, _ print: (String) -> Void) throws {
        for limit in [5000, 20_000, 100_000] {
            var measurements = measurements
            measurements.configuration.maxBytes = limit
            let found = try measurements.traffic(agents: agents)
            let (bytes, interval) = (Int(found.bytes.rounded()), time(Int64(saturating: found.interval)))
            print("--max-bytes \(limit): \(bytes) bytes/s per agent, a newer counter every \(interval)")
        }
    }

    private static func accuracy(_ measurements: GossipMeasurements, _ agents: Int, _ print: (String) -> Void) throws {
        for (loss, paused) in [(0, 0), (10, 0), (30, 0), (0, 5)] {
            let found = try measurements.accuracy(
                agents: agents, loss: Double(loss) / 100, pausedShare: Double(paused) / 100,
                time: 4 * 3_600_000_000_000)
            let (mistakes, days) = (found.mistakes, Int(found.days.rounded()))
            print("\(loss) % lost, \(paused) % paused: \(mistakes) false suspicions in \(days) node-days")
        }
    }

    private static func cuts(_ measurements: GossipMeasurements, _ agents: Int, _ print: (String) -> Void) throws {
        for (count, seconds) in [(1, 20), (1, 60), (agents / 3, 20), (agents / 3, 60)] {
            let found = try measurements.cut(count, of: agents, for: Int64(seconds) * 1_000_000_000)
            print("\(count) cut off for \(seconds) s")
            for (side, counts) in [
                ("the smaller side", found.smaller), ("the other side", found.greater),
                ("all, afterwards", found.afterwards),
            ] {
                let (suspicions, holds) = counts
                print("  \(side): \(holds) holds, \(suspicions) suspicions")
            }
            let recovery = time(found.recovery)
            print("  all trust each other again after \(recovery)")
        }
    }

    private static func time(_ nanoseconds: Int64?) -> String {
        nanoseconds.map { (Double($0) / 1e9).formattedDuration } ?? "-"
    }
    private static func rounds(_ count: Double) -> String { count.isFinite ? "\((count * 10).rounded() / 10)" : "-" }
}
