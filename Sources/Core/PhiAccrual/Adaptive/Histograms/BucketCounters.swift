import BinaryCoding

/// One node's counter for each bucket of all families and states.
///
/// The last three states, those of long bursts of lateness, take memory only once the node has met one of them. Most nodes never do.
struct BucketCounters: Sendable {
    /// The counters after `common`; empty while all of them are 0.
    private var rare: [ApproximateCounter] = []
    private var common = InlineArray<292, ApproximateCounter>(repeating: ApproximateCounter())

    /// The buckets that have a counter. The others are empty.
    @inline(__always) var kept: Range<Int> { 0..<common.count + rare.count }

    /// Passes the counters from a bucket on: at least to the end of its state, or none if the state has none.
    @inline(__always) func read(from bucket: Int, _ body: (Span<ApproximateCounter>) -> Void) {
        if bucket < common.count {
            body(common.span.extracting(droppingFirst: bucket))
        } else {
            body(rare.span.extracting(droppingFirst: bucket - common.count))
        }
    }

    /// The count of a bucket of `bursts`, all states added up. Mutating, because the counters would otherwise be copied.
    @inline(__always) mutating func pooledCount(ofBursts bucket: Int) -> Float {
        let (first, stride) = (Family.bursts.firstBucket(ofState: Family.bursts.firstState), Family.bursts.bucketCount)
        var count: Float = 0
        for state in 0..<(common.count - first) / stride { count += common[first + state * stride + bucket].value }
        for state in 0..<rare.count / stride { count += rare[state * stride + bucket].value }
        return count
    }

    /// Changes a counter in place. A setter would copy all of them.
    @inline(__always) mutating func change(_ bucket: Int, _ change: (inout ApproximateCounter) -> Void) {
        guard bucket >= common.count else { return change(&common[bucket]) }
        var counter = rare.isEmpty ? ApproximateCounter() : rare[bucket - common.count]
        change(&counter)
        setRare(bucket - common.count, to: counter)
    }

    @inline(never) private mutating func setRare(_ index: Int, to counter: ApproximateCounter) {
        if rare.isEmpty {
            guard counter != ApproximateCounter() else { return }
            rare = Array(repeating: ApproximateCounter(), count: GroupHistograms.bucketCount - common.count)
        }
        rare[index] = counter
    }

    @inline(__always) func values() -> LatenessCounts {
        let common = common.span
        var values = LatenessCounts(repeating: 0)
        for bucket in common.indices { values[bucket] = common[bucket].value }
        for bucket in rare.indices { values[common.count + bucket] = rare[bucket].value }
        return values
    }
}

extension BucketCounters: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        var all = InlineArray<415, ApproximateCounter>(repeating: ApproximateCounter())
        for first in [0, common.count] {
            read(from: first) { counts in for bucket in counts.indices { all[first + bucket] = counts[bucket] } }
        }
        writer.write(bytes: all.span.bytes)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        let codes = try reader.bytes()
        guard codes.count == GroupHistograms.bucketCount else {
            throw CorruptData("a histogram has the wrong number of buckets, \(codes.count)")
        }
        for (bucket, code) in codes.enumerated() { change(bucket) { $0 = ApproximateCounter(stored: code) } }
    }
}
