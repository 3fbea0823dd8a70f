import PhiAccrual
import PhiArrivalReport
import PhiArrivals
import PhiEvents

/// What a replay has taken from its file, so that a reader sees whether that is what the file means.
struct ReplayedData {
    let clock: ReplayClock
    var nodes: [NodePace] = []
    /// In nanoseconds.
    var holes: [Range<Int64>] = []

    private static let maxListed = 10
    private static let maxNamed = 5
    private static let maxEncoded = 1000

    /// A row that counted, those that did not, and what was not looked at.
    static func rows(of summary: TraceSummary) -> [(name: String, value: String)] {
        func shown(_ row: String) -> String { row.cut(to: 160).replacing("\t", with: "  ").escapingControls }
        var rows = [(name: "counted", value: shown(summary.example))]
        var leftOut = summary.leftOut.map { "\($0.reason.phrase($0.rows)), like \(shown($0.example))" }
        if summary.repeated > 0 { leftOut.append("\(summary.repeated) duplicate or out of order") }
        rows += leftOut.enumerated().map { ($0 == 0 ? "did not count" : "", $1) }
        return rows + unusedColumns(of: summary).enumerated().map { ($0 == 0 ? "not looked at" : "", $1) }
    }

    /// A line for each column that may hide nodes or failed checks, and then what to do about it.
    static func unusedColumns(of summary: TraceSummary) -> [String] {
        let lines = summary.unused.map { column in
            let values = column.values.map {
                "\"\($0.text.cut(to: 40).escapingControls)\" \((100 * $0.share).formattedToThreeDigits) %"
            }
            let others = column.different > values.count ? ", and others" : ""
            return "column \"\(column.column.escapingControls)\": \(values.joined(separator: ", "))\(others)"
        }
        let advice =
            "Use --node-column if such values are nodes, and --status-column or --success-values if some are failures."
        return lines.isEmpty ? [] : lines + [advice]
    }

    /// The median over the nodes, in seconds.
    func median(of gap: (NodePace) -> Double?) -> Double? { nodes.compactMap(gap).median }

    /// If there are many, those come first whose longest gaps are the most unusual.
    private func heard(atMost limit: Int) -> [NodePace] {
        let heard = nodes.filter { $0.heartbeats > 0 }
        guard heard.count > limit else { return heard }
        let ranked = heard.map { (node: $0, rank: $0.longestGap / max(1e-9, $0.usualGap ?? 0)) }
        return ranked.sorted { $0.rank > $1.rank }.prefix(limit).map(\.node)
    }

    private var unanswered: [NodePace] { nodes.filter { $0.heartbeats == 0 } }

    /// A fleet gets only a few rows, so that the other answers stay on the screen.
    private var tableLength: Int { nodes.count - unanswered.count > Self.maxListed ? Self.maxNamed : Self.maxListed }

    /// With its head. Empty without nodes.
    var table: [[String]] {
        let rows = heard(atMost: tableLength).map { node in
            [
                node.name.escapingControls, "\(node.heartbeats)", "\(node.failedChecks)",
                node.usualGap?.formattedDuration ?? "-",
                node.gapP99?.formattedDuration ?? "-",
                node.usualGap == nil
                    ? "-" : "\(node.longestGap.formattedDuration), from \(clock.text(node.startOfLongestGap))",
            ]
        }
        return rows.isEmpty
            ? [] : [["node", "heartbeats", "failed checks", "usual gap", "99 % of gaps", "longest gap"]] + rows
    }

    /// The sentences below the table.
    var omissions: [String] {
        var sentences: [String] = []
        let unanswered = unanswered
        if case let count = nodes.count - unanswered.count, count > Self.maxListed {
            sentences.append("Of \(count) nodes, the table has those with the most unusual gaps.")
        }
        if !unanswered.isEmpty {
            let names = Self.list(unanswered, atMost: Self.maxListed) {
                $0.name.escapingControls + ($0.failedChecks > 0 ? " (\(counted($0.failedChecks, "failed check")))" : "")
            }
            sentences.append("Never answered, and so not replayed: \(names).")
        }
        if case let once = nodes.filter({ $0.heartbeats == 1 }), !once.isEmpty {
            sentences.append("Heard only once: \(Self.list(once, atMost: Self.maxNamed, as: \.name.escapingControls)).")
        }
        let periods = periods
        sentences += periods.prefix(Self.maxNamed).map { node, time in
            let cause = node.map { "\($0.escapingControls) had only failed checks" } ?? "no arrivals from any node"
            return
                "Left out: \(cause) for \(Self.length(of: time).formattedDuration), until \(clock.text(time.upperBound))."
        }
        if periods.count > Self.maxNamed { sentences.append("Further periods were left out, \(periods.count) in all.") }
        return sentences
    }

    /// The first nodes, and the number of the others.
    private static func list(_ nodes: [NodePace], atMost limit: Int, as text: (NodePace) -> String) -> String {
        nodes.prefix(limit).map(text).joined(separator: ", ")
            + (nodes.count > limit ? ", and \(nodes.count - limit) more" : "")
    }

    /// The longest first. A replay of a node begins with its first heartbeat.
    private var periods: [(node: String?, time: Range<Int64>)] {
        let starts = nodes.compactMap { node -> (node: String?, time: Range<Int64>)? in
            guard node.heartbeats > 0, let since = node.failedSince else { return nil }
            return (node.name, since..<node.firstArrival)
        }
        return (holes.map { (node: nil, time: $0) } + starts).sorted {
            Self.length(of: $0.time) > Self.length(of: $1.time)
        }
    }

    private static func length(of time: Range<Int64>) -> Double {
        time.upperBound.subtractingSaturated(time.lowerBound).seconds
    }
}

// These keys stand beside those of the report. Instants are seconds since the start of the replay, as those of deaths are.
extension ReplayedData: Encodable {
    private enum Keys: String, CodingKey {
        case gaps, node, heartbeats, seconds, reason
        case unanswered = "never_answered"
        case periods = "periods_left_out"
        case failedChecks = "failed_checks"
        case usual = "usual_gap_seconds"
        case p99 = "gap_p99_seconds"
        case longest = "longest_gap_seconds"
        case longestFrom = "longest_gap_from_seconds"
        case from = "from_seconds"
    }

    func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Keys.self)
        var gaps = object.nestedUnkeyedContainer(forKey: .gaps)
        for node in heard(atMost: Self.maxEncoded) {
            var each = gaps.nestedContainer(keyedBy: Keys.self)
            try each.encode(node.name, forKey: .node)
            try each.encode(node.heartbeats, forKey: .heartbeats)
            try each.encode(node.failedChecks, forKey: .failedChecks)
            try each.encode(node.usualGap, forKey: .usual)
            try each.encode(node.gapP99, forKey: .p99)
            try each.encode(node.usualGap.map { _ in node.longestGap }, forKey: .longest)
            try each.encode(
                node.usualGap.map { _ in clock.seconds(until: node.startOfLongestGap) }, forKey: .longestFrom)
        }
        try object.encode(unanswered.map(\.name), forKey: .unanswered)
        var list = object.nestedUnkeyedContainer(forKey: .periods)
        for (node, time) in periods {
            var each = list.nestedContainer(keyedBy: Keys.self)
            try each.encode(node, forKey: .node)
            try each.encode(node == nil ? "no_arrivals" : "only_failed_checks", forKey: .reason)
            try each.encode(clock.seconds(until: time.lowerBound), forKey: .from)
            try each.encode(Self.length(of: time), forKey: .seconds)
        }
    }
}
