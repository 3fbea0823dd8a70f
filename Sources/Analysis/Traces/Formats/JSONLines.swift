import PhiArrivals

/// One JSON object on each line, as from `journalctl -o json`, Docker, or a structured log.
struct JSONLines: LineFormat {
    private var journal: JournalColumns?
    /// The key of the messages, if only its values show that.
    private var messageKey: [UInt8]?

    var description: FormatDescription {
        FormatDescription(key: "json_lines", title: "JSON Lines", mayHaveKinds: true)
    }

    /// How to convert a document that begins with these bytes.
    static func advice(for document: [UInt8]) -> String {
        let start = "write one object for each arrival on a line of its own"
        guard document.withUnsafeBytes({ $0.has(#""resultType""#) }) else {
            return start + ", for example with jq -c '.items[]' FILE if the list of arrivals is called items"
        }
        return start + "; for this answer of Prometheus, use "
            + "jq -c '.data.result[] | .metric as $m | .values[] | {time: .[0], node: $m.instance, ($m.__name__ // \"value\"): .[1]}' FILE"
    }

    init?(head: TraceHead, options: TraceOptions) throws(TraceError) {
        let fields = RecordFields()
        let lines = head.meanings { line in
            fields.clear()
            let text = Self.stripped(line)
            let opens = text.starts(with: "{") || text.spells("[") || text.starts(with: "[{")
            let isList = text.starts(with: "[") && text.last == UInt8(ascii: "]") && text.has(",")
            return (
                isObject: JSONObject.read(text, into: fields), opens: opens, hasList: isList || opens && text.has("[")
            )
        }
        let count = lines.count(where: \.isObject)
        if lines.count == 1
            ? lines[0].hasList : lines.first?.opens == true && !lines[0].isObject && count * 2 < lines.count
        {
            throw TraceError(
                "the file is JSON, but not JSON Lines: \(Self.advice(for: Array(head.lines.prefix(8).joined())))")
        }
        guard count > 0, count * 2 >= lines.count else { return nil }
        journal = JournalColumns(head.lines)
        if fields.sentences.isEmpty { messageKey = Self.keyOfSentences(in: head, fields) }
    }

    /// Messages are long and differ in length, as names and times do not.
    private static func keyOfSentences(in head: TraceHead, _ fields: RecordFields) -> [UInt8]? {
        let columns = fields.names.indices
        let rows = head.meanings { line in
            fields.clear()
            _ = JSONObject.read(stripped(line), into: fields)
            return columns.map { fields[$0].wordCount }
        }
        let found = columns.first { column in
            let lengths = rows.map { $0[column] }
            return lengths.median ?? 0 >= 5 && Set(lengths).count >= 3
        }
        return found.map { Array(fields.names[$0].utf8) }
    }

    /// `journalctl -o json-seq` puts a record separator before each object.
    static func stripped(_ line: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer { line.stripped(of: " \t\u{1E}") }

    func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) -> Record {
        let text = Self.stripped(line)
        guard text.starts(with: "{") else { return text.stripped(of: "[],").isRemark ? .nothing : .dropped(.otherKind) }
        journal?.begin(fields)
        guard JSONObject.read(text, into: fields) else {
            return .dropped(fields.mayBeTorn ? .incomplete : .unreadable)
        }
        journal?.finish(fields)
        if fields.sentences.isEmpty, let column = messageKey?.withUnsafeBytes({ fields.column(named: $0) }) {
            fields.sentences = [column]
        }
        LogMessage.judge(object: fields)
        return .fields
    }
}

/// What the fields of systemd's journal mean.
///
/// Source: systemd.journal-fields(7).
struct JournalColumns {
    private static let time = "__REALTIME_TIMESTAMP"
    /// They number the entries of the whole journal, or use other clocks.
    private static let misleading = [
        "__SEQNUM", "__MONOTONIC_TIMESTAMP", "_SOURCE_REALTIME_TIMESTAMP", "_SOURCE_MONOTONIC_TIMESTAMP",
        "_SOURCE_BOOTTIME_TIMESTAMP",
    ]

    /// - Parameter objects: The first ones of a file.
    /// - Returns: Nil if they are no entries of the journal.
    init?(_ objects: [[UInt8]]) {
        guard objects.contains(where: { $0.contains("\"\(Self.time)\"".utf8) }) else { return nil }
    }

    /// Before an entry is read.
    func begin(_ fields: RecordFields) {
        guard fields.names.isEmpty else { return }
        let names = [Self.time, "_HOSTNAME"] + Self.misleading + ["MESSAGE"]
        for name in names { _ = Array(name.utf8).withUnsafeBytes(fields.column(named:)) }
        fields.assign(.time, to: 0, unit: .microseconds)
        fields.assign(.node, to: 1)
    }

    /// After it was read.
    func finish(_ fields: RecordFields) { for index in Self.misleading.indices { fields[2 + index] = .empty } }
}
