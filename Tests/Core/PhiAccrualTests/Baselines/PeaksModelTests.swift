import Foundation
import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `The baseline peaks` {
    /// The definition, which searches all past gaps for each peak. All times are seconds.
    private func timeout(after gaps: [Double], interval: Double, factor: Double) -> Double {
        func peak(halfLife: Double) -> Double {
            let faded = gaps.reversed().enumerated().map { age, gap in
                min(max(gap / interval - 1, 0.001), 60) * exp2(-Double(age) / halfLife)
            }
            return 1 + (faded.max() ?? 0)
        }
        let wanted = factor * pow(peak(halfLife: 32), 0.67) * pow(peak(halfLife: 2048), 0.25)
        return min(max(wanted, 3.2) * interval, max(15 * interval, 3))
    }

    @Test(arguments: 0..<6 as Range<UInt64>) func `has the timeouts of its definition`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let interval: Int64 = seed.isMultiple(of: 2) ? .milliseconds(50) : .seconds(10)
        let factor = Double.random(in: 1...5, using: &random)
        var baseline = try Baseline.begun("peaks factor=\(factor)", announcing: interval)
        var gaps: [Double] = []
        for _ in 0..<300 {
            let intervals = Double.random(in: random.chance(0.02) ? 2...100 : 0.5...1.5, using: &random)
            let gap = Int64(intervals * Double(interval))
            baseline.observe(after: gap)
            gaps.append(gap.seconds)
            let found = try #require(baseline.timeout()).seconds
            #expect(abs(found / timeout(after: gaps, interval: interval.seconds, factor: factor) - 1) < 1e-6)
        }
    }
}
