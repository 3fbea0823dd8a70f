import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiComparison

@Suite struct `One setting for all` {
    /// Nodes with these intervals in seconds. Each loses three heartbeats in a row after every `period` that arrive.
    private static func trace(_ intervals: [Double], heartbeats: Int64 = 700, period: Int64 = 20) -> RecordedArrivals {
        var trace = RecordedArrivals(name: "lossy", nodes: intervals.map { "every \($0)" })
        for (node, interval) in intervals.enumerated() {
            for number in 0...heartbeats {
                let sequence = number + 3 * (number / period)
                trace.append(sequence, at: sequence * Int64(interval * 1e9), node: node)
            }
        }
        return trace
    }
    private static func costs(_ trace: RecordedArrivals, _ policies: String...) throws -> SettingCosts {
        try #require(DetectorComparison(trace, policies: try policies.map { try Policy(parsing: $0) }).settings)
    }
    private static func row(_ table: OneSettingTable, _ setting: SettingCosts.Setting) throws -> OneSettingTable.Row {
        try #require(table.rows.first { $0.setting == setting })
    }

    /// A trace on which the default has this cost, and a fixed timeout of 3 intervals 1 mistake in 100 heartbeats, like the baseline.
    private static func madeUp(timeout: Double, mistakes: Int) -> SettingCosts {
        func point(_ timeout: Double, _ mistakes: Int) -> ParetoCurve.Point {
            .init(parameter: "", mistakes: mistakes, rate: Double(mistakes) / 10_000, timeout: timeout)
        }
        return SettingCosts(
            trace: "made-up", settings: [.standard, .fixed(intervals: 3)],
            points: [point(timeout, mistakes), point(3, 100)],
            baselines: [ParetoCurve(detector: "fixed", points: [point(3, 100), point(12, 25)])])
    }

    @Test(.slow) func `weighs a short fast trace like a long slow one`() throws {
        let traces = [Self.trace([0.01], heartbeats: 400, period: 10), Self.trace([60], heartbeats: 1200, period: 50)]
        let table = try #require(OneSettingTable(try traces.map { try Self.costs($0) }))
        let three = try Self.row(table, .fixed(intervals: 3))
        #expect(three.cost.mistakes == 20 + 20 && three.cost.timeout == 3)
        #expect(abs(three.cost.rate - (1.0 / 10 + 1.0 / 50) / 2) < 1e-12)
        #expect(try Self.row(table, .fixed(intervals: 5)).cost.mistakes == 0)
        #expect(table.rows[0].cost.parameter == Level.standard[0].policy.description)
    }

    @Test func `counts in the interval of each node, for policies and baselines alike`() throws {
        let policy = "price=1000,after=2x,within=2x"
        let alike = try Self.costs(Self.trace([1, 1, 1], heartbeats: 300), policy)
        let unlike = try Self.costs(Self.trace([0.1, 1, 30], heartbeats: 300), policy)
        #expect(abs(unlike.points[1].timeout - 2) < 0.1 && unlike.points[1].mistakes == 15)
        for (one, other) in zip(alike.baselines.flatMap(\.points), unlike.baselines.flatMap(\.points)) {
            #expect(one.mistakes == other.mistakes && abs(one.timeout - other.timeout) < 1e-3, "\(one.parameter)")
        }
    }

    @Test func `divides by what the best baseline needs for the same rate`() throws {
        let row = try #require(OneSettingTable([Self.madeUp(timeout: 4.5, mistakes: 50)])).rows[0]
        #expect(abs(try #require(row.ratio) - 4.5 / 6) < 1e-9)
        #expect(row.resampled == nil)
    }

    @Test func `has no ratio for too few mistakes, or for a rate that no baseline reaches`() throws {
        let few = try #require(OneSettingTable([Self.madeUp(timeout: 4, mistakes: 19)])).rows[0]
        #expect(!few.isSignificant && few.ratio == nil)
        let unreached = try #require(OneSettingTable([Self.madeUp(timeout: 4, mistakes: 20)])).rows[0]
        #expect(unreached.isSignificant && unreached.ratio == nil)
    }

    @Test func `has an interval from five traces on`() throws {
        let table = try #require(OneSettingTable((3...7).map { Self.madeUp(timeout: Double($0), mistakes: 50) }))
        let interval = try #require(table.rows[0].resampled?.interval)
        #expect(interval.lowerBound > 3.0 / 6 && interval.contains(5.0 / 6) && interval.upperBound < 7.0 / 6)
    }

    @Test(arguments: [(3.4, 111, [3]), (3.2, 500, []), (30, 109, [])] as [(Double, Int, [Int])])
    func `names a fixed timeout that is better in both respects`(timeout: Double, mistakes: Int, better: [Int]) {
        #expect(Self.madeUp(timeout: timeout, mistakes: mistakes).fixedBetterThanDefault == better)
    }

    @Test func `leaves out a trace that is too short`() {
        var results = ComparisonResults()
        results.add(DetectorComparison(Self.trace([1], heartbeats: 399)))
        #expect(results.traces.count == 1 && results.oneSetting == nil)
    }
}
