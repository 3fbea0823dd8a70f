import BinaryCoding
import Testing

@testable import PhiAccrual

@Suite struct `The counters of a node` {
    @Test func `keep the states of long bursts only once one of them is met`() {
        let firstRare = Family.bursts.firstBucket(ofState: 7)
        var counters = BucketCounters()
        counters.change(firstRare - 1) { $0.increment(random: 0) }
        counters.change(firstRare) { $0 = ApproximateCounter() }
        #expect(counters.kept == 0..<firstRare)
        counters.change(firstRare) { $0.increment(random: 0) }
        #expect(counters.kept == 0..<GroupHistograms.bucketCount)
    }

    @Test func `have the values of their codes`() {
        for code in 0..<256 {
            let expected = code < 16 ? code : (16 + code % 16) << (code / 16 - 1)
            #expect(ApproximateCounter(stored: UInt8(code)).value == Float(expected))
        }
    }

    @Test(arguments: [292, 415]) func `add up a bucket of all states of bursts`(buckets: Int) {
        var counters = BucketCounters()
        for bucket in 0..<buckets { counters.change(bucket) { $0 = ApproximateCounter(stored: UInt8(bucket % 251)) } }
        let values = counters.values()
        for bucket in 0..<Family.bursts.bucketCount {
            let expected = Family.bursts.states.map { values[Family.bursts.firstBucket(ofState: $0) + bucket] }
            let count = counters.pooledCount(ofBursts: bucket)
            #expect(count == expected.reduce(0, +))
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
