import PhiBasics

/// How a trace was read, so that its user can see whether that is what the file means.
package struct TraceSummary: Hashable, Sendable {
    /// Columns by their names, or by their numbers from 1 if they have none.
    package struct Columns: Hashable, Sendable {
        /// One, or those of its parts, such as the date and the time of day.
        package var time: [String]
        /// None if all rows belong to one node.
        package var node: [String]
        package var sequence: String?
        package var sent: String?
        package var status: String?
        package var ignored: [String]

        package init(
            time: [String], node: [String], sequence: String? = nil, sent: String? = nil, status: String? = nil,
            ignored: [String]
        ) {
            self.time = time
            self.node = node
            self.sequence = sequence
            self.sent = sent
            self.status = status
            self.ignored = ignored
        }
    }

    /// The kinds of message in a log, by their fixed words.
    package struct Messages: Hashable, Sendable, Encodable {
        package struct Kind: Hashable, Sendable, Encodable {
            package var message: String
            package var lines: Int

            package init(message: String, lines: Int) {
                self.message = message
                self.lines = lines
            }
        }
        package var heartbeat: String
        /// The most notable ones.
        package var leftOut: [Kind] = []

        package init(heartbeat: String, leftOut: [Kind] = []) {
            self.heartbeat = heartbeat
            self.leftOut = leftOut
        }

        private enum CodingKeys: String, CodingKey {
            case heartbeat
            case leftOut = "left_out"
        }
    }

    /// Rows with the same fixed words that are no heartbeats.
    package struct LeftOut: Hashable, Sendable, Encodable {
        package let example: String
        package let reason: DropReason
        package var rows = 0

        package init(example: String, reason: DropReason, rows: Int = 0) {
            self.example = example
            self.reason = reason
            self.rows = rows
        }
    }

    /// A column with few values that Phi has not used. The shares are those of a sample.
    package struct UnusedColumn: Hashable, Sendable, Encodable {
        package struct Value: Hashable, Sendable, Encodable {
            package let text: String
            package let share: Double

            package init(text: String, share: Double) {
                self.text = text
                self.share = share
            }
        }
        package let column: String
        /// The number of its values.
        package let different: Int
        /// The most frequent ones.
        package let values: [Value]

        package init(column: String, different: Int, values: [Value]) {
            self.column = column
            self.different = different
            self.values = values
        }
    }

    package var file: String  // the given path, or “standard input”
    /// For programs, such as `table`.
    package var format: String
    /// For people, such as “table with semicolons”.
    package var title: String
    /// Nil if the file is no text.
    package var encoding: String?
    /// Nil if the format has none to choose.
    package var columns: Columns?
    /// Nil unless the times are numbers in a column.
    package var unit: TimeUnit?
    /// The number of arrivals.
    package var rows = 0
    package var dropped: [DropReason: Int] = [:]
    /// The first row that counted.
    package var example = ""
    /// The most frequent of the rows that did not.
    package var leftOut: [LeftOut] = []
    package var unused: [UnusedColumn] = []
    /// Values that counted as heartbeats, although they may be failures. The column has no name if each column is a node.
    package var unknownStatuses: UnusedColumn?
    /// In order of their first heartbeats, and then those that have never answered.
    package var nodes: [NodePace] = []
    /// Arrivals that are duplicates or out of order, from which detectors learn nothing.
    package var repeated = 0
    /// The column that was taken for sequence numbers because of its values alone.
    package var guessedSequence: String?
    /// How often a counter started again, other than by turning over.
    package var restarts = 0
    package var wasSorted = false
    /// Nil unless Phi chose among the kinds of message in a log.
    package var messages: Messages?
    /// Signs that the file was misread, so that no result can be trusted. Each is one sentence.
    package var doubts: [String] = []
    /// Lesser doubts.
    package var remarks: [String]
    package var warnings: [String] {
        let advice = "name the statuses of success with --success-values, or use --status-column none"
        return doubts + remarks
            + (unknownStatusClause.map { ["\($0), and counted such rows as heartbeats: \(advice)"] } ?? [])
    }

    package init(file: String, format: String, title: String, remarks: [String]) {
        self.file = file
        self.format = format
        self.title = title
        self.remarks = remarks
    }

    /// Says which values may be failures; nil if Phi knows all statuses.
    package var unknownStatusClause: String? {
        guard let unknown = unknownStatuses else { return nil }
        let values =
            unknown.values.map { quoted($0.text) } + (unknown.different > unknown.values.count ? ["others"] : [])
        let place = unknown.column.isEmpty ? "the columns of the nodes" : "the column \(quoted(unknown.column))"
        return "Phi does not know whether \(values.joined(separator: " or ")) in \(place) means a failure"
    }

    /// Warns of a node that seems to be silent for years. A device without a battery for its clock starts in 1970 or 2000.
    package mutating func checkClocks() {
        let year = 365 * 86_400.0
        guard let node = nodes.first(where: { $0.longestGap > year && $0.longestGap > 1000 * ($0.usualGap ?? year) })
        else {
            return
        }
        remarks.append(
            "\(quoted(node.name)) is silent for \(counted(Int(node.longestGap / year), "year")): "
                + "if it wrote the earlier rows before its clock was set, remove them")
    }

    /// Says which lines of a log were taken for heartbeats; nil if there was no choice.
    package var choice: String? {
        messages.map {
            "Phi took the lines like \(quoted($0.heartbeat, limit: 120)) for heartbeats. To select other lines, use --pattern."
        }
    }

    /// The lines of a report.
    package var facts: [(name: String, value: String)] {
        let format = title + (encoding.flatMap { $0 == "UTF-8" ? nil : ", \($0)" } ?? "")
        var used = "\(rows - repeated) used" + (wasSorted ? " after sorting" : "")
        if let droppedRows { used += "; dropped: \(droppedRows)" }
        if restarts > 0 { used += "; counters started again \(counted(restarts, "time"))" }
        guard let columns else { return [("format", format), ("rows", used)] }
        let roles = [
            ("time", Self.list(columns.time, " + ") + (unit.map { " in \($0)" } ?? "")),
            ("node", columns.node.isEmpty ? "none" : Self.list(columns.node)),
            ("sequence", columns.sequence.map { quoted($0) } ?? "none"), ("sent", columns.sent.map { quoted($0) }),
            ("status", columns.status.map { quoted($0) }),
            ("ignored", columns.ignored.isEmpty ? nil : Self.list(columns.ignored)),
        ]
        let named = roles.compactMap { role, text in text.map { "\(role) \($0)" } }
        return [("format", format), ("columns", named.joined(separator: "; ")), ("rows", used)]
    }

    /// Nil if there are none.
    package var droppedRows: String? {
        var parts = DropReason.allCases.compactMap { reason in dropped[reason].map(reason.phrase) }
        if repeated > 0 { parts.append("\(repeated) duplicate or out of order") }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }

    private static func list(_ names: [String], _ separator: String = ", ") -> String {
        names.prefix(6).map { quoted($0) }.joined(separator: separator)
            + (names.count > 6 ? ", and \(names.count - 6) more" : "")
    }
}

// Every key is always present.
extension TraceSummary: Encodable {
    private enum Keys: String, CodingKey {
        case file, format, encoding, columns, unit, warnings, messages, example
        case leftOut = "rows_left_out"
        case unused = "unused_columns"
        case isDoubtful = "doubtful"
        case used = "rows_used"
        case dropped = "rows_dropped"
        case restarts = "counter_restarts"
        case wasSorted = "sorted"
    }

    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Keys.self)
        try object.encode(file, forKey: .file)
        try object.encode(format, forKey: .format)
        try object.encode(encoding, forKey: .encoding)
        try object.encode(columns, forKey: .columns)
        try object.encode(unit?.rawValue, forKey: .unit)
        try object.encode(rows - repeated, forKey: .used)
        let counts =
            DropReason.allCases.map { ($0.rawValue, dropped[$0] ?? 0) } + [("duplicate_or_out_of_order", repeated)]
        try object.encode(Dictionary(uniqueKeysWithValues: counts), forKey: .dropped)
        try object.encode(restarts, forKey: .restarts)
        try object.encode(wasSorted, forKey: .wasSorted)
        try object.encode(warnings, forKey: .warnings)
        try object.encode(messages, forKey: .messages)
        try object.encode(example, forKey: .example)
        try object.encode(leftOut, forKey: .leftOut)
        try object.encode(unused, forKey: .unused)
        try object.encode(!doubts.isEmpty, forKey: .isDoubtful)
    }
}

extension TraceSummary.Columns: Encodable {
    private enum Keys: String, CodingKey { case time, node, sequence, sent, status, ignored }

    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Keys.self)
        try object.encode(time, forKey: .time)
        try object.encode(node, forKey: .node)
        try object.encode(sequence, forKey: .sequence)
        try object.encode(sent, forKey: .sent)
        try object.encode(status, forKey: .status)
        try object.encode(ignored, forKey: .ignored)
    }
}
