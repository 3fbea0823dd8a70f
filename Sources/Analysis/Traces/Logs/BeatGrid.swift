import PhiBasics

/// Compares the lines of any wording with the pace of a regular kind.
struct BeatGrid {
    private let kind: MessageKind
    private let log: LogSample
    private let codes: [[UInt8]: Int]
    private let horizon: Int

    /// A line that is nearer than so many intervals to a heartbeat is not the next heartbeat.
    private static let minDistance = 0.7
    private static let maxDistance = 1.3
    private static let maxTried = 500

    init(of kind: MessageKind, in log: LogSample) {
        self.kind = kind
        self.log = log
        codes = Dictionary(zip(kind.node.cells?.values ?? [[]], 0...)) { first, _ in first }
        horizon = log.horizon(of: kind.wordings)
    }

    /// The sets of wordings that are equal but for the names of their nodes, the largest first.
    func variants(among wordings: [Int]) -> [(wording: Wording, members: [Int])] {
        let sets = Dictionary(grouping: wordings) { index in
            var masked: [UInt8] = []
            name(in: log.entries[index].rows[0]).withUnsafeBytes { WordingReader.appendMasked($0, to: &masked) }
            let name = String(decoding: masked, as: UTF8.self)
            return log.entries[index].wording.masking { _, word in word == name || name.hasSuffix("." + word) }
        }
        return sets.map { (wording: $0.key, members: $0.value) }
            .sorted { (log.count(of: $1.members), $0.members[0]) < (log.count(of: $0.members), $1.members[0]) }
    }

    /// Whether most lines of these wordings stand in place of a heartbeat: one interval from a neighbour, and no nearer to any.
    ///
    /// - Parameter areOwn: Whether the wordings already belong to the kind.
    func fits(_ wordings: [Int], areOwn: Bool) -> Bool {
        let rows = log.rows(of: wordings).prefix { $0 <= horizon }.prefix(Self.maxTried)
        guard !rows.isEmpty else { return continuesPace(wordings) }
        let lines = Cadence(TimedRow.sorted(rows.map { log.times[$0] })) { codes[name(in: rows[$0])] }
        var fitting = 0
        for (code, own) in lines.nodes {
            guard let beats = kind.cadence.nodes[code] else { continue }
            fitting += own.times.count { time in
                let beat = Self.distances(from: time, to: beats, apartFromItself: areOwn)
                let peer = Self.distances(from: time, to: own, apartFromItself: true)
                let before = min(beat.before, peer.before) / beats.interval
                let after = min(beat.after, peer.after) / beats.interval
                // The line with which a program starts or stops is also one interval from a heartbeat, but only on one side.
                let isEnclosed = max(before, after) <= Self.maxDistance || areOwn && rows.count >= 10
                return min(before, after) >= Self.minDistance && isEnclosed
            }
        }
        return fitting * 2 > rows.count
    }

    /// For lines that begin only after the sample of the kind has ended.
    private func continuesPace(_ wordings: [Int]) -> Bool {
        let cadence = MessageKind(wordings, in: log).cadence
        return cadence.isRegular && cadence.hasPace(of: kind.cadence)
    }

    private static func distances(from time: Double, to node: Cadence.Node, apartFromItself: Bool) -> (
        before: Double, after: Double
    ) {
        var distances = node.distances(from: time)
        guard apartFromItself else { return distances }
        let next = node.times.partitioningIndex { $0 >= time } + 1
        distances.after = next < node.times.count ? node.times[next] - time : .infinity
        return distances
    }

    private func name(in row: Int) -> [UInt8] { kind.node.cells.map { log.table.text(of: $0.part, in: row) } ?? [] }
}
