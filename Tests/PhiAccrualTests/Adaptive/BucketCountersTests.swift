import BinaryCoding
import Testing

@testable import PhiAccrual

@Suite struct `The counters of a node` {
    @Test func `keep the states of long bursts only once one of them is met`() {
        let firstRare = Family.bursts.firstBucket(ofState: 7)
        var counters = BucketCounters()
        counters.change(firstRare - 1) { $0.increment(random: 0) }
        counters.change(firstRare) { _ = $0.decrement() }
        #expect(counters.kept == 0..<firstRare)
        counters.change(firstRare) { $0.increment(random: 0) }
        #expect(counters.kept == 0..<GroupHistograms.bucketCount)
    }

    @Test func `add up to the sum of their values`() {
        for code in UInt8.min ... .max {
            let counters = [ApproximateCounter(stored: code), ApproximateCounter(stored: 3)]
            let sum = ApproximateCounter.sum(of: counters.span)
            #expect(Float(sum) == counters[0].value + 3)
        }
    }

    @Test(arguments: [292, 415]) func `count as plain ones do, also after they were stored`(buckets: Int) throws {
        var (counters, random) = (BucketCounters(), SplitMix64(seed: 1))
        var plain = Array(repeating: ApproximateCounter(), count: GroupHistograms.bucketCount)
        for _ in 0..<50_000 {
            let (bucket, bits) = (Int.random(in: 0..<buckets, using: &random), UInt32(random.next() >> 32))
            counters.change(bucket) { $0.increment(random: bits) }
            plain[bucket].increment(random: bits)
        }
        var writer = BinaryWriter()
        writer.write(counters)
        var reader = BinaryReader(writer.bytes[...])
        let restored: BucketCounters = try reader.state()
        let values = restored.values()
        #expect(plain.indices.map { values[$0] } == plain.map(\.value))
        #expect(restored.kept == 0..<buckets)
    }
}
