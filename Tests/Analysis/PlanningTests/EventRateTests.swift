import PhiPlanning
import Testing

@Suite struct `A rate of events` {
    private static let month = 30 * 86_400.0

    /// Limits from tables of the Poisson distribution.
    @Test(arguments: [(0, 0, 3.689), (1, 0.0253, 5.572), (10, 4.795, 18.39), (100, 81.36, 121.6)])
    func `has the limits of a Poisson mean`(count: Int, low: Double, high: Double) {
        let rate = EventRate(count, in: Self.month, coverage: .infinity)
        #expect(abs(rate.perMonth - Double(count)) < 1e-9)
        #expect(abs(rate.low - low) < 0.03 && abs(rate.high - high) < 0.03)
    }

    @Test(arguments: [0, 1, 2]) func `is not printed for a single event`(count: Int) {
        let rate = EventRate(count, in: Self.month, coverage: .infinity)
        #expect(rate.description.hasPrefix("unknown (") == (count == 1))
    }

    @Test func `is no better known than the data behind it`() {
        let rate = EventRate(100, in: Self.month, coverage: Self.month / 100)
        #expect(abs(rate.perMonth - 100) < 1e-9)
        #expect(rate.low < 10 && rate.high > 500)
    }
}
