import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiRequests

/// The table of `phi top`. Where a terminal is too narrow for the reason, statistics give way to it.
struct TopTable {
    private struct Column {
        let title: String, width: Int
        /// What it shows, if the table can be sorted by it.
        var order: OverviewRequest.Order?
    }
    let text: TerminalText
    private let now: Timestamp
    private let nameWidth, reasonWidth: Int
    /// Indices of `columns`.
    private let shown: [Int]

    private static let columns = [
        Column(title: "SHARE", width: 5, order: .share), Column(title: "φ", width: 4, order: .phi),
        Column(title: "THRESH", width: 6),
        Column(title: "SILENCE", width: 7), Column(title: "TIMEOUT", width: 9), Column(title: "EVERY", width: 5),
        Column(title: "JITTER", width: 6, order: .jitter), Column(title: "LOSS", width: 4, order: .loss),
        Column(title: "GAPS", width: 8), Column(title: "SINCE", width: 5),
    ]
    /// The first one gives way first.
    private static let dispensable = ["JITTER", "LOSS", "GAPS", "SHARE", "SINCE", "EVERY"]
    /// Columns give way until the reason has the wanted width, and then names until it has the minimum.
    private static let (wantedReason, minReason) = (39, 22)

    /// - Parameters:
    ///   - width: Nil to cut nothing.
    ///   - order: Its column stays.
    init(_ overview: OverviewAnswer, width: Int?, order: OverviewRequest.Order = .worst, text: TerminalText) {
        (self.text, now) = (text, overview.at)
        let width = width ?? 10_000
        let longest = overview.nodes.map { text.name("\($0.group)/\($0.node)", within: width).columns }.max() ?? 0
        var shown = Array(Self.columns.indices)
        func rest() -> Int { shown.reduce(width - 2) { $0 - Self.columns[$1].width - 1 } }
        for title in Self.dispensable where rest() - longest < Self.wantedReason {
            shown.removeAll { Self.columns[$0].title == title && Self.columns[$0].order != order }
        }
        nameWidth = max(4, min(longest, rest() - Self.minReason))
        reasonWidth = rest() - nameWidth
        self.shown = shown
    }

    var heading: String { line(name: "NODE", Self.columns.map(\.title), reason: "REASON") }

    func line(_ row: OverviewAnswer.Row) -> String {
        let state = NodeStatus.State(rawValue: row.state)
        let lacksTimeout = (state == .trusted || state == .learning) && row.share == nil
        let verdict = row.isDown == true ? "down" : lacksTimeout ? "never" : row.state
        let cells = [
            row.share.map { $0 > 1 ? "over" : "\(($0 * 100).decimals(0))%" },
            row.phi?.shortPhi, row.threshold?.shortPhi,
            row.silence.map(Self.short), row.left.map { "in \(Self.short($0))" } ?? verdict,
            row.expected.map(Self.short),
            row.jitter.map(Self.short), "\((row.loss * 100).decimals(row.loss < 0.099 ? 1 : 0))%", sparkline(row),
            row.since.map { Self.short(now.unixNanoseconds.subtractingSaturated($0.unixNanoseconds).seconds) },
        ]
        let reason = row.failure.map { "failed: \($0)" } ?? row.reason
        let line = line(name: "\(row.group)/\(row.node)", cells.map { $0 ?? "-" }, reason: reason)
        return state == .suspected ? Colour.red(line) : row.reason == nil ? line : Colour.amber(line)
    }

    private func line(name: String, _ cells: [String], reason: String?) -> String {
        let name = text.name(name, within: nameWidth)
        let figures = shown.map { text.plain(cells[$0]).paddedLeft(to: Self.columns[$0].width) }.joined(separator: " ")
        let end = reason.map { "  " + text.cut($0, to: reasonWidth) } ?? ""
        return name + String(repeating: " ", count: max(0, nameWidth - name.columns) + 1) + figures + end
    }

    /// At most five characters: `500ms`, `9m`, `2h5m`, `1d12h`.
    private static func short(_ seconds: Double) -> String {
        guard seconds < 99.5 else {
            let words = seconds.spokenDuration.replacing("min", with: "m").split(separator: " ")
            return words.joined().count <= 5 ? words.joined() : words.prefix(2).joined()
        }
        let (size, unit) = [(1e-6, "µs"), (1e-3, "ms")].first { seconds < 999.5 * $0.0 } ?? (1, "s")
        let value = max(0, seconds) / size
        return value.decimals(value < 9.95 ? 1 : 0) + unit
    }

    /// Four heights, of which a usual gap has the lowest. A character of braille has two gaps.
    private func sparkline(_ row: OverviewAnswer.Row) -> String? {
        guard let longest = row.gaps.max() else { return nil }
        let top = max(longest, 4 * (row.expected ?? 0), 1e-9)
        let heights = row.gaps.map { Int(max(1, (4 * ($0 / top)).rounded())) }
        guard text.hasUnicode else { return heights.suffix(8).map { ["_", "-", "=", "#"][$0 - 1] }.joined() }
        let even = (heights.count.isMultiple(of: 2) ? [] : [0]) + heights
        let (left, right) = ([0, 0x40, 0x44, 0x46, 0x47], [0, 0x80, 0xA0, 0xB0, 0xB8])
        let dots = stride(from: 0, to: even.count, by: 2).map { left[even[$0]] | right[even[$0 + 1]] }
        return String(dots.compactMap { Unicode.Scalar(0x2800 + $0).map(Character.init) })
    }
}

extension Double {
    /// A value of φ in at most four characters.
    var shortPhi: String { self > 999 ? ">999" : decimals(self < 99 ? 1 : 0) }
}

/// Makes text from peers safe for a terminal, and fits it into columns.
struct TerminalText {
    let hasUnicode: Bool

    func plain(_ text: String) -> String {
        guard !hasUnicode else { return text.escapingControls }
        return text.escapingControls.unicodeScalars.map {
            $0.isASCII ? String($0) : $0 == "φ" ? "phi" : $0 == "µ" ? "u" : $0.escaped(asASCII: true)
        }.joined()
    }

    func cut(_ text: String, to width: Int) -> String { shortened(plain(text), to: width) }

    /// Escapes what makes names look alike. A long name loses its beginning, because the names of a fleet differ at the end.
    func name(_ name: String, within width: Int) -> String {
        let distinct = name.unicodeScalars.map { scalar in
            scalar.properties.isWhitespace || (0x300...0x36F).contains(scalar.value)
                ? "\\u{\(String(scalar.value, radix: 16, uppercase: true))}" : String(scalar)
        }
        return String(shortened(plain(distinct.joined()).reversed(), to: width).reversed())
    }

    func wrap(_ text: String, to width: Int) -> [String] {
        plain(text).split(separator: " ").reduce(into: []) { lines, word in
            guard let last = lines.last, last.columns + 1 + word.columns <= width else {
                return lines.append(String(word))
            }
            lines[lines.count - 1] += " \(word)"
        }
    }

    private func shortened(_ text: some Collection<Character>, to width: Int) -> String {
        guard text.columns > width else { return String(text) }
        var used = 0
        let kept = text.prefix { character in
            used += [character].columns
            return used < width
        }
        return String(kept) + (hasUnicode ? "…" : "~")
    }
}

extension Collection<Character> {
    /// Emoji and East Asian characters take two (Unicode Standard Annex 11, its main blocks).
    fileprivate var columns: Int {
        count
            + count { character in
                !character.isASCII
                    && character.unicodeScalars.contains { scalar in
                        scalar.properties.isEmojiPresentation || scalar.properties.isIdeographic
                            || [0x3000...0x33FF, 0xAC00...0xD7A3, 0xFF01...0xFF60].contains {
                                $0.contains(scalar.value)
                            }
                    }
            }
    }
}
