import PhiBasics
import PhiBinaryCoding

/// The runs of a job that have begun and not ended. Times are Unix nanoseconds.
///
/// When a run hangs, cron starts the next one beside it. If the pings have identifiers, the end of one run leaves the other open.
struct OpenRuns: Hashable, Sendable {
    struct Run: Hashable, Sendable {
        /// Nil if its start had no identifier. All such starts are one run.
        let id: UInt64?
        /// Further starts do not move the deadline, or a job that crashes and starts again would never be found.
        var firstStart: Int64
        var lastStart: Int64
        var deadline: Int64
    }

    /// The oldest first.
    private(set) var runs: [Run] = []

    /// A further run replaces the newest one, because the older runs reach their deadlines first.
    static let maxCount = 32

    var firstToExpire: Run? { runs.min { $0.deadline < $1.deadline } }

    /// Call `updateDeadlines` next.
    /// - Returns: When the same run was started before; nil if it is new.
    mutating func start(_ id: UInt64?, at now: Int64) -> Int64? {
        if let index = runs.firstIndex(where: { $0.id == id }) { return exchange(&runs[index].lastStart, with: now) }
        if runs.count == Self.maxCount { runs.removeLast() }
        runs.append(Run(id: id, firstStart: now, lastStart: now, deadline: now))
        return nil
    }

    /// Ends the run with this identifier. A client may send the identifier with only one of its two pings, so a missing one matches any.
    /// - Returns: How long the run took; nil if it was not open.
    mutating func end(_ id: UInt64?, at now: Int64) -> Int64? {
        let exact = runs.firstIndex { $0.id == id }
        guard let index = exact ?? runs.lastIndex(where: { $0.id == nil || id == nil }) else { return nil }
        return max(0, now.subtractingSaturated(runs.remove(at: index).lastStart))
    }

    /// - Returns: The runs that it has removed.
    mutating func remove(where isOver: (Run) -> Bool) -> [Run] {
        let removed = runs.filter(isOver)
        runs.removeAll(where: isOver)
        return removed
    }

    mutating func updateDeadlines(_ deadline: (Run) -> Int64) {
        for index in runs.indices { runs[index].deadline = deadline(runs[index]) }
    }

    /// Runs that seem to begin in the future begin now. Call `updateDeadlines` next.
    mutating func followClockSetBack(to now: Int64) {
        for index in runs.indices where now < runs[index].firstStart {
            runs[index].firstStart = now
            runs[index].lastStart = now
        }
    }
}

extension OpenRuns.Run {
    private static let second: Int64 = 1_000_000_000

    /// Whether the run has probably ended in a time in which no detector listened.
    /// - Parameter usual: The median and a high value of the durations of earlier runs; nil if there were none.
    func mayHaveEnded(from start: Int64, to end: Int64, usual: ClosedRange<Int64>?) -> Bool {
        guard start < deadline else { return false }
        guard let usual else {
            // The run may end at any time. A short downtime is unlikely to hit that, and the retries of a ping bridge it.
            let limit = deadline.subtractingSaturated(firstStart)
            return end.subtractingSaturated(start) > max(60 * Self.second, limit / 10)
        }
        // The downtime must cover a fair part of the time in which such runs end.
        let spread = max(usual.upperBound.subtractingSaturated(usual.lowerBound), usual.upperBound / 5, Self.second)
        let earliest = lastStart.addingSaturated(usual.lowerBound).subtractingSaturated(spread)
        let latest = lastStart.addingSaturated(usual.upperBound).addingSaturated(spread)
        return min(end, latest).subtractingSaturated(max(start, earliest)) > spread / 10
    }
}

extension OpenRuns: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(runs.count))
        for run in runs {
            writer.write(run.id) { $0.write($1) }
            for time in [run.firstStart, run.lastStart, run.deadline] { writer.write(time) }
        }
    }

    /// Earlier layouts have at most one run, without an identifier.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.maxCount))) {
            let run = Run(
                id: try reader.runID(), firstStart: try reader.integer(), lastStart: try reader.integer(),
                deadline: try reader.integer())
            runs.append(run)
        }
    }
}

extension BinaryReader {
    mutating func runID() throws(CorruptData) -> UInt64? {
        guard layout >= JobLayout.runs else { return nil }
        return try optional { reader throws(CorruptData) in try reader.integer() }
    }
}
