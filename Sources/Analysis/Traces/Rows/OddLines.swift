import PhiArrivals

/// Counts the lines that cannot be read. A few are skipped, with a warning. Many show that the file is misread.
struct OddLines {
    private var count = 0
    private var first: TraceError?
    /// Those before the last line that could be read. The others may be a footer.
    private var amongRows = 0
    private var readable = 0

    @inline(__always) mutating func noteReadable() {
        readable += 1
        amongRows = count
    }

    /// - Throws: The first error, as soon as there are far too many.
    mutating func note(_ error: TraceError) throws(TraceError) {
        count += 1
        var first = first ?? error
        first.isOfOneLine = false
        self.first = first
        if count > 1000 + readable { throw first }
    }

    /// Call it after the last line.
    ///
    /// - Throws: The first error, if there are too many.
    func warning() throws(TraceError) -> String? {
        guard let first else { return nil }
        guard count * 2 <= readable, amongRows * 10 <= readable, count <= 20 + readable / 100 else { throw first }
        let place = first.line.map { "line \($0): " } ?? ""
        let dropped = count == 1 ? "1 row was dropped;" : "\(count) rows were dropped; the first is"
        return "\(dropped) \(place)\(first.explanation)"
    }
}
