/// The text of a message to Slack, or to a chat that imitates it. It mentions no one, and no such chat refuses it for its length.
///
/// A long text keeps its first line, its sender, and its link. The other lines of Phi come next, from the top. The room that is left goes
/// to the outputs of jobs, from their ends, because an error is usually the last thing that a job prints.
struct ChatText {
    /// The limit of Discord, which is the lowest one known. Lengths are units of UTF-16, so that no chat counts more.
    static let maxLength = 2000
    private static let note = "Shortened: see 'phi incidents'"
    private static let maxSenderLength = 200
    /// A longer link leaves too little room for the first line, and a part of a link is of no use.
    private static let maxLinkLength = 1500

    let text: String

    init(_ delivery: Delivery) {
        let whole = Text(delivery)
        let link = whole.link.map { Line(link: $0) }
        let (headline, sender) = (Line(whole.headline), Line(whole.sender))
        let all = [headline] + whole.lines.map { Line($0.text) } + [sender, link].compactMap(\.self)
        guard Self.length(of: all) > Self.maxLength else {
            text = Self.joined(all)
            return
        }
        let usableLink = link.flatMap { $0.length <= Self.maxLinkLength ? $0 : nil }
        let end = [Line(Self.note), sender.cut(to: Self.maxSenderLength), usableLink].compactMap(\.self)
        let first = headline.cut(to: Self.maxLength - Self.length(of: end) - 1)
        let room = Self.maxLength - Self.length(of: [first] + end)
        text = Self.joined([first] + Self.mostImportant(of: whole.lines, within: room) + end)
    }

    /// - Parameter room: For the lines, and for a line break with each.
    private static func mostImportant(of lines: [Text.Line], within room: Int) -> [Line] {
        // A line of Phi has the rank 0, and the last line of an output has the rank 1.
        var ranks = Array(repeating: 0, count: lines.count + 1)
        for index in lines.indices.reversed() where lines[index].isOutput { ranks[index] = ranks[index + 1] + 1 }
        var kept = [Line?](repeating: nil, count: lines.count)
        var room = room
        for index in lines.indices.sorted(by: { (ranks[$0], $0) < (ranks[$1], $1) }) {
            guard room > Line.minLength else { break }
            let line = Line(lines[index].text).cut(to: room - 1)
            kept[index] = line
            room -= line.length + 1
        }
        return kept.compactMap(\.self)
    }

    private static func length(of lines: [Line]) -> Int { lines.reduce(-1) { $0 + $1.length + 1 } }
    private static func joined(_ lines: [Line]) -> String { lines.map { $0.pieces.joined() }.joined(separator: "\n") }
}

/// A line as it is sent.
private struct Line {
    /// A shorter rest of a line says nothing.
    static let minLength = 20

    /// One for each scalar of the original, so that a cut splits no escape sequence.
    private(set) var pieces: [String]

    init(link: String) { pieces = link.unicodeScalars.map(Self.escaped) }

    /// Mattermost takes any word that begins with `@` for a mention, and Discord finds `@everyone` and `@here` even within a word.
    /// These get the wide form of the sign. Names such as `celery@web-1` stay as they are, so that people can copy them.
    init(_ text: String) {
        let scalars = Array(text.unicodeScalars)
        pieces = scalars.map(Self.escaped)
        for index in scalars.indices where scalars[index] == "@" {
            let isWithinWord =
                index > 0 && scalars[index - 1].isASCII && UInt8(ascii: scalars[index - 1]).isLetterOrDigit
            let isToAll = ["everyone", "here"].contains { scalars[(index + 1)...].starts(with: $0.unicodeScalars) }
            if !isWithinWord || isToAll { pieces[index] = "\u{FF20}" }
        }
    }

    /// Even without its markup, Slack reads `<!channel>` as a mention.
    private static func escaped(_ scalar: Unicode.Scalar) -> String {
        switch scalar {
        case "&": "&amp;"
        case "<": "&lt;"
        case ">": "&gt;"
        default: String(scalar)
        }
    }

    var length: Int { pieces.reduce(0) { $0 + $1.utf16.count } }

    /// With an ellipsis if it is longer.
    func cut(to limit: Int) -> Line {
        guard length > limit else { return self }
        var used = 1
        var line = self
        line.pieces = pieces.prefix { piece in
            used += piece.utf16.count
            return used <= limit
        }
        line.pieces.append("…")
        return line
    }
}
