import PhiArrivals

/// The wordings of a log, each with its number of lines, and with its first lines as a sample.
struct LogSample {
    struct Entry {
        let key: [UInt8]
        /// The first line.
        let example: [UInt8]
        /// The positions of the first and the last line among all lines with a time.
        var extent: ClosedRange<Int>
        var count = 0
        /// The lines that report a failure.
        var failures = 0
        /// Indices into `table`.
        var rows: [Int] = []

        var wording: Wording { Wording(key) }
        var reportsFailure: Bool { failures == count }
        /// Whether only a number tells its failures from its other lines, as in `7 jobs, 1 failed`.
        var countsFailures: Bool {
            (1..<max(1, count)).contains(failures) && key.withUnsafeBytes(StatusWords.outcome(ofSentence:)) == .failure
        }
    }

    /// In the order of their first lines.
    private(set) var entries: [Entry] = []
    private(set) var lines = 0
    /// False if most records are data, whose kinds differ only in their keys, or in what they request.
    let hasMessages: Bool
    private(set) var exchange = Exchange()
    let table: TableSample
    /// For each row of `table`, in nanoseconds.
    private(set) var times: [Int64?] = []
    /// The columns that have times.
    private(set) var timeColumns: Set<Int> = []

    static let maxWordings = 50_000
    private static let maxRowsOfWording = 20_000
    /// Beyond this size, only rare wordings get further rows, and beyond twice this size only new wordings.
    private static let maxBytes = 32 << 20
    private static let rowsOfRareWording = 200
    private static let rowsOfEachWording = 4

    /// Reads the records to their end.
    ///
    /// - Returns: Nil if they are data, and either of one kind or described by options.
    init?(_ records: inout some RecordSource, options: TraceOptions) throws(TraceError) {
        let fields = records.fields
        var reader = WordingReader()
        var indices: [[UInt8]: Int] = [:]
        var rows: [TableSample.Row] = []
        var size = 0
        var messages = 0
        while let record = try records.next() {
            guard case .fields = record else { continue }
            lines += 1
            if reader.read(fields) { messages += 1 }
            if lines == Self.maxRowsOfWording, messages == 0, entries.count == 1 { return nil }
            exchange.note(fields)
            let index = indices[reader.bytes] ?? entries.count
            if index == entries.count {
                guard index < Self.maxWordings else { continue }
                indices[reader.bytes] = index
                entries.append(
                    Entry(key: reader.bytes, example: Array(fields.line.prefix(2048)), extent: lines...lines))
            }
            entries[index].count += 1
            entries[index].extent = entries[index].extent.lowerBound...lines
            if fields.reportsFailure { entries[index].failures += 1 }
            guard entries[index].count <= Self.maxRows(atSize: size) else { continue }
            let row = TableSample.Row(fields)
            entries[index].rows.append(rows.count)
            rows.append(row)
            size += row.size
        }
        hasMessages = messages * 2 > lines
        guard hasMessages || entries.count > 1 && (options.nodeColumn ?? options.statusColumn) == nil else {
            return nil
        }
        table = TableSample(rows, of: fields)
        // The choice of columns explains why times cannot be read.
        let thinned = table.subset(Array(stride(from: 0, to: rows.count, by: rows.count / 2000 + 1)))
        guard let time = try? TimeChoice(thinned, options: options) else { return nil }
        times = time.arrival.times(in: table)
        timeColumns = time.taken
    }

    private static func maxRows(atSize size: Int) -> Int {
        if size < maxBytes { return maxRowsOfWording }
        return size < 2 * maxBytes ? rowsOfRareWording : 1
    }

    /// Whether its lines are rows: they have equally many cells, and neither the levels nor the punctuation of messages.
    var isTable: Bool {
        let widths = entries.lazy.map { $0.example.withUnsafeBytes { $0.hasOnlyCells ? $0.wordCount : nil } }
        return !table.fields.words.isEmpty && widths.allSatisfy { $0 != nil && $0 == widths[0] }
    }

    func count(of wordings: [Int]) -> Int { wordings.reduce(0) { $0 + entries[$1].count } }

    /// The rows of these wordings in the order of the file, as far as the sample has all their lines.
    func rows(of wordings: [Int]) -> [Int] {
        let cut = wordings.map { entries[$0] }.filter { $0.rows.count < $0.count }
        let horizon = cut.compactMap(\.rows.last).min() ?? table.count
        return wordings.flatMap { entries[$0].rows.prefix { $0 <= horizon } }.sorted()
    }

    /// The first rows, which must show the pace of these wordings. Wordings that come again and again may be many nodes, and so
    /// get more rows. Lines that nearly all differ need few.
    func rowsToExamine(of wordings: [Int]) -> [Int] {
        let rows = rows(of: wordings)
        let areRepeated = rows.count >= Self.rowsOfEachWording * wordings.count
        return Array(rows.prefix(areRepeated ? 3 * Self.maxRowsOfWording : 2000))
    }

    /// The sets of wordings that are equal but for the word at one position.
    ///
    /// - Parameter mayVary: Whether a word may be that one.
    func neighbours(among wordings: [Int], where mayVary: ((String) -> Bool)? = nil) -> [[Int]] {
        // The hash of a wording is the sum over its words, so that each can be left out by a subtraction.
        var rests: [(hash: Int, index: Int32, position: Int32)] = []
        for index in wordings {
            let hashes = entries[index].key.split(separator: UInt8(ascii: " ")).enumerated().map { position, word in
                var hasher = Hasher()
                hasher.combine(position)
                word.withUnsafeBytes { hasher.combine(bytes: $0) }
                return hasher.finalize()
            }
            let sum = hashes.reduce(0, &+)
            for (position, hash) in hashes.enumerated().prefix(2 * LogMessage.maxWords) {
                rests.append((sum &- hash, Int32(index), Int32(position)))
            }
        }
        rests.sort { ($0.hash, $0.position, $0.index) < ($1.hash, $1.position, $1.index) }
        var sets: [[Int]] = []
        var remaining = rests[...]
        while let first = remaining.first {
            let same = remaining.prefix { $0.hash == first.hash && $0.position == first.position }
            remaining = remaining[same.endIndex...]
            guard same.count > 1 else { continue }
            sets.append(
                same.map { Int($0.index) }.filter { mayVary?(entries[$0].wording.words[Int(first.position)]) ?? true })
        }
        return sets.filter { $0.count > 1 }.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// Divides the wordings into the sets that chains of neighbours connect.
    func families(of wordings: [Int], joining neighbours: [[Int]]) -> [[Int]] {
        var parents = Array(entries.indices)
        func root(_ index: Int) -> Int {
            var index = index
            while parents[index] != index {
                parents[index] = parents[parents[index]]
                index = parents[index]
            }
            return index
        }
        for set in neighbours {
            let first = root(set[0])
            for index in set {
                let other = root(index)
                parents[other] = first
            }
        }
        return Dictionary(grouping: wordings, by: root).values.sorted { $0[0] < $1[0] }
    }
}

extension UnsafeRawBufferPointer {
    fileprivate var hasOnlyCells: Bool {
        let hasLevel = split(whereSeparator: \.isPadding).contains { LogLevel(.init(rebasing: $0)) != nil }
        return !hasLevel && !contains { $0.isOne(of: "=[{") } && !has(": ") && !has(", ")
    }
}
