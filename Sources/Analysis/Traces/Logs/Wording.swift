/// The fixed words of a message. Numbers, names with digits, and other values are `*`, as in `heartbeat from * seq=`.
struct Wording: Hashable {
    static let wildcard = "*"

    var words: [String]

    /// For people. One wildcard stands for several in a row.
    var text: String {
        zip(words, [""] + words).filter { word, before in word != Self.wildcard || before != Self.wildcard }.map(\.0)
            .joined(separator: " ")
    }

    /// - Parameter bytes: From `WordingReader`.
    init(_ bytes: [UInt8]) {
        words = bytes.split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
    }

    /// With a wildcard in place of each word for which the test holds.
    func masking(where isVariable: (String) -> Bool) -> Wording {
        var masked = self
        masked.words = words.map { isVariable($0) ? Self.wildcard : $0 }
        return masked
    }

    /// Whether both may be the same message: they differ in one word, or one only adds words that do not negate it.
    func resembles(_ other: Wording) -> Bool {
        if words.count == other.words.count { return zip(words, other.words).count(where: !=) <= 1 }
        guard words.count < other.words.count else { return other.resembles(self) }
        let added = Set(other.words).subtracting(words).map { $0.lowercased() }
        return Set(words).isSubset(of: other.words) && !added.contains("no") && !added.contains("not")
    }

    var speaksOfHeartbeats: Bool { words.contains(where: Self.meansHeartbeat) }
    var speaksOfSuccess: Bool {
        words.contains { word in ["succe", "complete", "finish", "done"].contains(where: word.lowercased().hasPrefix) }
    }

    /// Whether the word says what happened, as `started` does. Such a word tells kinds of message apart, and never nodes.
    static func describesEvent(_ word: String) -> Bool {
        guard word.allSatisfy({ $0.isLetter || $0 == "/" }), !word.dropFirst().contains("/") else { return false }
        let isKnown = Array(word.utf8).withUnsafeBytes {
            events.contains($0) || StatusWords.outcome(ofSentence: $0) != nil
        }
        let isParticiple = word.count > 5 && ["ed", "ing"].contains { word.lowercased().hasSuffix($0) }
        return isKnown || isParticiple || meansHeartbeat(word)
    }

    private static let events = WordList(
        "start begin end ended stop done finish complete enter exit open close send sent got receive request response reply "
            + "pong ack read write on off in out to from true false")

    static func meansHeartbeat(_ word: String) -> Bool {
        let word = word.lowercased()
        return word.hasPrefix("ping") || ["beat", "alive", "pulse", "health"].contains { word.contains($0) }
    }
}

/// Finds the wording of each record of a log, without allocation.
struct WordingReader {
    /// The words of the last record, each followed by a space.
    private(set) var bytes: [UInt8] = []
    /// Where each word, or the last part of a dotted word, begins in `bytes`.
    private var starts: [Int] = []
    private var previous = UnsafeRawBufferPointer.empty

    /// - Returns: Whether the record has a message. A record of mere data has none.
    @discardableResult mutating func read(_ fields: RecordFields) -> Bool {
        bytes.removeAll(keepingCapacity: true)
        starts.removeAll(keepingCapacity: true)
        previous = .empty
        for column in fields.words { add(fields[column]) }
        var hasSentence = false
        for column in fields.sentences where !fields[column].isEmpty {
            hasSentence = true
            add(sentence: fields[column])
        }
        guard !hasSentence else { return true }
        for column in fields.traits { add(sentence: fields[column]) }
        guard fields.traits.isEmpty else { return false }
        // Without a sentence, the keys show what a line is about.
        let firstKey = fields.words.isEmpty ? 0 : fields.words.upperBound + 1
        for column in fields.filledColumns.dropFirst(firstKey) where !fields[column].isEmpty && column != fields.result
        {
            var key = fields.names[column]
            key.withUTF8 { add(key: UnsafeRawBufferPointer($0)) }
        }
        return !fields.words.isEmpty
    }

    private mutating func add(sentence: UnsafeRawBufferPointer) {
        var text = LineScanner(sentence)
        for _ in 0..<LogMessage.maxWords {
            text.skip(anyOf: " \t")
            if let pair = text.parsePair() {
                add(key: pair.key)
            } else if let word = text.parseWord().map(LogMessage.bare), LogLevel(word) == nil {
                add(word)
            }
        }
    }

    private mutating func add(key: UnsafeRawBufferPointer) {
        Self.appendMasked(key, to: &bytes)
        bytes += "= ".utf8
    }

    private mutating func add(_ word: UnsafeRawBufferPointer) {
        guard !word.isEmpty else { return }
        let start = bytes.count
        Self.appendMasked(word, to: &bytes)
        bytes.append(UInt8(ascii: " "))
        // A line may name its node twice, and must still differ from the lines of other nodes in only one word.
        let name = bytes[start...].lastIndex(of: UInt8(ascii: ".")).map { $0 + 1 } ?? start
        let isRepeated = starts.contains { bytes[$0...].starts(with: bytes[name...]) }
        if isRepeated || previous.isIgnoringCase("FROM") {
            bytes.removeSubrange(start...)
            bytes += "* ".utf8
        } else {
            starts.append(name)
        }
        previous = word
    }

    /// Each part of the word that has a digit becomes a wildcard: `/api/v1/health` gives `/api/*/health`.
    static func appendMasked(_ word: UnsafeRawBufferPointer, to bytes: inout [UInt8]) {
        var rest = word.part(..<min(word.count, NodeNames.maxLength))
        while !rest.isEmpty {
            let length = rest.firstIndex { !$0.isPartOfName } ?? rest.count
            let part = rest.part(..<max(1, length))
            if part.contains(where: \.isDecimalDigit) { bytes.append(UInt8(ascii: "*")) } else { bytes += part }
            rest = rest.part(part.count...)
        }
    }
}
