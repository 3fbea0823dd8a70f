import PhiArrivals
import PhiBasics

/// Sorts rows by arrival. Beyond its capacity it writes sorted runs to a temporary file, and merges them.
///
/// Rows with the same time keep their order, or are reversed with the others if the file has the newest first.
struct RowSorter {
    /// Rows in memory: 32 MiB.
    static let standardCapacity = 1 << 20
    private static let rowsPerRead = 2048

    private struct Run {
        var unread: Range<Int>  // bytes of `disk`
        var rows: [RawRow] = []
        var position = 0  // in `rows`
    }

    private(set) var count = 0
    /// The number of rows that are earlier than the row before them, and of those that are later.
    private(set) var falls = 0
    private var rises = 0
    private var last: Int64?
    private var isReversed: Bool?  // decided by the first run

    private let capacity: Int
    private var rows: [RawRow] = []
    private let disk = ScratchFile()
    private var runs: [Run] = []
    /// The runs that have rows left, with the earliest last. There are at most a few thousand.
    private var heads: [(arrival: Int64, run: Int)] = []
    private var given = 0

    init(capacity: Int) { self.capacity = max(1, capacity) }

    /// The share of the rows that `next` gave, 0 ... 1.
    var share: Double { Double(given) / Double(max(1, count)) }

    @inline(__always) mutating func add(_ row: RawRow) throws(TraceError) {
        if let last {
            if row.arrival < last { falls += 1 } else if row.arrival > last { rises += 1 }
        }
        last = row.arrival
        if rows.count == capacity { try writeRun() }
        rows.append(row)
        count += 1
    }

    /// Call it after the last `add`.
    mutating func finish() throws(TraceError) {
        guard !runs.isEmpty else { return sort() }
        try writeRun()
        rows = []
        if isReversed == true { runs.reverse() }
        for run in runs.indices where try refill(run) { enqueue(run) }
    }

    /// - Returns: Nil at the end.
    @inline(__always) mutating func next() throws(TraceError) -> RawRow? {
        guard given < count else { return nil }
        given += 1
        return runs.isEmpty ? rows[given - 1] : try merged()
    }

    private mutating func sort() {
        let isReversed = self.isReversed ?? (falls > rises)
        self.isReversed = isReversed
        guard falls > 0 else { return }
        if isReversed { rows.reverse() }
        rows.sort { $0.arrival < $1.arrival }
    }

    private mutating func writeRun() throws(TraceError) {
        sort()
        let (disk, start) = (disk, disk.length)
        try rows.withUnsafeBufferPointer { rows throws(TraceError) in try disk.append(UnsafeRawBufferPointer(rows)) }
        runs.append(Run(unread: start..<disk.length))
        rows.removeAll(keepingCapacity: true)
    }

    /// - Returns: Whether the run had more rows.
    private mutating func refill(_ run: Int) throws(TraceError) -> Bool {
        let (disk, unread, size) = (disk, runs[run].unread, MemoryLayout<RawRow>.stride)
        let count = min(Self.rowsPerRead, unread.count / size)
        let blank = RawRow(RecordedArrival(node: .empty, arrival: 0), node: 0)
        var rows = Array(repeating: blank, count: count)
        try rows.withUnsafeMutableBufferPointer { rows throws(TraceError) in
            _ = try disk.read(into: UnsafeMutableRawBufferPointer(rows), at: unread.lowerBound)
        }
        runs[run] = Run(unread: (unread.lowerBound + count * size)..<unread.upperBound, rows: rows)
        return count > 0
    }

    private mutating func enqueue(_ run: Int) {
        let head = (arrival: runs[run].rows[runs[run].position].arrival, run: run)
        heads.insert(head, at: heads.partitioningIndex { $0 < head })
    }

    private mutating func merged() throws(TraceError) -> RawRow {
        let run = heads.removeLast().run
        let row = runs[run].rows[runs[run].position]
        runs[run].position += 1
        let hasMore = runs[run].position < runs[run].rows.count ? true : try refill(run)
        if hasMore { enqueue(run) }
        return row
    }
}
