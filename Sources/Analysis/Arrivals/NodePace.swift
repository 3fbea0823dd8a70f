import PhiBasics

/// How regularly one node was heard. Gaps are seconds, and instants are nanoseconds.
package struct NodePace: Hashable, Sendable {
    package var name: String
    package private(set) var heartbeats = 0
    package var failedChecks = 0
    /// When the first of the checks has failed that came before its first heartbeat.
    package var failedSince: Int64?
    package private(set) var firstArrival: Int64 = 0
    package private(set) var longestGap = 0.0
    package private(set) var startOfLongestGap: Int64 = 0
    package private(set) var lastArrival: Int64 = 0
    private var gaps = LengthTally()
    private var lastGap = 0.0
    /// How many gaps were like the one before them.
    private var repeatedGaps = 0
    /// Whether its rows have sequence numbers.
    package var isNumbered = false
    /// Whether a check has found it down since its last heartbeat.
    package var isDown = false
    /// Whether it sends each heartbeat several times; nil until two of its rows are close together.
    package var sendsCopies: Bool?

    /// Fewer heartbeats may have or lack a pace by chance.
    package static let minHeartbeats = 10

    package init(name: String) { self.name = name }

    /// - Parameter endsGap: False if the silence before it had a known cause, such as a restart.
    package mutating func add(_ arrival: Int64, endsGap: Bool = true) {
        if heartbeats == 0 {
            firstArrival = arrival
        } else if endsGap {
            add(gap: max(0, arrival.subtractingSaturated(lastArrival)).seconds)
        }
        heartbeats += 1
        lastArrival = arrival
        isDown = false
    }

    private mutating func add(gap: Double) {
        gaps.add(gap)
        if gap > longestGap {
            longestGap = gap
            startOfLongestGap = lastArrival
        }
        if Self.isSteady(gap, beside: lastGap) { repeatedGaps += 1 }
        lastGap = gap
    }

    package static func isSteady(_ gap: Double, beside other: Double) -> Bool {
        gap > 0 && abs(gap - other) <= other / 4
    }

    /// The median.
    package var usualGap: Double? { gaps.quantile(0.5) }
    package var gapP99: Double? { gaps.quantile(0.99) }

    /// Whether most of its gaps are within half of the usual gap, are like the gap before them, or are explained by failed checks.
    /// A third of the gaps between random rows are so, and half of those of two nodes under one name. Rows with a long series of
    /// sequence numbers come from one sender, however irregular that is.
    package var keepsPace: Bool {
        guard let usualGap, gaps.count > 1 else { return false }
        let usual = gaps.count { $0 > 0 && abs($0 - usualGap) <= usualGap / 2 } - 1
        let explained = max(usual, repeatedGaps) + failedChecks
        return explained * 10 >= (gaps.count - 1) * 6 || isNumbered && heartbeats >= Self.minHeartbeats
    }
}
