import PhiBasics

/// What a failed check says about its node. A lost ping has no round trip, which a living node can cause too.
enum CheckFailure { case down, lostPing }

/// Finds a word of failure or a negative round trip in any column, whatever else that column holds.
struct FailureMarks {
    /// The first column in which it has found one.
    private(set) var usedColumn: Int?
    /// Beside a word of success, further words mean a failure, such as `unknown`.
    private var withWords: [(column: Int, hasSuccess: Bool, meaning: CheckFailure)] = []
    private var withRoundTrips: [Int] = []

    init() {}

    /// - Parameter nodes: The node of each row of the sample; nil if there is one.
    init(among columns: [TableSample.Column], in fields: RecordFields, nodes: [Int?]?) {
        // The reader of logs has already judged each word in its sentence.
        for cells in columns where !fields.words.contains(cells.index) {
            // Failures may be so rare that the sample has only successes.
            let hasSuccess = cells.values.contains { $0.withUnsafeBytes(StatusWords.successes.contains) }
            let hasFailure = cells.values.contains { $0.withUnsafeBytes(StatusWords.failures.contains) }
            let meaning: CheckFailure = cells.hasFailedReadings ? .lostPing : .down
            if hasSuccess || hasFailure { withWords.append((cells.index, hasSuccess, meaning)) }
        }
        withRoundTrips = columns.filter { cells in
            if cells.name.isRoundTrip { return true }
            guard cells.hasLoneNegative else { return false }
            guard cells.name.isAnonymous else { return cells.name.time == .against || cells.name.unit != nil }
            guard let nodes else { return !cells.approachesNegative }
            // A node that has it in every row may just lack that measurement.
            let signs = cells.map { $0.isNegative ? 1 : 0 }
            return Set(NodeChoice.joined(nodes, signs)).count > Set(nodes).count
        }.map(\.index)
    }

    @inline(__always) mutating func failure(in fields: RecordFields) -> CheckFailure? {
        let word = withWords.first { column, hasSuccess, _ in
            hasSuccess ? StatusWords.isFailure(fields[column]) : StatusWords.failures.contains(fields[column])
        }
        let found = word?.column ?? withRoundTrips.first { fields[$0].isNegative }
        usedColumn = usedColumn ?? found
        return found == nil ? nil : word?.meaning ?? .lostPing
    }
}

extension TableSample.Column {
    /// Whether one negative number stands among positive ones. A measurement that can be negative has several, and some near zero.
    var hasLoneNegative: Bool { values.count > 2 && negatives.count == 1 && !map(NumberStyle.wholeNumber).contains(0) }
    var negatives: [[UInt8]] { values.filter { $0.withUnsafeBytes { $0.isNegative } } }

    /// Whether its readings reach the negative one in their usual steps, and from below the median. A mark such as -1 comes abruptly.
    var approachesNegative: Bool {
        let readings = map { Double(String(decoding: $0, as: UTF8.self).replacing(",", with: ".")) }.compactMap(\.self)
        let pairs = zip(readings, readings.dropFirst())
        let usualStep = pairs.filter { $0 > 0 && $1 > 0 }.map { abs($0 - $1) }.median ?? 0
        let beside = pairs.filter { ($0 < 0) != ($1 < 0) }.map { max($0, $1) }
        guard let farthest = beside.max(), let negative = readings.min() else { return false }
        return farthest - negative < min(3 * usualStep, (readings.filter { $0 > 0 }.median ?? 0) - farthest)
    }
}
