import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `The distribution of any histogram` {
    private static let interval: Int64 = 1_000_000_000

    /// The histogram may be empty, or have any buckets filled, with counts from a faded gap to nearly all gaps.
    private func distribution(seed: UInt64) -> GapDistribution {
        var random = SplitMix64(seed: seed)
        var counts = InlineArray<64, Float>(repeating: 0)
        for _ in 0..<Int.random(in: 0...12, using: &random) {
            let scale = [0.001, 1, 10, 1000].randomElement(using: &random) ?? 1 as Float
            counts[Int.random(in: counts.indices, using: &random)] = scale * Float.random(in: 0...8, using: &random)
        }
        let pace = Pace(interval: TimeSpan(wholeNanoseconds: Self.interval))
        return GapDistribution(
            LatenessHistogram(counts: counts), pace: pace, age: .random(in: 0...100_000, using: &random))
    }

    @Test(arguments: seeds(500, quickly: 100)) func `has a φ that never falls`(seed: UInt64) {
        let gaps = distribution(seed: seed)
        let silences = LatenessHistogram.edges.map { Int64(Double(Self.interval) * (1 + Double($0))) }
        let phis = silences.map(gaps.phi(after:))
        #expect(phis == phis.sorted())
    }

    @Test(arguments: seeds(500, quickly: 100)) func `reaches each threshold at the silence that it gives`(seed: UInt64)
    {
        let gaps = distribution(seed: seed)
        for threshold in [0.01, 0.5, 1, 2, 3, 5, 8, 12] {
            let silence = gaps.silence(untilPhi: threshold)
            // If most gaps were outages, a high threshold takes centuries, which no timestamp can hold.
            guard silence < .max / 4 else { continue }
            #expect(abs(gaps.phi(after: silence) - threshold) < 1e-3, "φ \(threshold)")
        }
    }
}
