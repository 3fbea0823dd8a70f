import PhiArrivals

/// Continues the sequence numbers of one node where its counter turns over or starts again.
///
/// A number that falls may also be that of a heartbeat that is out of order. The time since the newest heartbeat, and the
/// numbers that follow, tell these apart.
struct NodeCounter {
    /// How many of the node's next rows decide about a number that falls.
    static let lookAhead = 8

    struct Placed {
        var sequence: Int64
        var silence = TraceRow.Silence.gap
        var isFresh = true
        var startsAgain = false
    }

    private var newest: Int64  // as the file has it
    private var time: Int64  // ns, of the newest
    private var offset: Int64 = 0  // added to each number
    private var interval = 0.0  // ns for each step; 0 while unknown
    /// By how much the newest heartbeat may have been late, in nanoseconds. So many more can follow it at once.
    private var lateness = 0.0
    /// Rows without a number since the newest. Each got the next one.
    private var unnumbered: Int64 = 0
    private var isNumbered: Bool
    /// The newest number and the offset before the counter last began anew.
    private var earlier: (newest: Int64, offset: Int64)?

    init(first row: RawRow) { (newest, time, isNumbered) = (row.sequence ?? 0, row.arrival, row.sequence != nil) }

    /// - Returns: Nil if the number falls. Then call `place(_:before:)`.
    @inline(__always) mutating func place(_ row: RawRow) -> Placed? {
        guard let number = row.sequence else {
            unnumbered += 1
            return Placed(sequence: newest &+ offset &+ unnumbered)
        }
        guard number &- 1 == newest, number > newest, unnumbered == 0, isNumbered else {
            return placeUnusual(number, row.arrival)
        }
        learn(gap: elapsed(until: row.arrival))
        (newest, time) = (number, row.arrival)
        return Placed(sequence: number &+ offset)
    }

    private mutating func placeUnusual(_ number: Int64, _ arrival: Int64) -> Placed? {
        guard isNumbered else {
            isNumbered = true
            return begin(number, at: arrival, step: 1)
        }
        guard number >= newest else { return nil }
        guard number > newest else { return Placed(sequence: number &+ offset, isFresh: false) }
        let step = Double(number) - Double(newest)
        if let earlier, step > Double(earlier.newest) / 2, step > 2 * (intervals(until: arrival) ?? 0) + 8,
            number &+ earlier.offset < newest &+ offset
        {
            return Placed(sequence: number &+ earlier.offset, isFresh: false)  // from before the counter began anew
        }
        if step > 256, interval > 0, step > 10 * ((elapsed(until: arrival) + lateness) / interval + 1) {
            // So many heartbeats cannot have been sent meanwhile.
            var placed = begin(number, at: arrival, step: 1)
            placed.startsAgain = true
            return placed
        }
        learn(gap: elapsed(until: arrival) / step)
        if Double(unnumbered) >= step { offset &+= unnumbered + 1 - (number &- newest) }
        (newest, time, unnumbered) = (number, arrival, 0)
        return Placed(sequence: number &+ offset)
    }

    /// Places a number that falls.
    ///
    /// - Parameter following: The node's next rows; fewer than `lookAhead` near the end.
    mutating func place(_ row: RawRow, before following: [RawRow]) -> Placed {
        let number = row.sequence ?? newest
        let expected = intervals(until: row.arrival)
        let turn = stepOverTurn(to: number)
        // Counters of 8 and 16 bits are so common that they need little evidence.
        if let turn, turn.range == 256 || turn.range == 65_536, turn.step < turn.range / 2 {
            let step = Double(turn.step)
            let fits = expected.map { step <= 1.25 * $0 + 4 && (number > 1 || step <= 4 || step >= 0.75 * $0) } ?? true
            if fits { return begin(number, at: row.arrival, step: turn.step) }
        }
        guard beginsAnew(number, at: row.arrival, following.filter { $0.sequence != nil }) else {
            return Placed(sequence: number &+ offset, isFresh: false)
        }
        if let turn, let expected, abs(Double(turn.step) - expected) <= 0.5 + expected / 10 {
            return begin(number, at: row.arrival, step: turn.step)
        }
        var placed = begin(number, at: row.arrival, step: 1)
        placed.startsAgain = true
        if let expected, expected > 1.5 { placed.silence = .restart }
        return placed
    }

    /// The step if the counter has as few bits as its newest number allows.
    private func stepOverTurn(to number: Int64) -> (step: Int64, range: Int64)? {
        guard number >= 0, newest < 1 << 32 else { return nil }
        let range = Int64(1) << (64 - newest.leadingZeroBitCount)
        return (number + range - newest, range)
    }

    /// Whether the rows that follow count on from this number, and not from the newest.
    private func beginsAnew(_ number: Int64, at arrival: Int64, _ following: [RawRow]) -> Bool {
        let fall = Double(newest) - Double(number)
        let isStart = (0...1).contains(number)
        let below = following.prefix { ($0.sequence ?? .max) <= newest }
        let rises = below.count { ($0.sequence ?? 0) > number }
        if let beyond = following.dropFirst(below.count).first {
            // The counter may have started again soon after its start. Then it takes its time to pass the newest.
            guard isStart, rises > 0, interval > 0, let next = beyond.sequence.map({ Double($0) }) else { return false }
            let asNew = abs(next - Double(number) - (Double(beyond.arrival) - Double(arrival)) / interval)
            return asNew + 1 < abs(next - Double(newest) - elapsed(until: beyond.arrival) / interval)
        }
        guard let last = below.last else { return isStart ? fall > 4 : fall > 1000 }
        guard rises * 2 >= below.count else { return false }
        // Heartbeats that were held up come in a burst.
        let isPaced = Double(last.arrival) - Double(arrival) >= Double(below.count) * interval / 4
        return isStart
            ? isPaced || fall > Double(Self.lookAhead) : isPaced && (below.count == Self.lookAhead || fall > 16)
    }

    private mutating func begin(_ number: Int64, at arrival: Int64, step: Int64) -> Placed {
        earlier = (newest, offset)
        offset = newest &+ offset &+ max(step, unnumbered + 1) &- number
        (newest, time, unnumbered) = (number, arrival, 0)
        return Placed(sequence: number &+ offset)
    }

    /// An outage does not count in full.
    @inline(__always) private mutating func learn(gap: Double) {
        lateness = max(0, lateness + gap - interval)
        interval = interval == 0 ? gap : interval + (min(gap, 4 * interval) - interval) / 16
    }

    @inline(__always) private func elapsed(until arrival: Int64) -> Double {
        Double(UInt64(truncatingIfNeeded: arrival &- time))
    }
    private func intervals(until arrival: Int64) -> Double? { interval > 0 ? elapsed(until: arrival) / interval : nil }
}
