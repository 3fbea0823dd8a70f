import PhiBinaryCoding
import PhiCMath

/// How long after the node's interval a heartbeat arrives, in units of `Pace.scale`. It is negative for an early heartbeat.
typealias Lateness = Float

/// Counts how late heartbeats were. The counts fade, so that the histogram describes roughly the last 9,000 gaps.
///
/// Bucket `k` ends at edge `k`. Bucket 0 has the early heartbeats, and bucket 1 the punctual ones. From there on, the edges double in
/// four steps, up to 128 scales. The last bucket has no upper edge.
struct LatenessHistogram: Sendable {
    private(set) var counts = InlineArray<64, Float>(repeating: 0)
    private var gapsSinceFading: UInt8 = 0

    static let punctualEdge = 1
    static let lastEdge = 62
    static let edgesPerOctave = 4.0
    private static let edgeOfOneScale = 34.0
    /// The number of gaps in which a count halves.
    static let halfLife: Float = 6000
    /// The sum that the counts approach.
    static var capacity: Float { halfLife / logf(2) }
    /// All counts fade at once after this many gaps, so that most heartbeats touch only one bucket.
    private static let gapsPerFading: UInt8 = 32
    /// A smaller count is dropped. Otherwise it would become a subnormal number, with which processors compute slowly.
    private static let smallestCount: Float = 1e-6

    init() {}
    init(counts: InlineArray<64, Float>) { self.counts = counts }

    // MARK: Edges

    /// The lateness at each edge.
    static let edges: [Lateness] = {
        let late = (punctualEdge...lastEdge).map { Lateness(lateness(atPosition: Double($0))) }
        return [-late[0]] + late
    }()

    /// The place of a positive lateness among the edges. For example, 3.5 is halfway between the edges 3 and 4.
    static func position(of lateness: Double) -> Double { edgeOfOneScale + edgesPerOctave * log2(lateness) }
    static func lateness(atPosition position: Double) -> Double { exp2((position - edgeOfOneScale) / edgesPerOctave) }

    @inline(always) static func bucket(of lateness: Lateness) -> Int {
        let place = position(of: Double(abs(lateness)))
        guard place > Double(punctualEdge) else { return punctualEdge }
        guard lateness > 0 else { return 0 }
        return place > Double(lastEdge) ? lastEdge + 1 : Int(Int64(saturatingRoundedUp: place))
    }

    // MARK: Counts

    var total: Float { count(fromBucket: 0) }

    func count(fromBucket first: Int) -> Float {
        let counts = counts.span
        var sum: Float = 0
        for bucket in first..<counts.count { sum += counts[bucket] }
        return sum
    }

    @inline(always) mutating func countGap(inBucket bucket: Int) {
        counts[bucket] += 1
        gapsSinceFading += 1
        guard gapsSinceFading == Self.gapsPerFading else { return }
        gapsSinceFading = 0
        multiply(by: exp2f(-Float(Self.gapsPerFading) / Self.halfLife))
    }

    /// Adds gaps that were counted elsewhere, such as those of a profile.
    mutating func add(_ count: Float, at lateness: Lateness) { counts[Self.bucket(of: lateness)] += count }

    /// A histogram of the same shape that counts as at most so many gaps.
    func limited(toGaps gaps: Float) -> LatenessHistogram {
        var limited = self
        limited.gapsSinceFading = 0
        limited.multiply(by: gaps / max(gaps, total))
        return limited
    }

    private mutating func multiply(by factor: Float) {
        for bucket in counts.indices {
            let count = factor * counts[bucket]
            counts[bucket] = count < Self.smallestCount ? 0 : count
        }
    }
}

extension LatenessHistogram: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        let counts = counts.span
        for bucket in counts.indices { writer.write(counts[bucket]) }
        writer.write(gapsSinceFading)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for bucket in counts.indices { counts[bucket] = try reader.float(in: 0...2 * Self.capacity) }
        gapsSinceFading = try reader.integer(in: 0...Self.gapsPerFading - 1)
    }
}
