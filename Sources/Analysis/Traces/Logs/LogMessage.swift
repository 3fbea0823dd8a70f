/// Divides the message of a log into columns.
///
/// The words after the time are the columns `2`, `3`, and so on. A pair (`node=a`, `node 7`, `node:a`), or a member of a JSON object, is the
/// column of its key. The column `result` says whether the message reports a failure. Its level is no column.
struct LogMessage {
    /// Empty if lines have no time of their own, and only pairs.
    private var columns: [String] = []
    /// Whether each line is a topic and its payload, as a subscriber of MQTT prints it. Payloads have no kinds.
    private(set) var hasTopics = false

    static let maxWords = 24
    private static let nodeKeys = WordList("node host device sensor client peer id")

    init() {}

    /// - Parameter messages: The first ones of a file.
    init(after messages: [[UInt8]]) {
        hasTopics = messages.allSatisfy { message in
            let first = message.prefix { !$0.isPadding }
            return first.contains(UInt8(ascii: "/")) && !first.contains { $0.isOne(of: ":[]()") }
        }
        columns = ["time", hasTopics ? "topic" : "2"] + (3...Self.maxWords + 1).map(String.init)
    }

    /// Before a line is read.
    func begin(_ fields: RecordFields) {
        guard fields.names.isEmpty else { return }
        if !columns.isEmpty {
            fields.begin(with: columns)
            fields.words = 1..<columns.count
        }
        fields.state(isFailure: false)
    }

    func read(_ message: UnsafeRawBufferPointer, isFailure: Bool, into fields: RecordFields) {
        var (text, position, isFailure) = (LineScanner(message), 0, isFailure)
        var before = UnsafeRawBufferPointer.empty
        defer { fields.state(isFailure: isFailure) }
        while true {
            text.skip(anyOf: " \t;")
            if text.rest.isEmpty { return }
            if text.rest.starts(with: "{") {
                if JSONObject.read(text.rest, into: fields) { return }
                // The words after the braces may name the node.
                var nesting = JSONNesting()
                guard let end = text.rest.firstIndex(where: { nesting.isClosed(by: $0) }) else { return }
                text.drop(end + 1)
                continue
            }
            position += 1
            if let (key, value) = text.parsePair() {
                let isLevel = key.spells("level") || key.spells("lvl")
                if isLevel ? LogLevel(value, ignoringCase: true) == .error : StatusWords.reportsFailure(value) {
                    isFailure = true
                }
                guard !isLevel, let column = fields.column(named: key) else { continue }
                fields[column] = value
                if fields.sentences.contains(column), Self.reportsFailure(value) { isFailure = true }
                continue
            }
            let written = text.parse(upTo: " \t;")
            let word = Self.bare(written)
            defer { before = word }
            if position <= 4, let level = LogLevel(word, ignoringCase: written.last?.isOne(of: ":]>") == true) {
                if level == .error { isFailure = true }
                continue
            }
            if StatusWords.reportsFailure(word, after: before, followedBy: text.rest) { isFailure = true }
            if position < columns.count { fields[position] = word }
            if word.contains(UInt8(ascii: ":")) { Self.readParts(of: word, into: fields) }
            if Self.nodeKeys.contains(before) || before.isIgnoringCase("SEQ"), word.contains(where: \.isDecimalDigit),
                let column = fields.column(named: before)
            {
                fields[column] = word
            }
        }
    }

    /// Gives a column to the name of a node within a word such as `node:a1,load:7`.
    private static func readParts(of word: UnsafeRawBufferPointer, into fields: RecordFields) {
        var text = LineScanner(word)
        while let key = text.parse(until: ":") {
            let value = text.parse(until: ",") ?? text.rest
            if nodeKeys.contains(key), let column = fields.column(named: key) { fields[column] = value }
        }
    }

    /// Adds the column `result` to a JSON object that has a message, so that it is judged as a line of text is.
    static func judge(object fields: RecordFields) {
        guard !fields.sentences.isEmpty else { return }
        let isError = fields.levels.contains { LogLevel(fields[$0], ignoringCase: true) == .error }
        fields.state(isFailure: isError || fields.sentences.contains { reportsFailure(fields[$0]) })
    }

    /// For a message that is a value, as in `msg="…"`. Its pairs have no columns, so they are judged here.
    private static func reportsFailure(_ sentence: UnsafeRawBufferPointer) -> Bool {
        if StatusWords.outcome(ofSentence: sentence) == .failure { return true }
        var text = LineScanner(sentence)
        while let word = text.parseWord() {
            var pair = LineScanner(word)
            if let (key, value) = pair.parsePair(), StatusWords.reportsFailure(value, after: key) { return true }
        }
        return false
    }

    /// - Parameter position: From 1.
    /// - Returns: Empty if the message has fewer words.
    static func word(_ position: Int, of message: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var text = LineScanner(message)
        for _ in 1..<position where text.parseWord() == nil { return .empty }
        return text.parseWord().map(bare) ?? .empty
    }

    /// Without the signs around a word, and without the process id of `sshd[812]:`.
    static func bare(_ word: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var text = word
        while let last = text.last, last.isOne(of: ":,;.!") { text = text.part(..<(text.count - 1)) }
        if text.last == UInt8(ascii: "]"), let open = text.lastIndex(of: UInt8(ascii: "[")), open > 0,
            wholeNumber(text.part((open + 1)..<(text.count - 1))) != nil
        {
            return text.part(..<open)
        }
        let bare = text.stripped(of: "[]()<>\"'|")
        return bare.spells("-") ? .empty : bare
    }
}

enum LogLevel {
    case ordinary, error

    private static let errors = WordList("error err critical crit fatal severe")
    private static let others = WordList("info inf debug dbg trace notice warn warning wrn")

    init?(_ word: UnsafeRawBufferPointer, ignoringCase: Bool = false) {
        guard ignoringCase || word.last.map({ $0 <= UInt8(ascii: "Z") }) == true else { return nil }
        guard Self.errors.contains(word) || Self.others.contains(word) else { return nil }
        self = Self.errors.contains(word) ? .error : .ordinary
    }

    init?(amongFirstWordsOf text: UnsafeRawBufferPointer) {
        var words = LineScanner(text)
        for _ in 0..<4 {
            words.skip(anyOf: " \t|:-[]")
            guard let level = LogLevel(words.parse(upTo: " \t|:-[]")) else { continue }
            self = level
            return
        }
        return nil
    }

    /// Removes the level with which a text begins, if it does.
    init?(skippedIn text: inout UnsafeRawBufferPointer) {
        var rest = LineScanner(text)
        _ = rest.skip("[ ")  // ROS pads its levels, as in `[ INFO]`
        guard text.first?.isDecimalDigit == false, let word = rest.parseWord() else { return nil }
        self.init(LogMessage.bare(word))
        text = rest.rest
    }
}
