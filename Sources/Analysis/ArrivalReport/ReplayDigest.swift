import PhiAccrual
import PhiCMath
import PhiEvaluation

/// What the report of a replay needs of its gaps. Its size depends on the number of nodes, and not on the length of the trace.
package struct ReplayDigest {
    /// The gaps of all nodes that ended in a span of time.
    struct Period {
        var longest = 0.0, shortest = Double.infinity  // s
        var phi: Double?
        var timeouts = (sum: 0.0, count: 0)  // s
        var thresholds = (sum: 0.0, count: 0)  // of φ
        var mistakes = 0
        /// The longest gap and the highest φ among the false suspicions.
        var longestMistake = 0.0
        var phiOfMistakes = 0.0

        mutating func merge(_ other: Period) {
            (longest, shortest, mistakes) = (
                max(longest, other.longest), min(shortest, other.shortest), mistakes + other.mistakes
            )
            longestMistake = max(longestMistake, other.longestMistake)
            phiOfMistakes = max(phiOfMistakes, other.phiOfMistakes)
            if let reached = other.phi { phi = max(phi ?? 0, reached) }
            timeouts = (timeouts.sum + other.timeouts.sum, timeouts.count + other.timeouts.count)
            thresholds.sum += other.thresholds.sum
            thresholds.count += other.thresholds.count
        }
    }
    struct Mistake {
        var node: String
        var gap: JudgedGap
        /// The oldest first.
        var before: [JudgedGap]
    }
    /// The gaps of one node. They cannot count its outages: one that ends with a restart, or never, has no gap.
    struct Node {
        var gaps = 0, lost: Int64 = 0, mistakes = 0
        var seconds = 0.0, longest = 0.0  // s
        /// Of its last gap, in seconds.
        var timeout: Double?

        mutating func add(_ gap: JudgedGap) {
            gaps += 1
            lost = lost.addingSaturated(gap.lost)
            seconds += gap.seconds
            longest = max(longest, gap.seconds)
            timeout = gap.timeout
            if gap.ending == .mistake { mistakes += 1 }
        }
    }
    private(set) var nodes: [String: Node] = [:]
    package var silences = SilentPhi()
    private(set) var start: Int64?  // ns
    /// Doubles when the periods are used up.
    private(set) var periodLength = 1e-3  // s
    private(set) var periods: [Int: Period] = [:]
    /// Those with the longest gaps, the longest first.
    private(set) var mistakes: [Mistake] = []
    /// Numbers of gaps by the logarithm of their length.
    private var lengths: [Int: Int] = [:]
    private var lastGaps: [String: [JudgedGap]] = [:]
    /// The last late gap of each node that is still suspected: trust may return some heartbeats later.
    private var lateGaps: [String: Mistake] = [:]

    static let maxMistakes = 50
    private static let maxPeriods = 512.0
    private static let gapsBefore = 5
    private static let resolution = 0.001

    package init() {}

    package mutating func add(_ gap: JudgedGap, of node: String) {
        start = start ?? gap.end
        nodes[node, default: Node()].add(gap)
        let time = time(of: gap)
        while time / periodLength >= Self.maxPeriods {
            periodLength *= 2
            periods = periods.reduce(into: [:]) { $0[$1.key / 2, default: Period()].merge($1.value) }
        }
        var period = Period(
            longest: gap.seconds, shortest: gap.seconds, phi: gap.phi, timeouts: gap.timeout.map { ($0, 1) } ?? (0, 0),
            thresholds: gap.thresholdPhi.map { ($0, 1) } ?? (0, 0))
        if gap.ending == .mistake {
            let late = gap.isLate ? gap : lateGaps[node]?.gap ?? gap
            period.mistakes = 1
            period.longestMistake = late.seconds
            period.phiOfMistakes = late.phi ?? 0
        }
        periods[Int(time / periodLength), default: Period()].merge(period)
        lengths[Int((log(max(1e-9, gap.seconds)) / Self.resolution).rounded()), default: 0] += 1
        var before = lastGaps.removeValue(forKey: node) ?? []
        if gap.isLate { lateGaps[node] = Mistake(node: node, gap: gap, before: before) }
        if let ending = gap.ending, let late = lateGaps.removeValue(forKey: node), ending == .mistake {
            mistakes.insert(late, at: mistakes.count { $0.gap.seconds >= late.gap.seconds })
            if mistakes.count > Self.maxMistakes { mistakes.removeLast() }
        }
        if before.count == Self.gapsBefore { before.removeFirst() }
        before.append(gap)
        lastGaps[node] = before
    }

    /// Seconds since the first gap.
    func time(of gap: JudgedGap) -> Double { max(0, gap.end.subtractingSaturated(start ?? 0)).seconds }

    /// Ascending lengths in seconds, each with the share of gaps that are at least as long.
    var survival: [(length: Double, share: Double)] {
        let all = lengths.values.reduce(0, +)
        var rest = all
        return lengths.sorted { $0.key < $1.key }.map { logarithm, count in
            defer { rest -= count }
            return (exp(Double(logarithm) * Self.resolution), Double(rest) / Double(all))
        }
    }
}
