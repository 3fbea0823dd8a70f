import PhiBasics

/// The lines of a log that one statement of its program has written.
struct MessageKind {
    /// Indices into the entries of the `LogSample`.
    let wordings: [Int]
    let count: Int
    let node: NodeSearch
    /// The most frequent wording, with wildcards for the words that the others lack.
    let template: Wording
    /// The positions of its first and its last line in the log.
    let extent: ClosedRange<Int>

    var cadence: Cadence { node.cadence }

    /// - Parameter wordings: At least one.
    init(_ wordings: [Int], in log: LogSample) {
        let rows = log.rowsToExamine(of: wordings)
        let entries = wordings.map { log.entries[$0] }
        let usual = entries.max { $0.count < $1.count } ?? entries[0]
        self.wordings = wordings
        count = log.count(of: wordings)
        let sample = log.table.subset(rows)
        let columns = sample.guessable.filter { !log.timeColumns.contains($0.index) }.flatMap(sample.words(in:))
        node = NodeSearch(among: columns, TimedRow.sorted(rows.map { log.times[$0] }), isLog: true, where: \.isDense)
        let others = entries.prefix(1000).map(\.wording)
        template = usual.wording.masking { word in !others.allSatisfy { $0.words.contains(word) } }
        extent = entries.map(\.extent).reduce(usual.extent) {
            min($0.lowerBound, $1.lowerBound)...max($0.upperBound, $1.upperBound)
        }
    }

    /// Such as `300 lines of 3 nodes, every 10 s`.
    var figures: String {
        let nodes = cadence.nodes.count > 1 ? " of \(cadence.nodes.count) nodes" : ""
        let interval = cadence.interval.formattedDuration
        return counted(count, "line") + nodes
            + (cadence.isRegular ? ", every \(interval)" : ", with a median gap of \(interval) and no clear pace")
    }

    /// Whether it has all regular nodes of these other lines, and keeps a better pace, or has fewer nodes without one.
    func isSteadier(than other: MessageKind) -> Bool {
        let theirs = other.cadence
        let dropsStrangers = theirs.nodes.count > max(theirs.regularNodes, cadence.nodes.count)
        return cadence.isRegular && cadence.regularNodes >= theirs.regularNodes
            && (cadence.steadiness > theirs.steadiness + 0.05 || dropsStrangers)
    }

    func name(in row: Int, of log: LogSample) -> [UInt8] {
        node.cells.map { log.table.text(of: $0.part, in: row) } ?? []
    }

    /// Whether most lines of these wordings add a steady gap. A single line must lie between two heartbeats, because the line with
    /// which a program starts or stops is also one interval from a heartbeat.
    func isSteadier(with variant: [Int], in log: LogSample) -> Bool {
        let rows = log.rowsToExamine(of: Set(wordings + variant).sorted())
        let lines = Set(log.rows(of: variant)).intersection(rows)
        // They may begin only after the sample of this kind has ended.
        guard !lines.isEmpty else {
            return wordings.contains(variant[0]) || MessageKind(variant, in: log).cadence.hasPace(of: cadence)
        }
        let timed = TimedRow.sorted(rows.map { log.times[$0] })
        var names = NodeNames()
        let nodes = rows.map { name(in: $0, of: log).withUnsafeBytes { names.index(of: $0).map { $0 + 1 } ?? 0 } }
        let without = Cadence(timed) { lines.contains(rows[$0]) ? nil : nodes[$0] }
        return Cadence(timed) { nodes[$0] }.steadyGaps - without.steadyGaps > lines.count / 2 + 1
    }

    /// The wordings that are this message with another outcome, as `heartbeat failed` is for `heartbeat sent`.
    func variants(of failures: [Int], in log: LogSample) -> [Int] {
        let own = wordings.prefix(300).map { log.entries[$0].wording }
        let similar = failures.prefix(1000).filter { own.contains(where: log.entries[$0].wording.resembles) }
        return similar.isEmpty || !cadence.isRegular || isSteadier(with: similar, in: log) ? similar : []
    }

    /// Whether this kind misses some lines while the other goes on.
    func pauses(during other: MessageKind) -> Bool {
        let interval = cadence.interval
        let theirs = other.timesOfAllNodes
        return cadence.nodes.contains { node in
            zip(node.times, node.times.dropFirst() + [.infinity]).contains { last, next in
                let overdue = last + 3 * interval
                return overdue + theirs.distances(from: overdue).after < next - interval
            }
        }
    }

    private var timesOfAllNodes: Cadence.Node { Cadence.Node(cadence.nodes.flatMap(\.times).sorted()) }

    /// Whether the program writes both kinds for each heartbeat, so that either gives the same result.
    func accompanies(_ other: MessageKind) -> Bool {
        guard abs(count - other.count) <= cadence.nodes.count else { return false }
        let theirs = other.timesOfAllNodes
        let distances = cadence.nodes.flatMap(\.times).map(theirs.distances).map { min($0.before, $0.after) }
        return distances.median.map { $0 <= cadence.interval / 10 } ?? false
    }
}
