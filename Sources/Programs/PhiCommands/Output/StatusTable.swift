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

    func lines(_ nodes: [NodesAnswer.Node]) -> [String] {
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
        return lines + totals(nodes)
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
    private func totals(_ nodes: [NodesAnswer.Node]) -> [String] {
        let groups = Dictionary(grouping: nodes) { $0.group ?? "" }.map { name, nodes in
            (name: name, nodes: nodes, urgency: nodes.map(\.urgency).min() ?? .none)
        }
        return groups.sorted { ($0.urgency, $0.name.sortKey) < ($1.urgency, $1.name.sortKey) }.map { group in
            let counts = Dictionary(grouping: group.nodes) { $0.isLate ? "late" : $0.state ?? "unknown" }.mapValues(
                \.count)
            let order = ["suspected", "held", "late", "paused", "new", "learning", "trusted", "left", "unknown"]
            let states = order.compactMap { state in counts[state].map { "\($0) \(state)" } }
            let name = group.name.isEmpty ? "without a name" : "group \(group.name.escapingControls)"
            return "\(name): \(counted(group.nodes.count, "node")), \(states.joined(separator: ", "))"
        }
    }
}

extension NodesAnswer.Node {
    /// How much attention a node needs; the most urgent first.
    fileprivate enum Urgency: Int, Comparable {
        case suspected, held, late, paused, new, none
        static func < (a: Urgency, b: Urgency) -> Bool { a.rawValue < b.rawValue }
    }
    fileprivate var isLate: Bool { late == true && (state == "trusted" || state == "learning") }
    private var isJobWithoutTimeout: Bool { job != nil && levels.values.allSatisfy { $0.thresholdSeconds == nil } }
    fileprivate var urgency: Urgency {
        switch state.flatMap(NodeStatus.State.init(rawValue:)) {
        case .suspected: .suspected
        case .held: .held
        case .paused: .paused
        case .new: .new
        case .left: isAwaited ? .new : .none
        case .trusted where isJobWithoutTimeout, .learning where isJobWithoutTimeout: .new
        case .trusted, .learning, nil: isLate ? .late : .none
        }
    }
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
