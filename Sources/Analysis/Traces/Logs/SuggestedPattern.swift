/// A short regular expression that matches the lines of one kind, and no other lines of its log.
///
/// It consists of the kind's fixed words. It has no backslash, because shells differ in how they read that.
struct SuggestedPattern {
    /// A fixed word, in the order of the line.
    private struct Anchor {
        let word: String
        /// Whether only a space is between it and the anchor before it.
        let isAdjacent: Bool
    }

    private var anchors: [Anchor] = []
    /// Words that only the other lines have which the anchors match.
    private var excluded: [String] = []

    /// Fewer words may be enough, but would not show the user which lines are meant.
    private static let minAnchors = 3
    private static let maxExamples = 2000

    init(for kind: MessageKind, in log: LogSample) {
        let members = Set(kind.wordings)
        let own = kind.wordings.prefix(Self.maxExamples).map { log.entries[$0].example }
        let others = log.entries.indices.filter { !members.contains($0) }.map { log.entries[$0] }
            .filter { !$0.reportsFailure }
            .sorted { $0.count > $1.count }.prefix(Self.maxExamples)
        findAnchors(Self.words(in: kind.template), in: own)
        func strangers(_ anchors: [Anchor]) -> [LogSample.Entry] { others.filter { Self.matches(anchors, $0.example) } }
        let unavoidable = strangers(anchors)
        // A line begins with what all kinds share, such as the name of the program.
        while mayDrop(anchors.first), strangers(Array(anchors.dropFirst())).count == unavoidable.count,
            others.contains(where: { Self.matches([anchors[0]], $0.example) })
        {
            anchors.removeFirst()
        }
        while mayDrop(anchors.last), strangers(anchors.dropLast()).count == unavoidable.count {
            anchors.removeLast()
        }
        for entry in unavoidable where !excluded.contains(where: { entry.example.contains($0.utf8) }) {
            let telling = Self.words(in: entry.wording).filter { word in !own.contains { $0.contains(word.utf8) } }
            if let word = telling.max(by: { $0.count < $1.count }) { excluded.append(word) }
        }
    }

    private func mayDrop(_ anchor: Anchor?) -> Bool {
        anchors.count > Self.minAnchors && !Wording.meansHeartbeat(anchor?.word ?? "")
    }

    var text: String {
        let phrases = Self.phrases(anchors).joined(separator: ".*")
        guard !excluded.isEmpty else { return phrases.isEmpty ? "." : phrases }
        return "^(?!.*(?:\(excluded.joined(separator: "|")))).*\(phrases)"
    }

    private mutating func findAnchors(_ words: [String], in examples: [[UInt8]]) {
        let fixed = Set(words)
        var used: Set<String> = []
        for word in Self.words(in: String(decoding: examples[0], as: UTF8.self)) {
            guard fixed.contains(word), !used.contains(word) else { continue }
            let fitting = [true, false].map { Anchor(word: word, isAdjacent: $0) }
                .first { anchor in examples.allSatisfy { Self.matches(anchors + [anchor], $0) } }
            guard let fitting else { continue }
            anchors.append(fitting)
            used.insert(word)
        }
    }

    private static func words(in wording: Wording) -> [String] { words(in: wording.text) }
    private static func words(in text: String) -> [String] { text.split { !$0.isLetter && $0 != "_" }.map(String.init) }

    private static func phrases(_ anchors: [Anchor]) -> [String] {
        var phrases: [String] = []
        for anchor in anchors {
            let before = anchor.isAdjacent ? phrases.popLast() : nil
            phrases.append(before.map { "\($0) \(anchor.word)" } ?? anchor.word)
        }
        return phrases
    }

    private static func matches(_ anchors: [Anchor], _ line: [UInt8]) -> Bool {
        line.withUnsafeBytes { $0.has(inOrder: phrases(anchors).map { Array($0.utf8) }) }
    }
}
