import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiPlatform
import PhiWatching

/// Draws a `TopState`.
struct TopScreen {
    private let state: TopState
    private let width, height: Int
    private let times: TimeText
    private let text = TerminalText(hasUnicode: Terminal.hasUnicode)

    private static let help = """
        Up, Down  select a node (also k, j)     Enter  explain it
        s         sort by the next column       w      what-if: try a policy on it
        /         filter: text, or edge/*       p, r   pause it, resume it
        e         show the last events          Space  freeze the screen
        Esc       back to the table             q      quit

        SHARE     how much of its timeout the node's silence has used up; over: all of it
        φ         how suspicious the silence is; THRESH: the first level's threshold
        TIMEOUT   when the first level suspects the node, unless a heartbeat arrives;
                  down: the last level suspects it; never: it has no timeout yet
        EVERY     the expected time between heartbeats
        JITTER    the median deviation from that, in the last 16 gaps
        LOSS      the share of heartbeats that were lost since the node started
        GAPS      the last gaps, the newest on the right
        SINCE     for how long the node has had its state
        A narrow terminal leaves statistics out. Sort by one to see it.
        """

    init(of state: TopState, size: (columns: Int, rows: Int), times: TimeText) {
        (self.state, width, height, self.times) = (state, size.columns, size.rows, times)
    }

    /// Overwrites the whole screen.
    var output: String {
        let (lines, begin) = (lines, TerminalSafety.controlSequence)
        return (0..<height).map { "\(begin)\($0 + 1)H\(begin)K\($0 < lines.count ? lines[$0] : "")" }.joined()
    }

    private var lines: [String] {
        guard width >= 80, height >= 12 else {
            return wrapped(["phi top needs 80 x 12, found \(width) x \(height). Press q to quit."])
        }
        let warnings = state.failure.map { ["Not up to date: \($0)"] } ?? state.overview.warnings
        let headline = TopHeadline(overview: state.overview, text: text).lines(width: width, maxIncidents: height / 8)
        let head =
            headline + wrapped([state.overview.summary]) + wrapped(warnings.map { "! \($0)" }).map { Colour.amber($0) }
            + [
                text.cut(facts, to: width), "",
            ]
        let foot = wrapped(state.answer).prefix(height / 2) + [text.cut(footer, to: width)]
        let body = head + body(rows: max(2, height - head.count - foot.count))
        return Array((body + repeatElement("", count: height)).prefix(height - foot.count) + foot)
    }

    private var facts: String {
        let overview = state.overview
        let count =
            (overview.nodes.count < overview.selected ? "\(overview.nodes.count) of " : "")
            + counted(overview.selected, "node")
        let filter = state.request.nodes == NodeSelection() ? "" : " matching \(state.request.nodes)"
        return
            "\(times.format(overview.at))\(state.isFrozen ? " (frozen)" : ""), \(count)\(filter), sorted by \(state.request.order.rawValue)"
    }

    private var footer: String {
        guard let (subject, typed) = state.prompt else {
            return (state.view == .table ? "Enter explain" : "Esc back")
                + "  s sort  / filter  w what-if  p pause  e events  ? help  q quit"
        }
        switch subject {
        case .filter: return "Filter (empty for all): \(typed)_"
        case .whatIf(let node):
            return "Policy for \(text.name(node.description, within: 20)), such as threshold=4: \(typed)_"
        case .pause(let node): return "Pause \(text.name(node.description, within: 40)) for, such as 30m: \(typed)_"
        }
    }

    private func body(rows: Int) -> [String] {
        switch state.view {
        case .help:
            return Self.help.split(separator: "\n", omittingEmptySubsequences: false).map { text.plain(String($0)) }
        case .events: return state.events.reversed().map(line)
        case .node(let node):
            guard let explanation = state.explanation else { return wrapped(["No explanation of \(node) yet."]) }
            return wrapped(explanation.sentences) + [""] + explanation.verdicts.reversed().map(line)
        case .table:
            let (table, selected) = (
                TopTable(state.overview, width: width - 1, order: state.request.order, text: text),
                state.selectedRow
            )
            let count = rows - 1 - (rows > 12 ? rows / 4 + 1 : 0)
            let nodes = state.overview.nodes.enumerated().dropFirst((selected ?? 0) / count * count).prefix(count)
            return [" " + table.heading] + nodes.map { ($0 == selected ? ">" : " ") + table.line($1) } + [""]
                + state.events.reversed().prefix(rows).map(line)
        }
    }

    private func line(_ event: EventMessage) -> String {
        let words =
            switch event {
            case .transition(let change):
                "\(change.group)/\(change.node) \(change.to.rawValue) at level \(change.level): \(change.explanation)"
            case .notice(let notice): notice.explanation
            }
        return text.cut("\(times.format(event.place.at))  \(words)", to: width)
    }

    private func wrapped(_ sentences: [String]) -> [String] { sentences.flatMap { text.wrap($0, to: width) } }
}
