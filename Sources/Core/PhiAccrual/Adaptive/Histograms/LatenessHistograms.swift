import BinaryCoding

/// Number of heartbeats in each bucket of all families and states.
typealias LatenessCounts = InlineArray<415, Float>

/// Lateness of one node's heartbeats: a histogram for each family and state.
///
/// A histogram of lateness counts the mistakes of every rule “suspect α scales after the centre”, for all α at once.
struct LatenessHistograms: Sendable {
    // Sums over the counted heartbeats, in intervals: of the schedule's centre, and of the scale that two families
    // share. As `Float` they would lose a thousandth of each summand.
    private var centres: Double = 0
    private var scales: Double = 0
    private(set) var counts = BucketCounters()
    /// Number of heartbeats counted.
    private(set) var total: UInt32 = 0

    /// Halving lets old heartbeats fade. Halving at a quarter of this makes timeouts longer on the worst recording.
    private static let halvedAt: UInt32 = 65_536

    /// The histogram of a family, all states added up.
    @inline(always) func pooled(_ family: Family) -> InlineArray<46, Float> {
        var pooled = InlineArray<46, Float>(repeating: 0)
        for state in family.states {
            counts.read(from: family.firstBucket(ofState: state)) { counts in
                let counts = counts.extracting(first: min(pooled.count, family.bucketCount))
                for bucket in counts.indices { pooled[bucket] += counts[bucket].value }
            }
        }
        return pooled
    }

    /// One bucket of `pooled(.bursts)`.
    @inline(__always) mutating func pooledCount(ofBursts bucket: Int) -> Float { counts.pooledCount(ofBursts: bucket) }

    /// Mean timeout of the rule “`lateness` scales after the centre”, in intervals: its intercept and slope.
    /// - Parameters:
    ///   - centre: When the schedule expects the next heartbeat, in intervals. It is part of the mean.
    ///   - scale: The scale of that heartbeat, in intervals. It is part of the mean.
    func meanTimeout(_ family: Family, nextCentre centre: Float, scale: Float) -> (intercept: Float, slope: Float) {
        let count = Double(total + 1)
        let meanScale = Float((scales + Double(scale)) / count)
        switch family {
        case .last: return (1, Family.lastScale)
        case .schedule: return (Float((centres + Double(centre)) / count), meanScale)
        case .bursts: return (1, meanScale)
        }
    }

    /// - Parameters:
    ///   - buckets: For each family, the index among all buckets.
    ///   - centre: When the schedule expected the heartbeat, in intervals.
    ///   - scale: In intervals.
    @inline(__always) mutating func tally(_ buckets: InlineArray<3, Int>, centre: Float, scale: Float) {
        total += 1
        // Knuth's multiplicative hash of the count: the bits of one heartbeat do not predict those of the next.
        let random = (total &* 2_654_435_769) >> 8
        for family in buckets.indices { counts.change(buckets[family]) { $0.increment(random: random) } }
        centres += Double(centre)
        scales += Double(scale)
        if total >= Self.halvedAt { halve() }
    }

    private mutating func halve() {
        var roundsUp = false
        for bucket in counts.kept { counts.change(bucket) { $0.halve(roundsUp: &roundsUp) } }
        total /= 2
        centres /= 2
        scales /= 2
    }

    /// Number of heartbeats in this bucket of `last`, and in all later ones.
    func count(from first: Int) -> Float {
        var sum: Float = 0
        counts.read(from: 0) { counts in
            for bucket in first..<Family.last.bucketCount { sum += counts[bucket].value }
        }
        return sum
    }
}

// MARK: Stored state

extension LatenessHistograms: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(counts)
        writer.write(total)
        writer.write(centres)
        writer.write(scales)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        counts = try reader.state()
        total = try reader.integer(in: 0...Self.halvedAt - 1)
        centres = try reader.double(in: 0 ... .greatestFiniteMagnitude)
        scales = try reader.double(in: 0 ... .greatestFiniteMagnitude)
    }
}
