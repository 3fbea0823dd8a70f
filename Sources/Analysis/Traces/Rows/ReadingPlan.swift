import PhiArrivals
import PhiBasics
import PhiPlainText

/// Which lines of a file count, and what their columns mean. Each of the two choices reads the file once.
struct ReadingPlan {
    /// Nil if the format has no columns, or the file no rows.
    var columns: TableColumns?
    private let format: any TraceFormat
    private var selection: LineSelection?
    /// What the choice of lines adds to the summary.
    private var messages: TraceSummary.Messages?
    private var warnings: [String] = []
    private var otherKind: (pattern: String, lines: TableSample)?
    /// Whether an option or the format says whose each row is. Irregular nodes are then no sign of a misreading.
    private(set) var areNodesNamed = true
    private let command: String

    init(_ format: any TraceFormat, of file: UnpackedFile, options: TraceOptions) throws(TraceError) {
        self.format = format
        command = options.command
        let description = format.description
        if let text = options.pattern {
            do { selection = .pattern(try TracePattern(text)) } catch {
                throw TraceError("invalid --pattern: \(error)")
            }
        }
        guard description.hasFields else {
            guard let option = options.columnOption, options.namedColumn != nil || !options.successValues.isEmpty else {
                return
            }
            throw TraceError("\(description.title) has no columns to choose: leave out \(option)")
        }
        // With these options, the user says which lines are heartbeats.
        if description.mayHaveKinds, selection == nil, options.successValues.isEmpty {
            try chooseLines(of: file, options)
        }
        try file.rewind()
        var records = records(of: file)
        let sample = try TableSample(&records)
        guard sample.count > 0 else {
            guard let pattern = options.pattern else { return }
            if !pattern.allSatisfy(\.isASCII), let line = try Self.lineThatIsNotUTF8(in: file) {
                let reason = "no line matches --pattern \(quoted(pattern)), and this one is not UTF-8"
                throw TraceError("\(reason): \(TextEncoding.remedy)", line: line)
            }
            throw TraceError(
                "no line with a time matches --pattern \(quoted(pattern)): the file was read as \(description.title)")
        }
        let isLog = description.mayHaveKinds && !(sample.fields.words.isEmpty && sample.fields.sentences.isEmpty)
        columns = try TableColumns(sample, options: options, isLog: isLog)
        // The name of a column may be that of a node, or have a unit such as `µs`.
        let garbled = columns?.arrivalColumns.map { sample.fields.names[$0] }.first(where: \.isGarbled)
        if let garbled, let line = try Self.lineThatIsNotUTF8(in: file, with: garbled) {
            throw TraceError("the name of the column cannot be read, found \(quoted(garbled, limit: 255))", line: line)
        }
        areNodesNamed = options.nodeColumn != nil || options.pattern != nil && sample.fields.statedNodes != nil
    }

    /// - Parameter file: At its start.
    func records(of file: UnpackedFile) -> any RecordSource {
        let all = format.records(of: file)
        return selection.map { SelectedRecords(all, $0) } ?? all
    }

    func finish(_ summary: inout TraceSummary) {
        summary.messages = messages
        summary.remarks += warnings
        columns?.finish(&summary)
    }

    /// A command that keeps the nodes that were heard throughout, and divides none that were found; nil if none helps.
    func betterCommand(keeping lastingNodes: [String]) -> String? {
        guard case .cells(let parts) = columns?.nodes, let (pattern, lines) = otherKind else { return nil }
        let kept = Set(parts.flatMap { part in (0..<lines.count).map { lines.text(of: part, in: $0) } })
        let keepsAll = parts.isEmpty || lastingNodes.allSatisfy { kept.contains(Array($0.utf8)) }
        return keepsAll ? "\(command) --pattern \(pattern.quotedForShell)" : nil
    }

    /// Reads the file again for a line that is not UTF-8.
    ///
    /// - Parameter text: If one of those lines has this text, that line is the result.
    /// - Returns: The number of the first such line; nil if the file is all text.
    private static func lineThatIsNotUTF8(in file: UnpackedFile, with text: String = "") throws(TraceError) -> Int? {
        try file.rewind()
        var lines = LineReader(file)
        var first: Int?
        while let line = try lines.next() {
            guard !line.isUTF8 else { continue }
            if text.isEmpty || String(decoding: line, as: UTF8.self).contains(text) { return lines.number }
            first = first ?? lines.number
        }
        return first
    }

    private mutating func chooseLines(of file: UnpackedFile, _ options: TraceOptions) throws(TraceError) {
        try file.rewind()
        var records = format.records(of: file)
        guard let log = try LogSample(&records, options: options) else { return }
        let choice = try HeartbeatChoice(log, options: options)
        selection = choice.selection
        messages = choice.report
        warnings = choice.warnings
        otherKind = choice.otherKind
    }
}
