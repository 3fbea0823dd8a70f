import PhiAccrual
import PhiRequests

/// The definition of availability: it sorts each instant of some nodes into one column.
///
/// The first of these that applies decides:
/// 1. The node is not watched: the instant counts nowhere.
/// 2. The node is paused.
/// 3. The detector cannot judge: the instant is unknown, unless a held silence has proved to be an outage.
/// 4. The node's verdict: trusted, suspected, or left. A suspected node that the detector has dropped stays suspected.
///
/// An outage is a suspicion with time in the column `suspected`. A pause or a restart of the detector does not split it.
struct AvailabilityTally {
    private enum Column: Int, CaseIterable { case trusted, suspected, paused, left, unknown }

    private let buckets: Int
    /// For each column, the nanoseconds in each bucket. Those of a large fleet exceed 64 bits.
    private var times: [Double]
    private var outages = 0
    private var longestOutage: Int64 = 0  // ns

    /// - Parameter buckets: At least 1.
    init(buckets: Int) {
        self.buckets = buckets
        times = Array(repeating: 0, count: Column.allCases.count * buckets)
    }

    /// - Parameter outage: Called with the beginning and the end of each outage, in order.
    /// - Returns: The node's suspected time in nanoseconds; nil if it was not watched in the window.
    mutating func add(
        _ node: NodeTimeline, at level: UInt8, in window: AvailabilityWindow,
        outage: (Int64, Int64?) -> Void = { _, _ in }
    ) -> Int64? {
        var suspected: Int64?
        node.forEachCondition(at: level) { condition, began, ended in
            let (start, end) = (max(began, window.start), min(ended ?? .max, window.end))
            guard start < end, condition != .unwatched else { return }
            let column: Column = condition == .trusted ? .trusted : condition == .left ? .left : .suspected
            let time = add(start..<end, to: column, of: node, in: window)
            suspected = (suspected ?? 0) + (column == .suspected ? time : 0)
            guard column == .suspected, time > 0 else { return }
            outages += 1
            longestOutage = max(longestOutage, time)
            outage(began, ended)
        }
        return suspected
    }

    /// - Returns: The time that went to the column.
    private mutating func add(
        _ range: Range<Int64>, to column: Column, of node: NodeTimeline, in window: AvailabilityWindow
    ) -> Int64 {
        var time: Int64 = 0
        node.pauses.divide(range) { part, isPaused in
            guard !isPaused else {
                return window.split(part) { bucket, length, _ in self[.paused, bucket] += Double(length) }
            }
            node.heldOutages.divide(part) { part, isHeldOutage in
                window.split(part) { bucket, length, blind in
                    let unknown = isHeldOutage && column == .suspected ? 0 : blind
                    self[column, bucket] += Double(length - unknown)
                    self[.unknown, bucket] += Double(unknown)
                    time += length - unknown
                }
            }
        }
        return time
    }

    private subscript(column: Column, bucket: Int) -> Double {
        get { times[column.rawValue * buckets + bucket] }
        set { times[column.rawValue * buckets + bucket] = newValue }
    }

    mutating func add(_ other: AvailabilityTally) {
        for index in times.indices { times[index] += other.times[index] }
        outages += other.outages
        longestOutage = max(longestOutage, other.longestOutage)
    }

    func row(withBar hasBar: Bool) -> AvailabilityAnswer.Row {
        var row = AvailabilityAnswer.Row(seconds: columns { Self.seconds($0.reduce(0, +)) })
        row.outages = outages
        row.longestOutageSeconds = Self.seconds(Double(longestOutage))
        if hasBar { row.bar = columns { $0.map(Self.seconds) } }
        return row
    }

    private func columns<Value>(_ value: (ArraySlice<Double>) -> Value) -> AvailabilityAnswer.Times<Value> {
        func of(_ column: Column) -> Value { value(times.dropFirst(column.rawValue * buckets).prefix(buckets)) }
        return .init(
            trusted: of(.trusted), suspected: of(.suspected), paused: of(.paused), left: of(.left),
            unknown: of(.unknown))
    }

    /// Rounded to microseconds, which keeps the JSON short.
    static func seconds(_ nanoseconds: Double) -> Double { (nanoseconds / 1000).rounded() / 1e6 }
}

/// The known part of a range of time, in buckets, and when in it the detector could not judge. Times are Unix nanoseconds.
struct AvailabilityWindow {
    /// Where each bucket begins, and where the last one ends. Buckets outside the known time are empty.
    private let edges: [Int64]
    private let blind: Spans
    /// The blind time before each range of `blind`, and in all of them.
    private var blindBeforeRange: [Int64] = [0]
    private var blindBeforeEdge: [Int64] = []

    var start: Int64 { edges[0] }
    var end: Int64 { edges[edges.count - 1] }

    /// - Parameter buckets: At least 1.
    init(_ range: Range<Int64>, buckets: Int, known: ClosedRange<Int64>, blind: Spans) {
        let (start, length) = (Int128(range.lowerBound), Int128(range.upperBound) - Int128(range.lowerBound))
        edges = (0...buckets).map { index in
            min(max(Int64(start + length * Int128(index) / Int128(buckets)), known.lowerBound), known.upperBound)
        }
        self.blind = blind
        var sum: Int64 = 0
        for range in blind.ranges {
            sum += range.upperBound - range.lowerBound
            blindBeforeRange.append(sum)
        }
        blindBeforeEdge = edges.map(blindTime(before:))
    }

    private func blindTime(before instant: Int64) -> Int64 {
        let index = blind.firstIndex(endingAfter: instant)
        let part = index < blind.ranges.count ? max(0, instant - blind.ranges[index].lowerBound) : 0
        return blindBeforeRange[index] + part
    }

    /// Calls `body` for each bucket that the range reaches into, with the time in it, and the blind part of that.
    ///
    /// - Precondition: The range lies between `start` and `end`.
    func split(_ range: Range<Int64>, _ body: (_ bucket: Int, _ length: Int64, _ blind: Int64) -> Void) {
        var (start, before) = (range.lowerBound, blindTime(before: range.lowerBound))
        var edge = edges.partitioningIndex(where: { $0 > start })
        while start < range.upperBound {
            let end = min(range.upperBound, edges[edge])
            let after = end == edges[edge] ? blindBeforeEdge[edge] : blindTime(before: end)
            body(edge - 1, end - start, after - before)
            (start, before, edge) = (end, after, edge + 1)
        }
    }
}
