import PhiAccrual

/// The last absences of something that goes away again and again. They decide whether it is down, however short each of them is.
///
/// > What flaps is *down* if it has been away for most of the time since the first of its last five absences.
///
/// The present absence is the fifth. Five absences that add up to less than the wait of an alert are not enough.
package struct RecentAbsences: Hashable, Sendable {
    /// So many absences in a row are a loop.
    package static let countOfLoop = 5
    /// What is up for this long begins a new series.
    package static let longestBreak = Duration.seconds(300)

    /// At most the four before the present one, the oldest first.
    package private(set) var ended: [Range<Instant>] = []

    package init() {}

    /// Whether an absence that begins at this instant belongs to a new series.
    package func isOver(at instant: Instant) -> Bool {
        ended.last.map { instant - $0.upperBound >= Self.longestBreak } ?? true
    }

    package mutating func add(from start: Instant, to end: Instant) {
        if isOver(at: start) { ended = [] }
        let start = max(start, ended.last?.upperBound ?? start)
        ended = ended.suffix(Self.countOfLoop - 2) + [start..<max(start, end)]
    }

    /// When the present absence makes it down; nil if that absence is no part of a loop.
    /// - Parameter isStop: A stop may be for good, as at a scale-down. So it counts only if the earlier absences were most of the time.
    package func downAt(ifAwaySince instant: Instant, isStop: Bool = false, wait: Duration) -> Instant? {
        guard ended.count == Self.countOfLoop - 1, !isOver(at: instant) else { return nil }
        let start = max(instant, ended[ended.count - 1].upperBound)
        let away = ended.reduce(Duration.zero) { $0 + ($1.upperBound - $1.lowerBound) }
        let up = start - ended[0].lowerBound - away
        if isStop, up >= away { return nil }
        return start + max(up - away, wait - away, .zero)
    }
}
