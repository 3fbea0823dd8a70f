/// One number for each bucket or edge of a state, and padding up to a whole number of vectors.
///
/// All families have rows of this length, so the compiler turns a loop over a row into a few vector instructions without checks.
/// Read a constant row through its `span`: each subscript of the row itself would copy all of it.
typealias BucketRow = InlineArray<48, Float>

extension InlineArray<48, Float> {
    /// The counts of one state among those of all families. The rest of the row is 0.
    @inline(__always) init(_ counts: Span<Float>, of family: Family, inState state: Int) {
        let first = family.firstBucket(ofState: state)
        let own = counts.extracting(first..<first + family.bucketCount)
        self.init(repeating: 0)
        for bucket in 0..<Swift.min(Self.count, own.count) { self[bucket] = own[bucket] }
    }
}

extension Span<Float> {
    @inline(__always) var sum: Float {
        var sum: Float = 0
        for index in indices { sum += self[index] }
        return sum
    }
}
