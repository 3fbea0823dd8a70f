import PhiAccrual
import PhiArrivals
import PhiNetworkProfiles
import PhiPlanning
import PhiSimulation
import Testing

@Suite struct `A forecast` {
    private static func sample(_ seed: UInt64 = 1) -> ForecastSample {
        ForecastSample(nodes: 2, warmUp: 100, heartbeats: 3_000, seed: seed)
    }
    private static func network(_ name: String) throws -> PlannedNetwork {
        let profile = try #require(try NetworkProfile.builtIn(name))
        return PlannedNetwork(profile.lateness, heartbeats: nil)
    }
    /// Heartbeats that are never late.
    private static func quiet(_ count: Int64 = 100, every interval: Int64 = 1_000_000_000) throws -> PlannedNetwork {
        let rows = (0..<count).map { TraceRow(node: 0, sequence: $0, sent: nil, arrival: $0 * interval) }
        return try PlannedNetwork(recorded: rows, in: "quiet.csv")
    }
    private static var threeMissed: PlannedDetector {
        var parameters = FixedModel.Parameters()
        parameters.timeout = .seconds(3)
        let detector = DetectorSpec(parameters)
        return PlannedDetector(detector, levels: Level.standard(for: detector))
    }

    @Test func `of three missed heartbeats in three seconds finds a crash within three seconds`() throws {
        let forecast = try #require(
            try Self.sample().forecasts(of: [Self.threeMissed], every: 1_000_000_000, on: Self.quiet()).first)
        // The crash comes up to one interval after the last heartbeat.
        #expect(abs(try #require(forecast.detectionTimeMedian) - 2.5) < 0.01)
        #expect(abs(try #require(forecast.detectionTimeP99) - 3) < 0.02)
        #expect(forecast.falseSuspicions.count == 0)
    }

    @Test(arguments: [(Int64(2), 0), (Int64(4), 1)])
    func `does not contradict a simulation in which a node stops for some seconds`(pause: Int64, mistakes: Int) throws {
        let scenario = try Scenario(
            parsing: "nodes 1 every=1s\nlearn 20s\nrun 20s\nat 10s freeze for=\(pause)s", file: "blip.txt")
        let detector = Self.threeMissed
        let outcome = try Simulation(scenario, seed: 1).run(
            .init(detector: detector.spec, levels: detector.levels, hold: nil, onClose: .never))
        #expect(outcome.levels[0].verdicts.mistakes == mistakes)
    }

    @Test func `is the same for equal seeds`() throws {
        let detector = DetectorSpec.adaptive()
        let planned = [PlannedDetector(detector, levels: Level.standard)]
        func forecasts(_ seed: UInt64) throws -> [PolicyForecast] {
            try Self.sample(seed).forecasts(of: planned, every: 500_000_000, on: Self.network("wan"))
        }
        let first = try forecasts(1)
        #expect(first.map(\.level) == ["suspect", "evict"])
        #expect(try forecasts(1) == first)
        #expect(try forecasts(2) != first)
    }

    @Test func `says what is possible where a network does not allow a budget`() throws {
        let policy = try Policy(parsing: "mistakes=1/100000hb,initially=stated,within=1.2x")
        let (allowed, refused) = (try Self.quiet(), try Self.network("cellular"))
        let planned = [PlannedDetector(.adaptive(), levels: [.suspect(policy)])]
        func shortfall(_ network: PlannedNetwork) throws -> BudgetShortfall? {
            try Self.sample().forecasts(of: planned, every: 1_000_000_000, on: network)[0].shortfall
        }
        #expect(try shortfall(allowed) == nil)
        #expect(try #require(try shortfall(refused)).mistakesPerHeartbeat > 1e-5)
    }

    @Test func `keeps the length of recorded delays at any interval`() throws {
        // Every hundred seconds nothing arrives for five seconds, and then everything together.
        let rows = (0..<1_000 as Range<Int64>).map { number in
            let late = max(0, 5 - number % 100)
            return TraceRow(node: 0, sequence: number, sent: nil, arrival: (number + late) * 1_000_000_000)
        }
        let network = try PlannedNetwork(recorded: rows, in: "late.csv")
        for interval in [250_000_000, 1_000_000_000, 2_000_000_000] as [Int64] {
            let forecast = try Self.sample().forecasts(of: [Self.threeMissed], every: interval, on: network)[0]
            let perMonth = forecast.falseSuspicions.perMonth
            #expect(abs(perMonth / (30 * 864) - 1) < 0.1, "\(perMonth) at \(interval) ns")
        }
    }
}

@Suite struct `A recording to plan from` {
    @Test func `needs two heartbeats of a node`() {
        for rows in [[], [TraceRow(node: 0, sequence: 4, sent: nil, arrival: 1)]] {
            let error = #expect(throws: NoArrivals.self) { try PlannedNetwork(recorded: rows, in: "day.csv") }
            #expect(error?.heartbeats == rows.count)
        }
    }

    @Test func `may have any numbers`() throws {
        let extremes: [Int64] = [.min, -1, 0, 1, 1_000, .max]
        let planned = [PlannedDetector(.adaptive(), levels: Level.standard)]
        let sample = ForecastSample(nodes: 1, warmUp: 0, heartbeats: 50, seed: 1)
        for (low, high) in extremes.flatMap({ low in extremes.map { (low, $0) } }) where low <= high {
            for times in [[low, high], [low, low, high], [low, high, high]] {
                for sequences in [[0, 1, 2], [low, 0, high], [.min, .max, 5]] as [[Int64]] {
                    let rows = zip(times, sequences).map {
                        TraceRow(node: 0, sequence: $1, sent: nil, arrival: $0)
                    }
                    guard let network = try? PlannedNetwork(recorded: rows, in: "odd.csv") else { continue }
                    for interval in [1_000_000, 3_600_000_000_000] as [Int64] {
                        let forecasts = try sample.forecasts(of: planned, every: interval, on: network)
                        #expect(forecasts.allSatisfy { $0.falseSuspicions.perMonth.isFinite })
                    }
                }
            }
        }
    }
}
