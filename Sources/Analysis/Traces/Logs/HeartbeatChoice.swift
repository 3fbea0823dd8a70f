import PhiArrivals
import PhiBasics

/// Decides which lines of a log are its heartbeats, or that the user must say so.
struct HeartbeatChoice {
    /// Nil if all lines count.
    private(set) var selection: LineSelection?
    /// Nil unless some kind was left out.
    private(set) var report: TraceSummary.Messages?
    private(set) var warnings: [String] = []
    /// The likeliest regular kind, if the lines that count keep no pace.
    private(set) var otherKind: (pattern: String, lines: TableSample)?

    private let log: LogSample
    private let kinds: [MessageKind]
    /// The wordings that report no failure.
    private let ordinary: [Int]

    /// A regular kind wins over the others if it has so many times their lines, and hides no outage of theirs.
    private static let lead = 4
    /// A flood of lines looks regular, because times have only so many digits.
    private static let minInterval = 0.005  // s
    private static let maxListed = 6

    /// - Throws: The candidates, each with its command.
    init(_ log: LogSample, options: TraceOptions) throws(TraceError) {
        self.log = log
        ordinary = log.entries.indices.filter { !log.entries[$0].reportsFailure }
        kinds = log.isTable ? [] : MessageKinds(log).all
        if options.statusColumn == nil, let entry = log.entries.first(where: \.countsFailures) {
            warnings.append(
                "the lines like \(quoted(entry.wording.text)) were read as failed checks unless they count 0 failures: "
                    + "if all are heartbeats, use --status-column none")
        }
        guard let largest = kinds.first else { return }
        let clear = clearKind
        var chosen: MessageKind?
        if !log.hasMessages {
            // Records of data are heartbeats, whatever their keys are. But a request in an access log is like a message.
            let areRequests = !log.table.fields.traits.isEmpty
            if areRequests, clear?.isSteadier(than: MessageKind(ordinary, in: log)) == true { chosen = clear }
        } else if log.exchange.hasMorePeers(than: clear?.cadence.nodes.count ?? 0, amongLines: log.lines) {
            selection = .received
            report = .init(heartbeat: "received * from *")
        } else {
            chosen = wholeLog(ratherThan: clear, areNodesNamed: options.nodeColumn != nil) ?? clear
            guard chosen != nil || largest.count < 3 || options.namedColumn != nil else {
                throw TraceError(question(command: options.command))
            }
        }
        if let chosen { choose(chosen, options: options) }
        if chosen?.cadence.isRegular != true, let other = candidates.first, other.cadence.isRegular,
            other.wordings.count < ordinary.count
        {
            otherKind = (SuggestedPattern(for: other, in: log).text, log.table.subset(log.rows(of: other.wordings)))
        }
    }

    /// The kind that is frequent and regular as no other is. If some kinds speak of heartbeats, only these compete.
    private var clearKind: MessageKind? {
        let regular = kinds.filter { $0.cadence.isRegular && $0.cadence.interval >= Self.minInterval }
        let telling = regular.filter(\.template.speaksOfHeartbeats)
        let rivals = telling.isEmpty ? regular : telling
        guard let largest = rivals.first else { return onlyKind }
        let equals = rivals.filter(largest.accompanies)
        let others = rivals.filter { !largest.accompanies($0) }
        let leads = others.allSatisfy {
            $0.count * Self.lead <= largest.count && $0.cadence.nodes.count <= largest.cadence.nodes.count
                && !($0.cadence.interval > largest.cadence.interval && $0.pauses(during: largest))
        }
        guard leads, !regular.contains(where: { contradicts($0, largest) }) else { return nil }
        let isOutdone = kinds.contains {
            !$0.cadence.isRegular && $0.template.speaksOfHeartbeats
                && $0.count * (telling.isEmpty ? 20 : 1) > largest.count
        }
        // A loop at the start of a program is regular too, and so is a rare chore.
        let isFrequent = largest.extent.count * 3 >= log.lines && largest.count * 50 >= log.lines
        guard !isOutdone, isFrequent || !telling.isEmpty else { return nil }
        return equals.max { $0.cadence.nodes.count < $1.cadence.nodes.count }
    }

    /// Whether another regular kind tells a different story, whatever words the two have.
    private func contradicts(_ other: MessageKind, _ kind: MessageKind) -> Bool {
        guard other.cadence.hasPace(of: kind.cadence) else { return false }
        // The kind may be a complaint that comes while the other one is missing.
        if other.count > kind.count { return other.pauses(during: kind) }
        // The kind may be an attempt, and the other one its success.
        return other.cadence.nodes.count == kind.cadence.nodes.count
            && other.count < kind.count - kind.cadence.nodes.count
    }

    /// The kind that nearly all lines have, however irregular it is.
    private var onlyKind: MessageKind? {
        let hasRival = kinds.dropFirst().contains { $0.template.speaksOfHeartbeats && $0.count > 2 }
        return kinds[0].count * 10 >= log.count(of: ordinary) * 9 && !hasRival ? kinds[0] : nil
    }

    /// All lines, if only their text varies: they keep a pace that no kind has, or they complete the pace of stated nodes.
    private func wholeLog(ratherThan clear: MessageKind?, areNodesNamed: Bool) -> MessageKind? {
        guard clear?.wordings.count != ordinary.count else { return nil }
        let whole = MessageKind(ordinary, in: log)
        guard whole.cadence.isRegular, whole.cadence.steadiness >= 0.9 else { return nil }
        let regular = kinds.filter(\.cadence.isRegular)
        let areNodesStated = areNodesNamed || whole.node.cells?.name.node == .plain
        guard let best = clear ?? regular.first else { return areNodesStated || !hasKindsAsNodes(whole) ? whole : nil }
        guard areNodesStated else { return nil }
        if regular.allSatisfy({ $0.cadence.nodes.count < whole.cadence.regularNodes }) { return whole }
        let isSteadier =
            whole.cadence.hasPace(of: best.cadence) && whole.cadence.steadiness > best.cadence.steadiness + 0.02
        return isSteadier && !best.template.speaksOfHeartbeats ? whole : nil
    }

    /// Whether the word that seems to name the nodes does not vary within the largest kind.
    private func hasKindsAsNodes(_ whole: MessageKind) -> Bool {
        guard let part = whole.node.cells?.part else { return false }
        return Set(log.rows(of: kinds[0].wordings).map { log.table.text(of: part, in: $0) }).count == 1
    }

    private mutating func choose(_ kind: MessageKind, options: TraceOptions) {
        // If the user chooses the column of statuses, words of failure drop no line.
        let failures = log.entries.indices.filter { log.entries[$0].reportsFailure }
        let selected = kind.wordings + (options.statusColumn == nil ? kind.variants(of: failures, in: log) : failures)
        if selected.count < log.entries.count {
            selection = .wordings(Set(selected.map { log.entries[$0].key }))
            if log.entries.count == LogSample.maxWordings {
                warnings.append(
                    "the log has more than \(LogSample.maxWordings) different messages, and the later ones were left out: "
                        + "select the lines with --pattern")
            }
        }
        guard kind.wordings.count < ordinary.count else { return }
        let others = candidates.filter { $0.wordings != kind.wordings }.prefix(3)
        let unsteady = kind.cadence.trials - kind.cadence.steadyGaps
        if let other = others.first(where: { unsteady > 0 && kind.isSteadier(with: $0.wordings, in: log) }) {
            warnings.append(
                "the lines like \(quoted(other.template.text)) come in place of heartbeats: "
                    + "if they are heartbeats too, select both kinds with --pattern")
        }
        report = .init(
            heartbeat: kind.template.text, leftOut: others.map { .init(message: $0.template.text, lines: $0.count) })
    }

    /// The likeliest heartbeat first: it is regular, goes on through much of the log, says what it is, and is frequent.
    private var candidates: [MessageKind] {
        func rank(_ kind: MessageKind) -> Int {
            let isRegular = kind.cadence.isRegular && kind.cadence.interval >= Self.minInterval
            return (isRegular ? 3 : 0) + (kind.extent.count * 3 >= log.lines ? 2 : 0)
                + (kind.template.speaksOfHeartbeats ? 3 : kind.template.speaksOfSuccess ? 1 : 0)
        }
        return kinds.map { (kind: $0, rank: rank($0)) }.sorted { $0.rank > $1.rank }.map(\.kind)
    }

    private func question(command: String) -> String {
        let listed = candidates.filter { $0.count > 2 }.prefix(Self.maxListed)
        let choices = listed.map { kind in
            let pattern = SuggestedPattern(for: kind, in: log).text.quotedForShell
            return "\n  \(quoted(kind.template.text, limit: 120)): \(kind.figures)\n    \(command) --pattern \(pattern)"
        }
        return
            "the log has several kinds of message, and none is clearly the heartbeat. Select the lines with one of these commands:"
            + choices.joined()
    }
}
