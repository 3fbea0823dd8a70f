import PhiCMath

/// The fitted distribution of a node's next gap. It gives φ, and every policy chooses its threshold on it.
///
/// Hayashibara et al. fit a normal distribution. Real delays have much heavier tails, and several modes if heartbeats get lost. So the
/// share of gaps beyond each edge comes from the node's histogram, in three parts:
///
/// 1. Where the histogram has enough gaps, the share is counted.
/// 2. The two longest gaps may be accidents, so a Pareto tail takes their place. Outages do not shape that tail. They are only
///    counted, from the third on.
/// 3. A thousand gaps say nothing about one gap in a million. So a prior with an even heavier tail is added, which fades with age.
///
/// Source of φ: Hayashibara et al., “The φ accrual failure detector”, SRDS 2004, “Calculating φ”.
struct GapDistribution: Sendable {
    private typealias Histogram = LatenessHistogram

    /// The share of gaps that end later than each edge. It is above 0, at most 1, and never rises.
    private var shares = InlineArray<63, Float>(repeating: 0)
    /// The part of those shares that outages make up, for each edge from `outageEdge` on.
    private var outageShares = InlineArray<13, Float>(repeating: 0)
    private let pace: Pace

    /// This edge is at 16 scales, just beyond the default maximum timeout.
    private static let outageEdge = 50
    /// The tail replaces at most this many gaps.
    static let gapsInTail: Float = 2
    /// This part of a gap is added to the tail, because what was never seen is still possible.
    private static let unseenGaps: Float = 0.25
    /// Estimating the exponent from each node's few late gaps (Hill's estimator) gives no better timeouts on recordings.
    private static let tailExponent: Float = 3
    private static let priorExponent: Float = 1.5
    /// The prior has this many punctual gaps, and half a gap that is late.
    static let punctualPriorGaps: Float = 10
    private static let latePriorGaps = Histogram.edges.map { 0.5 * powf(1 + 2 * max(0, $0), -priorExponent) }
    /// The prior stops fading after this many gaps, so that a fixed threshold settles at a fixed timeout.
    private static let maxAge: Float = 50_000

    /// - Parameter age: The number of gaps that the node has had.
    init(_ histogram: borrowing LatenessHistogram, pace: Pace, age: Int) {
        assert(pace.isKnown, "lateness needs an interval")
        self.pace = pace
        let counts = histogram.counts.span
        let total = histogram.total + Self.punctualPriorGaps

        // Count the gaps beyond each edge, from the longest to the shortest: first the outages, and then the others.
        var outages: Float = 0
        for edge in (Self.outageEdge...Histogram.lastEdge).reversed() {
            outages += counts[edge + 1]
            outageShares[edge - Self.outageEdge] = max(0, outages - Self.gapsInTail) / total
        }
        var later: Float = 0
        var tailEdge = Self.outageEdge
        for edge in (Histogram.punctualEdge...Self.outageEdge).reversed() {
            shares[edge] = (later + Self.unseenGaps) / total
            if later <= Self.gapsInTail { tailEdge = edge }
            later += counts[edge]
        }
        shares[0] = (later + Self.punctualPriorGaps) / total

        let fallPerEdge = exp2f(-Self.tailExponent / Float(Histogram.edgesPerOctave))
        for edge in tailEdge..<Histogram.lastEdge { shares[edge + 1] = fallPerEdge * shares[edge] }

        // Add the outages, and then the prior. Every outage ends later than all edges before `outageEdge`.
        //
        // A fixed threshold needs a fit for each heartbeat, so the fit must be fast. The three loops are separate, so that the
        // compiler can vectorise them. Each share of outages is first read into a constant, which spares a copy of the array.
        let shareOfAllOutages = outageShares[0]
        for edge in 0..<Self.outageEdge { shares[edge] += shareOfAllOutages }
        for edge in Self.outageEdge...Histogram.lastEdge {
            let outageShare = outageShares[edge - Self.outageEdge]
            shares[edge] += outageShare
        }
        let weightOfPrior = 1 / max(total, min(Float(age), Self.maxAge))
        let prior = Self.latePriorGaps
        for edge in shares.indices { shares[edge] = min(1, shares[edge] + weightOfPrior * prior[edge]) }
    }

    // MARK: φ

    /// How suspicious a silence is: `φ = −log₁₀ P(gap > silence)`. It is finite, at least 0, and never falls as the silence grows.
    /// - Parameter silence: The time since the last arrival.
    func phi(after silence: Nanoseconds) -> Double {
        let share = share(laterThan: lateness(after: max(0, silence)))
        return share < 1 ? -log10(share) : 0
    }

    /// The silence at which φ reaches a threshold.
    func silence(untilPhi threshold: Double) -> Nanoseconds {
        pace.silence(until: lateness(exceededBy: pow(10, -threshold)))
    }

    private func lateness(after silence: Nanoseconds) -> Double {
        (Double(silence) - Double(pace.interval.nanoseconds)) / Double(pace.scale.nanoseconds)
    }

    // MARK: Thresholds

    /// The lateness at which the sum of waiting and of the price of mistakes is smallest. Shares fall in steps, so the sum has several
    /// local minima, and all edges are compared.
    ///
    /// - Parameters:
    ///   - price: What a mistake costs, in intervals of waiting.
    ///   - maximum: The level's maximum timeout. Waiting for a gap beyond it would avoid no mistake.
    func cheapestLateness(atPrice price: Float, within maximum: TimeSpan) -> Lateness {
        let edges = Histogram.edges
        let shares = shares.span
        var cheapest = Histogram.punctualEdge
        var lowestCost = Float.infinity
        let lastCandidate = edge(covering: maximum)
        for edge in Histogram.punctualEdge...lastCandidate {
            let cost = edges[edge] * pace.meanStretch + price * shares[edge]
            guard cost < lowestCost else { continue }
            cheapest = edge
            lowestCost = cost
        }
        let costOfLastBucket = edges[Histogram.lastEdge] * pace.meanStretch
        if let end = endOfLastBucket(within: maximum), costOfLastBucket < lowestCost { return end }
        return edges[cheapest]
    }

    /// The lateness that a share of the gaps exceeds, apart from outages beyond the maximum timeout. No timeout avoids those, so they
    /// must not lengthen it.
    func lateness(allowing share: Float, within maximum: TimeSpan) -> Lateness {
        let outages = outageShares[max(0, edge(covering: maximum) - Self.outageEdge)]
        if let end = endOfLastBucket(within: maximum), outages > share { return end }
        let found = Lateness(lateness(exceededBy: Double(share) + Double(outages)))
        return min(found, Histogram.edges[Histogram.lastEdge])
    }

    /// The last bucket has no edge. But while its gaps keep coming, as between the bursts of a worker, the peak says where they end.
    private func endOfLastBucket(within maximum: TimeSpan) -> Lateness? {
        let end = (min(pace.timeoutCoveringPeak, maximum) - pace.interval) / pace.scale
        return end > Histogram.edges[Histogram.lastEdge] ? end : nil
    }

    /// The first edge that covers a silence even at the narrowest scale.
    private func edge(covering silence: TimeSpan) -> Int {
        let bucket = Histogram.bucket(of: silence / pace.interval - 1)
        return min(max(bucket, Histogram.punctualEdge), Histogram.lastEdge)
    }

    // MARK: Between the edges

    private func share(laterThan lateness: Double) -> Double {
        let edges = Histogram.edges
        let bucket = edges.firstIndex { Double($0) >= lateness } ?? edges.count
        return segment(ofBucket: bucket).share(at: lateness)
    }

    private func lateness(exceededBy share: Double) -> Double {
        let shares = shares.span
        // Shares never rise, so the search may begin at either end. Thresholds usually lie in the tail.
        var bucket = shares.count
        while bucket > 0, Double(shares[bucket - 1]) < min(1, share) { bucket -= 1 }
        return segment(ofBucket: bucket).lateness(at: min(1, share))
    }

    private func segment(ofBucket bucket: Int) -> Segment {
        // Every gap is longer than no time at all.
        let start = bucket == 0 ? Segment.Point(lateness: lateness(after: 0), share: 1) : point(atEdge: bucket - 1)
        guard bucket > Histogram.lastEdge else { return Segment(start: start, end: point(atEdge: bucket)) }
        // Beyond the last edge, the share falls as the prior does.
        let fall = exp2(-Double(Self.priorExponent))
        return Segment(start: start, end: Segment.Point(lateness: 2 * start.lateness, share: fall * start.share))
    }

    private func point(atEdge edge: Int) -> Segment.Point {
        Segment.Point(lateness: Double(Histogram.edges[edge]), share: Double(shares[edge]))
    }
}

/// How the share falls between two points: as a power of the lateness, or along a straight line where the lateness is not positive.
private struct Segment {
    struct Point {
        let lateness: Double
        let share: Double
    }
    let start: Point
    let end: Point

    private var slope: Double { (end.share - start.share) / (end.lateness - start.lateness) }
    private var exponent: Double { log(end.share / start.share) / log(end.lateness / start.lateness) }

    func share(at lateness: Double) -> Double {
        guard start.lateness > 0 else { return start.share + slope * (lateness - start.lateness) }
        return start.share * pow(lateness / start.lateness, exponent)
    }

    func lateness(at share: Double) -> Double {
        assert(end.share < start.share, "a flat segment has no inverse")
        guard start.lateness > 0 else { return start.lateness + (share - start.share) / slope }
        return start.lateness * pow(share / start.share, 1 / exponent)
    }
}
