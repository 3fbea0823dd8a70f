import PhiAccrual
import PhiCommandSupport
import PhiRequests
import PhiWatching

/// The answer of `phi status` for people: what needs attention first, one line per node, and totals per group.
struct StatusTable {
    /// From the least certain level to the most certain one.
    let levels: [String]
    let times: TimeText
    /// Whether to list nodes that need no attention, too.
    var listsAll = false
    /// Maximum number of nodes that are listed; nil for all.
    var limit: Int?

    /// - Parameter others: By group and state, the numbers of further nodes, which need no attention.
    func lines(_ nodes: [NodesAnswer.Node], besides others: [String: [String: Int]] = [:]) -> [String] {
        let listed = nodes.filter { listsAll || $0.urgency != .none }.map { (key: $0.sortKey, node: $0) }
            .sorted { ($0.node.urgency, $0.key) < ($1.node.urgency, $1.key) }.map(\.node)
        let shown = listed.prefix(limit ?? .max)
        var lines: [String] = []
        if !shown.isEmpty {
            let titles = levels.map { "LEVEL \($0.uppercased())".padded(to: 34) }
            let columns = (phiColumns("φ", "THRESHOLD") + titles).joined(separator: " ")
            lines.append("\("NODE".padded(to: 24)) \(columns) SILENT     INTERVAL   MISSING")
            lines += shown.map(row)
        }
        lines += shown.compactMap { node in node.job.map { "\(node.title) is a job: \($0.escapingControls)" } }
        if shown.count < listed.count { lines.append("… and \(counted(listed.count - shown.count, "more node"))") }
        return lines + totals(nodes, others)
    }

    private func row(_ node: NodesAnswer.Node) -> String {
        let silence = node.silenceSeconds.map { (node.silenceIsMinimum == true ? "≥ " : "") + $0.formattedDuration }
        let threshold = levels.first.flatMap { node.levels[$0]?.effectivePhi }
        let start = [node.title.padded(to: 24)] + phiColumns(node.phi?.shortPhi, threshold?.shortPhi)
        return
            (start + levels.map { cell(node, node.levels[$0]) } + [
                (silence ?? "-").padded(to: 10),
                (node.expectedSeconds?.formattedDuration ?? "-").padded(to: 10), "\(node.missing)",
            ]).joined(separator: " ")
    }

    private func phiColumns(_ phi: String?, _ threshold: String?) -> [String] {
        [(phi ?? "-").padded(to: 4), (threshold ?? "-").padded(to: 10)]
    }

    /// A state, and since when, or how long it lasts without a heartbeat.
    private func cell(_ node: NodesAnswer.Node, _ level: NodesAnswer.Node.AtLevel?) -> String {
        guard let level, let state = NodeStatus.State(rawValue: level.state) else { return "-".padded(to: 34) }
        let isLate = node.late == true && (state == .trusted || state == .learning)
        let time =
            level.secondsLeft.map { max(0, $0).formattedDuration }.map {
                state == .left ? "due back in \($0)" : "timeout in \($0)"
            }
            ?? level.since.map { "since \(times.format($0))" }
        let colour: Colour =
            switch state {
            case .suspected: .red
            case .held, .paused, .new: .amber
            case .trusted, .learning: isLate ? .amber : .green
            case .left: .grey
            }
        return colour(
            [isLate ? "late" : state.rawValue, time].compactMap(\.self).joined(separator: ", ").padded(to: 34))
    }

    /// One line per group with the number of nodes in each state.
    private func totals(_ nodes: [NodesAnswer.Node], _ others: [String: [String: Int]]) -> [String] {
        var totals = others
        var urgencies: [String: NodesAnswer.Node.Urgency] = [:]
        for node in nodes {
            let group = node.group ?? ""
            totals[group, default: [:]][node.isLate ? "late" : node.state ?? "unknown", default: 0] += 1
            urgencies[group] = min(node.urgency, urgencies[group] ?? .none)
        }
        let groups = totals.map { (name: $0, counts: $1, key: (urgencies[$0, default: .none], $0.sortKey)) }
        return groups.sorted { $0.key < $1.key }.map { group in
            let order = ["suspected", "held", "late", "paused", "new", "learning", "trusted", "left", "unknown"]
            let states = order.compactMap { state in group.counts[state].map { "\($0) \(state)" } }
            let name = group.name.isEmpty ? "without a name" : "group \(group.name.escapingControls)"
            return "\(name): \(counted(group.counts.values.reduce(0, +), "node")), \(states.joined(separator: ", "))"
        }
    }
}

extension NodesAnswer.Node {
    /// For people: `edge/edge-1`, or the key of a node whose name is unknown.
    var title: String { (node.map { "\(group ?? "-")/\($0)" } ?? "key \(key)").escapingControls }
    var sortKey: String { "\((group ?? "").sortKey)/\((node ?? key).sortKey)" }
}

extension String {
    /// Sorts numbers by their value: `db-2` before `db-10`.
    fileprivate var sortKey: String {
        var (key, digits) = ("", "")
        for character in self {
            if character.isASCII, character.isNumber {
                digits.append(character)
                continue
            }
            if !digits.isEmpty { key += digits.paddedLeft(to: 20) }
            digits = ""
            key.append(character)
        }
        return digits.isEmpty ? key : key + digits.paddedLeft(to: 20)
    }
}
