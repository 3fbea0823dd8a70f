import Testing

@testable import PhiAccrual

@Suite struct `The recent gaps of a node` {
    @Test func `keep the last sixteen deviations to an eighth, from microseconds to an hour`() {
        var (gaps, exact) = (RecentGaps(), [Double]())
        for deviation in sequence(first: 1300.0, next: { $0 * -1.07 }).prefix(while: { abs($0) < 3.6e12 }) {
            gaps.append(Int64(deviation), expected: 0)
            exact = exact.suffix(15) + [deviation / 1e9]
            #expect(gaps.deviations.elementsEqual(exact) { abs($0 / $1 - 1) <= 0.125 })
        }
    }

    @Test func `have a jitter that outliers do not change`() throws {
        var gaps = RecentGaps()
        #expect(gaps.jitter == nil)
        for deviation in [0, .min, 1_000_000, -1_000_000, .max] as [Int64] { gaps.append(deviation, expected: 0) }
        #expect(gaps.deviations.count == 5)
        #expect(abs(try #require(gaps.jitter) - 0.001) < 0.000125)
    }
}
