import PhiAccrual
import PhiPlanning
import Testing

@Suite struct `The figures of the benchmarks in a plan` {
    private func loads(nodes: Int, every interval: Int64 = 1_000_000_000, measured: Plan.Cost? = nil) throws
        -> [String: Plan.Load]
    {
        let size = try HeartbeatSize(
            of: try NodeIdentity(group: "nodes", name: "a"), every: interval, announcing: 10_000_000_000,
            pinging: 7_000_000_000)
        let plan = try Plan(
            network: "any", fleet: PlannedFleet(nodes: nodes, interval: interval, size: size, relays: 1, gather: 0),
            sample: ForecastSample(nodes: 1, warmUp: 0, heartbeats: 1, seed: 1), forecasts: [], size: { _ in size },
            cost: { _ in measured })
        return Dictionary(uniqueKeysWithValues: plan.loads.map { ($0.topology, $0) })
    }

    @Test(arguments: [(10, 0.001), (100, 0.01), (550, 0.015), (1_000, 0.02), (5_000, 0.1)] as [(Double, Double)])
    func `are linear between rates, and proportional beyond them`(rate: Double, cores: Double) throws {
        let curve = BenchmarkFigures.Curve([(100, 100), (1_000, 20)])
        #expect(abs(try #require(curve.cores(at: rate)) - cores) < 1e-12)
        #expect(curve.cores(at: 9) == nil)
    }

    @Test func `give each topology its own processor time, by the rate of heartbeats`() throws {
        for (topology, curve) in [("hub", BenchmarkFigures.direct), ("hub with relays", BenchmarkFigures.relayed)] {
            #expect(curve.points.map(\.rate) == curve.points.map(\.rate).sorted())
            for (rate, microseconds) in curve.points {
                // The traffic of gossip is simulated, so few nodes stand in for many.
                let cost = try #require(try loads(nodes: 4, every: Int64(4e9 / rate))[topology]?.cost)
                #expect(cost.source == .benchmarked && abs(cost.cores * 1e6 / rate / microseconds - 1) < 0.001)
            }
        }
    }

    @Test func `yield to a measurement`() throws {
        let measured = Plan.Cost(cores: 0.25, source: .measured)
        let loads = try loads(nodes: 4, every: 10_000_000, measured: measured)
        #expect(loads["hub"]?.cost == measured && loads["ring"]?.cost?.cores == 1)
    }

    @Test func `give the memory of one detector, and say nothing of gossip`() throws {
        let loads = try loads(nodes: 4)
        let unconnected = BenchmarkFigures.bytesPerDetector + 4 * BenchmarkFigures.bytesPerNode
        #expect(loads["hub"]?.memory == unconnected + 4 * BenchmarkFigures.bytesPerConnection)
        #expect(loads["hub with relays"]?.memory == unconnected + BenchmarkFigures.bytesPerConnection)
        let gossip = try #require(loads["gossip"])
        #expect(gossip.memory == nil && gossip.cost == nil)
    }
}
