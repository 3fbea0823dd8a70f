import PhiAccrual
import Testing

@testable import PhiEvaluation

@Suite struct `The element of a rank` {
    private func element(ofRank rank: Int, in numbers: [Double]) -> Double {
        let weight = 1 / Double(numbers.count)
        return numbers.map { WeightedNumber(value: $0, weight: weight) }.value(atWeight: Double(rank + 1) * weight)
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func `is the one that sorting finds`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let special = [0, 1, 1.0.nextUp, .leastNonzeroMagnitude, .infinity]
        let numbers = (0...seed * 10).map { _ in
            Bool.random(using: &random) ? special[Int(random.next() % 5)] : Double.random(in: 0..<3, using: &random)
        }
        #expect(numbers.indices.map { element(ofRank: $0, in: numbers) } == numbers.sorted())
    }

    @Test(arguments: [0, 1e-12, 1e-6, 1]) func `is found among many that differ only in their last bits`(width: Double)
    {
        var random = SplitMix64(seed: 1)
        let numbers = (0..<5000).map { _ in 1 + width * Double.random(in: 0..<1, using: &random) }
        let (sorted, ranks) = (numbers.sorted(), [0, 1, 2500, 4999])
        #expect(ranks.map { element(ofRank: $0, in: numbers) } == ranks.map { sorted[$0] })
    }
}
