/// The buckets in which profile files count lateness. The models of layouts before `StateLayout.oneHistogram` have them too.
///
/// A table begins with buckets for early heartbeats, one for each octave. One bucket for a lateness within ±1/64 follows. Then come two
/// buckets for each octave up to 1/16, four up to 4, two up to 128, and one bucket for the rest.
struct ProfileBuckets {
    /// The upper edge of each bucket except the last one, in intervals.
    private let edges: [Double]

    /// The buckets of the table `last`. Its unit is slightly more than an interval, so that no edge lies exactly where a heartbeat
    /// arrives after a lost one.
    static let gaps = ProfileBuckets(early: 6, unit: 1.05)

    /// The buckets of the tables `schedule` and `bursts`, whose unit grows with the deviation of the gaps.
    static func scaled(deviation: Double) -> ProfileBuckets {
        ProfileBuckets(early: 1, unit: max(deviation, 3e-3).squareRoot())
    }

    private init(early: Int, unit: Double) {
        var edges = (0..<early).reversed().map { -Double(1 << $0) / 64 }
        var octave = 1.0 / 64
        while octave < 128 {
            let parts: [Double] = (1.0 / 16..<4).contains(octave) ? [1, 1.25, 1.5, 1.75] : [1, 1.5]
            edges += parts.map { $0 * octave }
            octave *= 2
        }
        self.edges = (edges + [octave]).map { $0 * unit }
    }

    var count: Int { edges.count + 1 }

    func bucket(of lateness: Double) -> Int { edges.firstIndex { lateness < $0 } ?? edges.count }

    /// A lateness within a bucket, in intervals. The first and the last bucket are open, and stand for their only edge.
    /// - Parameter share: 0 gives the lower edge, and 1 the upper edge.
    func lateness(inBucket bucket: Int, at share: Double = 0.5) -> Double {
        let lower = edges[max(0, bucket - 1)]
        let upper = edges[min(bucket, edges.count - 1)]
        return lower + share * (upper - lower)
    }

    /// The model's histogram for these counts. A new node's scale is its interval, so the lateness keeps its value.
    func histogram(of counts: [Float]) -> LatenessHistogram {
        var histogram = LatenessHistogram()
        for (bucket, count) in counts.enumerated() where count > 0 {
            histogram.add(count, at: Lateness(lateness(inBucket: bucket)))
        }
        return histogram.limited(toGaps: LatenessHistogram.capacity)
    }
}
