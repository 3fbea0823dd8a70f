import PhiAccrual
import PhiCharts
import PhiEvaluation
import PhiRequests

/// A replay as one self-contained HTML document.
package struct ReplayPage {
    /// What was taken from the file.
    package struct Data {
        let rows: [(name: String, value: String)]
        /// A table with its head.
        let nodes: [[String]]
        let notes: [String]

        package init(rows: [(name: String, value: String)] = [], nodes: [[String]] = [], notes: [String] = []) {
            self.rows = rows
            self.nodes = nodes
            self.notes = notes
        }
    }

    private let name: String
    private let data: Data
    private let answer: [[String]]
    private let doubts: [(name: String, value: String)]
    private let outages: OutageTable
    private let suggestions: [SuggestAnswer.Suggestion]
    private let notes: [String]
    private let facts: [(name: String, value: String)]
    private let quality: QualityReport
    private let digest: ReplayDigest
    private let periods: [(time: Double, gaps: ReplayDigest.Period)]

    private static let maxNodes = 1000

    /// - Parameters:
    ///   - answer: The sentences of each paragraph.
    ///   - notes: The sentences about what to set, apart from the suggestions.
    ///   - doubts: What may be wrong in how the file was read, and how that was. It stands before all results.
    ///   - facts: What the command prints.
    package init(
        name: String = "a trace", answer: [[String]] = [], suggestions: [SuggestAnswer.Suggestion] = [],
        notes: [String] = [], doubts: [(name: String, value: String)] = [], outages: OutageTable? = nil,
        data: Data = Data(), facts: [(name: String, value: String)],
        _ quality: QualityReport, _ digest: ReplayDigest
    ) {
        self.name = name
        self.data = data
        self.answer = answer
        self.suggestions = suggestions
        self.notes = notes
        self.doubts = doubts
        self.outages = outages ?? OutageTable([], total: 0, endOfInput: 0, clock: ReplayClock(start: digest.start ?? 0))
        (self.facts, self.quality, self.digest) = (facts, quality, digest)
        periods = digest.periods.sorted { $0.key < $1.key }.map { (Double($0.key) * digest.periodLength, $0.value) }
    }

    package var html: String {
        let reached = quality.calibration.filter { $0.expected >= 3 }
        let calibration: Chart? = reached.contains { $0.observed > 0 } ? Chart(reached) : nil
        let hasDoubt = doubts.contains { $0.name == "doubt" }
        let heading: Markup = hasDoubt ? "<h4 class=\"worse\">Check how the file was read</h4>\n" : ""
        let reading: Markup = doubts.isEmpty ? "" : "\(heading)\(Self.table(of: doubts))"
        let body: Markup = """
            \(reading)\(paragraphs)\(advice)\(gaps?.wideFigure() ?? "")\(outages.markup)\(shownData)\(phi?.wideFigure() ?? "")\(nodes)\(mistakes)\
            \(Markup.folded("The distribution of gaps", Self.row(of: [survival, calibration])))\(Markup.folded("All figures", Self.table(of: facts)))
            """
        return Markup.document(title: "Replay of \(name.escapingControls)", body).text
    }

    private static func table(of facts: [(name: String, value: String)]) -> Markup {
        let rows = facts.map { name, value -> Markup in
            "<tr><th scope=\"row\">\(name)</th><td class=\"words\">\(value.escapingControls)</td></tr>\n"
        }
        return "<div class=\"wide\"><table><tbody>\n\(rows)</tbody></table></div>\n"
    }

    private var shownData: Markup {
        guard !data.nodes.isEmpty else { return "" }
        return """
            <h4>The data</h4>
            \(Markup.table(data.nodes))\
            \(data.notes.map { note -> Markup in "<p>\(note)</p>\n" })\(data.rows.isEmpty ? "" : Self.table(of: data.rows))
            """
    }

    private static func row(of charts: [Chart?]) -> Markup {
        let figures = charts.compactMap { $0?.figure() }
        return figures.isEmpty ? "" : "<div class=\"charts\">\n\(figures)</div>\n"
    }

    private var paragraphs: [Markup] { answer.map { "<p class=\"answer\">\($0.joined(separator: " "))</p>\n" } }

    private var advice: [Markup] {
        let parts = suggestions.map { suggestion -> Markup in
            "<p class=\"answer\">\(suggestion.sentences.joined(separator: " "))<br/><code>\(suggestion.command)</code></p>\n"
        }
        return parts + notes.map { note -> Markup in "<p class=\"answer\">\(note)</p>\n" }
    }

    /// The seconds from the start of the charts to an instant.
    private func time(of instant: Int64) -> Double {
        max(0, instant.subtractingSaturated(digest.start ?? instant)).seconds
    }

    private var time: Axis {
        let end = max((periods.last?.time ?? 0) + digest.periodLength, time(of: outages.endOfInput))
        let start = outages.clock.zone == nil ? nil : digest.start.map(outages.clock.text)
        return Axis(secondsFrom: 0, to: end, label: "time since \(start ?? "the start")")
    }

    /// Each outage is a line from its start to its end, at the height of its length. Bands would hide the chart of a fleet.
    private var outageMarks: [Mark] {
        var lines: [Mark] = []
        var dots: [Mark.NotedPoint] = []
        for outage in outages.outages {
            let length = outage.length(until: outages.endOfInput)
            let start = Point(time(of: outage.lastHeard), length)
            let end = Point(time(of: outage.end ?? outages.endOfInput), length)
            let note =
                "\(outages.name(of: outage)): \(outages.length(of: outage)), from \(outages.clock.text(outage.lastHeard))"
            lines.append(.line([start, end], .outage))
            dots.append(.init(start, note))
        }
        return lines + [.notedDots(dots, .outage)]
    }

    private func suspicions(at height: (ReplayDigest.Period) -> Double) -> Mark {
        .notedDots(
            periods.filter { $0.gaps.mistakes > 0 }.map {
                .init(Point($0.time, height($0.gaps)), counted($0.gaps.mistakes, "false suspicion"))
            }, .mistake)
    }

    private var phi: Chart? {
        let silent = digest.silences.values(until: outages.endOfInput).map { Point(time(of: $0.instant), $0.phi) }
        let strokes = periods.map { Point($0.time, $0.gaps.phi ?? 0) } + silent
        guard let highest = (periods.compactMap(\.gaps.phi) + silent.map(\.y)).max() else { return nil }
        let thresholds = periods.filter { $0.gaps.thresholds.count > 0 }.map {
            Point($0.time, $0.gaps.thresholds.sum / Double($0.gaps.thresholds.count))
        }
        let highestThreshold = thresholds.map(\.y).max() ?? 0
        let top = min(20, max(2, max(highest, highestThreshold) * 1.1))
        return Chart(
            title: "φ over time", x: time, y: Axis(upTo: top, label: "highest φ of any node"),
            marks: strokes.map { .strokes([$0.x], from: 0, to: $0.y, .accent) } + [
                .line(thresholds, .threshold), suspicions { min(top, $0.phiOfMistakes) },
            ],
            legend: [
                .init("φ", .accent), .init("mean threshold", .threshold),
                .init("false suspicion", .mistake, .lineWithDots),
            ])
    }

    /// From the usual gap to the longest one: heartbeats that arrive together would stretch the axis to nanoseconds.
    private func lengths(including length: Double?) -> Axis? {
        let survival = digest.survival
        guard let longest = survival.last?.length, let usual = survival.last(where: { $0.share >= 0.5 })?.length else {
            return nil
        }
        let (from, to) = (usual / 2, max(longest, length ?? 0) * 1.3)
        return Axis(
            .logarithmic, from: from, to: to, label: "gap between heartbeats",
            ticks: Tick.durations(from: from, to: to, label: NumberFormatting.tick))
    }

    private var gaps: Chart? {
        let timeouts = periods.filter { $0.gaps.timeouts.count > 0 }.map {
            Point($0.time, $0.gaps.timeouts.sum / Double($0.gaps.timeouts.count))
        }
        let heights = timeouts.map(\.y) + outages.outages.map { $0.length(until: outages.endOfInput) }
        guard let y = lengths(including: heights.max()) else { return nil }
        return Chart(
            title: "Gaps over time", x: time, y: y,
            marks: periods.map {
                .strokes([$0.time], from: max(y.lower, $0.gaps.shortest), to: $0.gaps.longest, .accent)
            } + [
                .dots(periods.map { Point($0.time, $0.gaps.longest) }, .accent), .line(timeouts, .threshold),
            ] + outageMarks + [suspicions(at: \.longestMistake)],
            legend: [
                .init("gaps", .accent), .init("mean timeout", .threshold),
                .init("false suspicion", .mistake, .lineWithDots),
            ] + (outages.outages.isEmpty ? [] : [.init("outage", .outage, .lineWithDots)]))
    }

    private var survival: Chart? {
        let steps = digest.survival
        guard let x = lengths(including: quality.margin), let fewest = steps.last.map({ min(0.1, $0.share / 2) }) else {
            return nil
        }
        let corners = zip(steps, steps.dropFirst().map(\.share) + [fewest]).flatMap {
            [Point($0.length, $0.share), Point($0.length, $1)]
        }
        return Chart(
            title: "Survival of gaps", x: x,
            y: Axis(
                .logarithmic, from: fewest, to: 1, label: "share of gaps that are longer",
                ticks: Tick.logarithmic(from: fewest, to: 1, label: NumberFormatting.share)),
            marks: [
                .line(corners, .accent),
                .line(quality.margin.map { [Point($0, fewest), Point($0, 1)] } ?? [], .threshold),
            ],
            legend: [.init("gaps", .accent), .init("mean timeout", .threshold)])
    }

    /// Those with the most false suspicions first.
    private var nodes: Markup {
        guard !digest.nodes.isEmpty else { return "" }
        let sorted = digest.nodes.sorted {
            ($1.value.mistakes, $0.key) < ($0.value.mistakes, $1.key)
        }
        let rows = sorted.prefix(Self.maxNodes).map { name, node -> Markup in
            let cells = [
                "\(node.mistakes)", "\(node.gaps)", "\(node.lost)",
                (node.seconds / Double(node.gaps)).spokenDuration, node.longest.spokenDuration,
                node.timeout?.spokenDuration ?? "-",
            ].map { cell -> Markup in "<td>\(cell)</td>" }
            return "<tr><th scope=\"row\">\(name.escapingControls)</th>\(cells)</tr>\n"
        }
        let heads = ["node", "false suspicions", "gaps", "lost", "mean gap", "longest gap", "last timeout"]
            .map { name -> Markup in "<th scope=\"col\">\(name)</th>" }
        let part = rows.count < sorted.count ? ": the \(rows.count) worst of \(sorted.count)" : ""
        return """
            <details><summary>Nodes\(part)</summary>
            <div class="wide"><table>
            <thead><tr>\(heads)</tr></thead>
            <tbody>
            \(rows)</tbody>
            </table></div></details>

            """
    }

    private var mistakes: Markup {
        guard !digest.mistakes.isEmpty else { return "" }
        let rows = digest.mistakes.sorted { $0.gap.end < $1.gap.end }.map { mistake -> Markup in
            let gap = mistake.gap
            let before = mistake.before.map {
                $0.seconds.formattedDuration
                    + ($0.ending != nil ? " (suspected)" : $0.lost > 0 ? " (\($0.lost) lost)" : "")
            }
            return """
                <tr><th scope="row">\(mistake.node.escapingControls)</th><td>\(outages.clock.text(gap.end))</td>\
                <td>\(gap.seconds.formattedDuration)</td><td>\(gap.timeout?.formattedDuration ?? "-")</td>\
                <td>\(gap.phi?.formattedToThreeDigits ?? "-")</td><td>\(Int(gap.lost))</td><td class="words">\(before.joined(separator: ", "))</td></tr>

                """
        }
        let heads = ["node", "heard again at", "silence", "timeout", "φ", "lost"].map { name -> Markup in
            "<th scope=\"col\">\(name)</th>"
        }
        return """
            <details><summary>False suspicions\(rows.count < quality.mistakes ? ": the \(rows.count) longest of \(quality.mistakes)" : "")</summary>
            <div class="wide"><table>
            <thead><tr>\(heads)<th scope="col" class="words">gaps before it</th></tr></thead>
            <tbody>
            \(rows)</tbody>
            </table></div></details>

            """
    }
}
