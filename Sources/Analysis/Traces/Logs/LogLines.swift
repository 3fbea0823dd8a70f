import PhiArrivals
import PhiCivilTime

/// Lines with a time at or near their start, or that are all `key=value` pairs: logs, and the output of `mosquitto_sub` or `ts`.
///
/// ```text
/// 2025-03-17T13:05:07+0000 fleet/unit-1/state on
/// Mar 17 13:05:07 unit-1 agent[812]: heartbeat seq=7
/// [pod/unit-1/agent] 2025-03-17T13:05:07Z heartbeat
/// INFO [main] 2025-03-17 13:05:07,123 heartbeat
/// time=2025-03-17T13:05:07Z level=info node=unit-1
/// ```
struct LogLines: LineFormat {
    private let times: TimeReader
    /// The words of a time; nil if lines have only pairs.
    private let timeWords: Int?
    private let message: LogMessage
    /// Whether any words may come before the time.
    private var hasPrefixes = false

    var description: FormatDescription {
        FormatDescription(key: "log", title: "log", mayHaveKinds: !message.hasTopics)
    }

    init?(head: TraceHead, options: TraceOptions) throws(TraceError) {
        let (times, fields) = (TimeReader(options.notation), RecordFields())
        self.times = times
        func looks(withPrefixes: Bool) -> [Look] {
            head.meanings { line in
                fields.clear()
                return Look(
                    KubernetesPrefix.spelledOut(Self.withoutColours(line, fields), fields), times,
                    mayHavePrefix: withPrefixes)
            }
        }
        var lines = looks(withPrefixes: false)
        if lines.count(where: \.isPairs) * 2 > lines.count {
            (timeWords, message) = (nil, LogMessage())
            return
        }
        var rows = lines.filter { $0.timeWords > 0 }
        // The columns of a table have other numbers than the words of a log.
        if rows.count * 2 < lines.count, options.namedColumn == nil {
            let prefixed = looks(withPrefixes: true)
            let timed = prefixed.filter { $0.timeWords > 0 }
            hasPrefixes = timed.count > 2 * rows.count && Self.areMessages(timed)
            if hasPrefixes {
                lines = prefixed
                rows = timed
            }
        }
        // A message may have further lines, as a stack trace does.
        guard let first = lines.firstIndex(where: { $0.timeWords > 0 }), rows.count * 10 >= lines.count,
            rows.count(where: \.isRowOfTable) * 2 < rows.count
        else { return nil }
        let counts = Dictionary(rows.map { ($0.timeWords, 1) }, uniquingKeysWith: +)
        let usual = counts.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key ?? 1
        // A table whose cells are set off by blanks has a header with a word for each.
        if first > 0, rows.count(where: { $0.words == rows[0].words }) * 10 >= rows.count * 9,
            lines[first - 1].namesTime || !Self.areMessages(rows),
            (rows[0].words - usual + 1..<rows[0].words + 1).contains(lines[first - 1].words)
        {
            return nil
        }
        // So has one with commas whose times have an unknown end.
        if first > 0, lines[first - 1].separators > 0, lines[first - 1].namesTime || !rows[0].isLikeLog,
            rows.allSatisfy({ $0.separators == lines[first - 1].separators })
        {
            return nil
        }
        try head.refuseGaps(times)
        (timeWords, message) = (usual, LogMessage(after: rows.map(\.message)))
    }

    /// Rows of a table have equally many words, and no levels.
    private static func areMessages(_ rows: [Look]) -> Bool {
        let usual = rows.map(\.words).median
        return rows.count { $0.words == usual } * 10 < rows.count * 9 || rows.count(where: \.isLikeLog) * 2 > rows.count
    }

    func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) -> Record {
        if line.isRemark { return .nothing }
        var text = Self.withoutColours(line, fields)
        fields.line = text
        text = KubernetesPrefix.spelledOut(text, fields)
        message.begin(fields)
        var level: LogLevel?
        if let timeWords {
            guard let start = Start(text, times, maxWords: timeWords, mayHavePrefix: hasPrefixes) else {
                return .dropped(fields.mayBeTorn ? .incomplete : .noTime)
            }
            (fields[0], text, level) = (start.stamp.time, start.stamp.message, start.level)
            if !start.source.isEmpty, let column = fields.column(named: ("source" as StaticString).bytes) {
                fields[column] = start.source
            }
            if !start.prefix.isEmpty, let column = fields.column(named: ("prefix" as StaticString).bytes) {
                fields[column] = start.prefix
                if StatusWords.outcome(ofSentence: start.prefix) == .failure { level = .error }
            }
        } else if !Self.beginsWithPairs(text) {
            return .dropped(.noTime)
        }
        message.read(text, isFailure: level == .error, into: fields)
        return .fields
    }

    private static func beginsWithPairs(_ line: UnsafeRawBufferPointer) -> Bool {
        var line = line
        _ = LogLevel(skippedIn: &line)
        var text = LineScanner(line.stripped())
        let first = text.parsePair()
        text.skip(anyOf: " \t")
        return first != nil && text.parsePair() != nil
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
        var prefix = UnsafeRawBufferPointer.empty
        var stamp: LineStamp

        private static let maxPrefix = 100  // bytes

        init?(_ line: UnsafeRawBufferPointer, _ times: TimeReader, maxWords: Int = .max, mayHavePrefix: Bool) {
            let known = Start(line, times, maxWords: maxWords)
            guard let start = known ?? (mayHavePrefix ? Start(searching: line, times, maxWords: maxWords) : nil) else {
                return nil
            }
            self = start
        }

        /// Finds the first written time, unless a separator of a table comes before it.
        private init?(searching line: UnsafeRawBufferPointer, _ times: TimeReader, maxWords: Int) {
            for index in line.indices.prefix(Self.maxPrefix).dropFirst() {
                let before = line[index - 1]
                if before.isOne(of: ",;\t\"") { return nil }
                let endsLabel = before.isOne(of: ":-=") && index > 1 && line[index - 2].isLetter
                guard before.isOne(of: " [](") || endsLabel, !line[index].isPadding,
                    let stamp = LineStamp(line.part(index...), times, maxWords: maxWords), !stamp.isNumber
                else { continue }
                self.stamp = stamp
                prefix = line.part(..<index).stripped(of: " :-=[(")
                level = LogLevel(amongFirstWordsOf: prefix)
                return
            }
            return nil
        }

        private init?(_ line: UnsafeRawBufferPointer, _ times: TimeReader, maxWords: Int) {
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
        var namesTime = false
        /// Whether it has a level, or text that adjoins its time.
        var isLikeLog = false

        init(_ line: UnsafeRawBufferPointer, _ times: TimeReader, mayHavePrefix: Bool) {
            (words, separators) = (line.wordCount, line.count { $0.isOne(of: ",;|\t") })
            guard let start = Start(line, times, mayHavePrefix: mayHavePrefix) else {
                namesTime = ColumnName(String(decoding: line.prefix(256), as: UTF8.self)).time > .none
                isPairs = LogLines.beginsWithPairs(line)
                return
            }
            let stamp = start.stamp
            (timeWords, message) = (stamp.time.wordCount, Array(stamp.message))
            let hasLevel = start.level != nil || LogLevel(amongFirstWordsOf: stamp.message) != nil
            let adjoinsText =
                !stamp.isInBrackets && stamp.rest.first?.isOne(of: "-_[]>") == true
                && stamp.rest.contains(where: \.isLetter)
            isLikeLog = hasLevel || adjoinsText
            guard !stamp.isInBrackets else { return }
            var (text, hasOnlyNumbers) = (LineScanner(stamp.rest), true)
            while let word = text.parseWord() { hasOnlyNumbers = hasOnlyNumbers && word.isNumberOrMissing }
            let hasSeparator =
                stamp.rest.first?.isOne(of: " :") != true
                || stamp.rest.stripped(of: " ").first?.isOne(of: ",;|\t") == true
            let isCSV = stamp.rest.first?.isOne(of: ",;") == true
            isRowOfTable = hasOnlyNumbers || isCSV || hasSeparator && !isLikeLog
        }
    }
}
