import PhiCivilTime

/// Lines that begin with a time, or that are all `key=value` pairs: logs, and the output of `mosquitto_sub` or `ts`.
///
/// ```text
/// 2025-03-17T13:05:07+0000 fleet/unit-1/state on
/// Mar 17 13:05:07 unit-1 agent[812]: heartbeat seq=7
/// [pod/unit-1/agent] 2025-03-17T13:05:07Z heartbeat
/// time=2025-03-17T13:05:07Z level=info node=unit-1
/// ```
struct LogLines: LineFormat {
    private let times: TimeReader
    /// The words of a time; nil if lines have only pairs.
    private let timeWords: Int?
    private let message: LogMessage

    var description: FormatDescription { FormatDescription(key: "log", title: "log", hasFields: true) }

    init?(head: TraceHead, options: TraceOptions) throws(MalformedLine) {
        let (times, fields) = (TimeReader(options.notation), RecordFields())
        self.times = times
        let lines = head.meanings { line in
            fields.clear()
            return Look(Self.withoutColours(line, fields), times)
        }
        let rows = lines.filter { $0.timeWords > 0 }
        if lines.count(where: \.isPairs) * 2 > lines.count {
            (timeWords, message) = (nil, LogMessage())
            return
        }
        // A message may have further lines, as a stack trace does.
        guard let first = lines.firstIndex(where: { $0.timeWords > 0 }), rows.count * 10 >= lines.count,
            rows.count(where: \.isRowOfTable) * 2 < rows.count
        else { return nil }
        let counts = Dictionary(rows.map { ($0.timeWords, 1) }, uniquingKeysWith: +)
        let usual = counts.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key ?? 1
        // A table whose cells are set off by blanks has a header with a word for each.
        if first > 0, rows.count(where: { $0.words == rows[0].words }) * 10 >= rows.count * 9,
            (rows[0].words - usual + 1..<rows[0].words + 1).contains(lines[first - 1].words)
        {
            return nil
        }
        // So has one with commas whose times have an unknown end.
        if first > 0, lines[first - 1].separators > 0, rows.allSatisfy({ $0.separators == lines[first - 1].separators })
        {
            return nil
        }
        try head.refuseGaps(times)
        (timeWords, message) = (usual, LogMessage(after: rows.map(\.message)))
    }

    func read(_ line: Line, into fields: RecordFields) -> Record {
        if line.bytes.isRemark { return .nothing }
        var text = Self.withoutColours(line.bytes, fields)
        message.begin(fields)
        var level: LogLevel?
        if let timeWords {
            guard let start = Start(text, times, maxWords: timeWords) else {
                return .dropped(line.ending == .endOfFile ? .incomplete : .noTime)
            }
            (fields[0], text, level) = (start.stamp.time, start.stamp.message, start.level)
            if !start.source.isEmpty, let column = fields.column(named: ("source" as StaticString).bytes) {
                fields[column] = start.source
            }
        }
        return message.read(text, isFailure: level == .error, into: fields) ? .fields : .dropped(.otherKind)
    }

    /// Without the escape sequences of a terminal, such as `ESC[32m`.
    private static func withoutColours(_ line: UnsafeRawBufferPointer, _ fields: RecordFields) -> UnsafeRawBufferPointer
    {
        guard line.contains(0x1B) else { return line }
        var isInSequence = false
        return fields.copy(
            IteratorSequence(line.makeIterator()).lazy.filter { byte in
                defer { isInSequence = byte == 0x1B || isInSequence && (byte | 0x20) &- 97 >= 26 }
                return !isInSequence && byte != 0x1B
            })
    }

    /// The time of a line, and what may come before it.
    private struct Start {
        var level: LogLevel?
        /// Programs that merge logs write `[source]` or `source |` before each line.
        var source = UnsafeRawBufferPointer.empty
        let stamp: LineStamp

        init?(_ line: UnsafeRawBufferPointer, _ times: TimeReader, maxWords: Int = .max) {
            var line = line
            level = LogLevel(skippedIn: &line)
            if let stamp = LineStamp(line, times, maxWords: maxWords) {
                self.stamp = stamp
                return
            }
            var text = LineScanner(line)
            guard let word = text.parseWord() else { return nil }
            text.skip(anyOf: " ")
            guard word.starts(with: "[") && word.last == UInt8(ascii: "]") || text.skip("| ") else { return nil }
            (source, line) = (word.stripped(of: "[]"), text.rest)
            level = LogLevel(skippedIn: &line) ?? level
            guard let stamp = LineStamp(line, times, maxWords: maxWords) else { return nil }
            self.stamp = stamp
        }
    }

    /// What tells a line of a log from a row of a table.
    private struct Look {
        var words, separators: Int
        var timeWords = 0
        var message: [UInt8] = []
        var isRowOfTable = false
        var isPairs = false

        init(_ line: UnsafeRawBufferPointer, _ times: TimeReader) {
            (words, separators) = (line.wordCount, line.count { $0.isOne(of: ",;\t") })
            guard let stamp = Start(line, times)?.stamp else {
                var line = line
                _ = LogLevel(skippedIn: &line)
                var text = LineScanner(line)
                let first = text.parsePair()
                text.skip(anyOf: " \t")
                isPairs = first != nil && text.parsePair() != nil
                return
            }
            (timeWords, message) = (stamp.time.wordCount, Array(stamp.message))
            guard !stamp.isInBrackets else { return }
            var (text, hasOnlyNumbers) = (LineScanner(stamp.rest), true)
            while let word = text.parseWord() { hasOnlyNumbers = hasOnlyNumbers && DecimalNumber(word) != nil }
            var rest = stamp.message
            isRowOfTable =
                hasOnlyNumbers || stamp.rest.first?.isOne(of: " :") != true
                || stamp.rest.stripped(of: " ").first?.isOne(of: ",;|\t") == true && LogLevel(skippedIn: &rest) == nil
        }
    }
}
