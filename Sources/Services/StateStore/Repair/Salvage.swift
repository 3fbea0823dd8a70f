import PhiCSQLite

/// Copies every intact row of a database into a new one.
///
/// SQLite stops a scan at the first damaged page. But a search for a later key takes another way through the table's tree, so the scan
/// can go on behind the damage. Only the rows on damaged pages are lost, and those that can be reached only through such a page.
struct Salvage {
    /// Beyond so many damaged places in one table, the rest of it is given up.
    private static let maxGaps = 10_000

    private let source: Database
    private let target: Database

    /// - Parameters:
    ///   - omitted: Tables that stay empty.
    ///   - isExclusive: Whether to shut other programs out. SQLite then needs no room on the disk to read the source.
    /// - Returns: The tables that may have lost rows; nil if not even the list of tables can be read.
    static func copy(_ path: String, to newPath: String, omitting omitted: Set<String> = [], isExclusive: Bool = false)
        throws -> Set<String>?
    {
        let salvage = Salvage(source: try Database(path: path), target: try Database(path: newPath))
        // With this, SQLite also reads a file that is too short, and skips the tables whose definitions are damaged.
        try salvage.source.execute("PRAGMA writable_schema = ON")
        if isExclusive { _ = try unlessDamaged { try salvage.source.execute("PRAGMA locking_mode = EXCLUSIVE") } }
        guard let version = try salvage.schemaVersion() else { return nil }
        try salvage.target.execute("PRAGMA auto_vacuum = INCREMENTAL")
        try Schema.migrate(salvage.target, at: newPath, to: version)
        return try salvage.target.write { target in
            Set(try Schema.tables(in: target).filter { try !omitted.contains($0) && !salvage.copy(table: $0) })
        }
    }

    /// Nil if the damage prevents the result. Other errors, such as those of a full disk, are passed on.
    private static func unlessDamaged<Result>(_ body: () throws -> Result?) throws -> Result? {
        do { return try body() } catch let error where StoreDamage.explains(error) { return nil }
    }

    private func schemaVersion() throws -> Int? {
        let queries = ["SELECT count(*) FROM \(Schema.versions)", "PRAGMA user_version"]
        let numbers = try queries.compactMap { query in try Self.unlessDamaged { try source.integer(of: query) } }
        return numbers.first { (1...Int64(DatabaseHeader.version)).contains($0) }.map { Int($0) }
    }

    /// - Returns: Whether the table was whole.
    private func copy(table: String) throws -> Bool {
        var columns: [String] = []
        try target.run("SELECT name FROM pragma_table_info(?)", [.text(table)]) {
            columns.append("[\($0.text(at: 0))]")
        }
        var scan = Scan(table: table, columns: columns, source: source, target: target)
        // Most tables count their rows from 1, and a search from far below would step over all of them.
        try scan.copy(Int64.min...(-1))
        try scan.copy(0...Int64.max)
        return try scan.isWhole && isSound(table)
    }

    /// A page may have lost rows and still be readable. SQLite's maps of free and used pages have no rows, so they do not count.
    /// The scan has read every page of the table, so a page that cannot be read at all belongs to an index, which is built anew.
    private func isSound(_ table: String) throws -> Bool {
        var findings: [Substring] = []
        let ended: Void? = try Self.unlessDamaged {
            try source.run("PRAGMA quick_check(\(table))") { findings += $0.text(at: 0).split(separator: "\n") }
        }
        let harmless = ["ptr map", "ptrmap", "btreeInitPage", "*** in database"]
        return ended != nil && findings.allSatisfy { line in line == "ok" || harmless.contains { line.contains($0) } }
    }

    /// The copying of one table.
    private struct Scan {
        let table: String
        let columns: [String]
        let source: Database
        let target: Database
        var isWhole = true

        mutating func copy(_ keys: ClosedRange<Int64>) throws {
            var low = keys.lowerBound
            for _ in 0..<Salvage.maxGaps {
                let forward = try copy(from: low, to: keys.upperBound, order: "ASC")
                guard forward.hasFailed else { return }
                isWhole = false
                let next = try readableKey(after: max(low, forward.lastKey ?? low), upTo: keys.upperBound)
                // The search has probably passed some intact rows.
                _ = try copy(from: low, to: next ?? keys.upperBound, order: "DESC")
                guard let next else { return }
                low = next
            }
        }

        /// Searches in steps that double.
        private mutating func readableKey(after start: Int64, upTo end: Int64) throws -> Int64? {
            for exponent in 0..<Int64(63) {
                let (key, hasOverflowed) = start.addingReportingOverflow(1 << exponent)
                guard !hasOverflowed, key <= end else { return nil }
                if try !copy(from: key, to: end, order: "ASC LIMIT 1").hasFailed { return key }
            }
            return nil
        }

        private mutating func copy(from low: Int64, to high: Int64, order: String) throws -> (
            lastKey: Int64?, hasFailed: Bool
        ) {
            let names = columns.joined(separator: ",")
            let query = "SELECT rowid, \(names) FROM \(table) WHERE rowid BETWEEN ? AND ? ORDER BY rowid \(order)"
            let insertion = "INSERT OR IGNORE INTO \(table) VALUES (\(columns.map { _ in "?" }.joined(separator: ",")))"
            var lastKey: Int64?
            var hasDamagedRow = false
            let ended: Void? = try Salvage.unlessDamaged {
                try source.run(query, [.integer(low), .integer(high)]) { row in
                    lastKey = row.integer(at: 0)
                    guard row.isIntact(from: 1) else { return hasDamagedRow = true }
                    try target.run(insertion, (1..<row.columnCount).map(row.value))
                }
            }
            if hasDamagedRow { isWhole = false }
            return (lastKey, ended == nil)
        }
    }
}

extension Row {
    fileprivate func value(at column: Int32) -> StoredValue {
        switch type(at: column) {
        case SQLITE_INTEGER: .integer(integer(at: column))
        case SQLITE_TEXT: .text(text(at: column))
        default: .bytes(Array(content(at: column)))
        }
    }
}
