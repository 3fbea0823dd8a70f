import PhiAccrual

/// A set of instants from 1970 on, in Unix nanoseconds.
struct Spans: Hashable, Sendable {
    /// In order. None is empty, and no two touch.
    private(set) var ranges: [Range<Int64>] = []

    var isEmpty: Bool { ranges.isEmpty }

    init() {}

    init(_ first: Spans, _ second: Spans) {
        for range in (first.ranges + second.ranges).sorted(by: { $0.lowerBound < $1.lowerBound }) {
            add(from: range.lowerBound, to: range.upperBound)
        }
    }

    mutating func add(from start: Int64, to end: Int64) {
        var (start, end) = (max(0, start), end)
        guard start < end else { return }
        let first = firstIndex(endingAfter: start - 1)
        var last = first
        while last < ranges.count, ranges[last].lowerBound <= end {
            (start, end) = (min(start, ranges[last].lowerBound), max(end, ranges[last].upperBound))
            last += 1
        }
        ranges.replaceSubrange(first..<last, with: CollectionOfOne(start..<end))
    }

    mutating func remove(from instant: Int64) {
        let first = firstIndex(endingAfter: instant)
        guard first < ranges.count else { return }
        let start = ranges[first].lowerBound
        ranges.removeSubrange(first...)
        add(from: start, to: instant)
    }

    /// Removes the ranges that are over at this instant.
    mutating func remove(endedBy instant: Int64) { ranges.removeFirst(firstIndex(endingAfter: instant)) }

    /// Calls `body` with the parts of a range, in order, and with whether each is in this set.
    func divide(_ range: Range<Int64>, _ body: (Range<Int64>, _ isInside: Bool) -> Void) {
        var start = range.lowerBound
        for span in ranges[firstIndex(endingAfter: start)...] {
            let inside = span.clamped(to: range)
            guard !inside.isEmpty else { break }
            body(start..<inside.lowerBound, false)
            body(inside, true)
            start = inside.upperBound
        }
        body(start..<range.upperBound, false)
    }

    func firstIndex(endingAfter instant: Int64) -> Int { ranges.partitioningIndex(where: { $0.upperBound > instant }) }
}
