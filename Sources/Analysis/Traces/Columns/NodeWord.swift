/// Finds the word of a message, or the column of a table, that names the nodes: with it, each node has a steady pace.
struct NodeWord {
    /// Nil if no word names nodes.
    private(set) var cells: TableSample.Column?
    /// That of the nodes, or of all lines together.
    private(set) var cadence: Cadence

    /// What speaks for a word apart from its cadence, from the least to the most.
    private enum Hint: Comparable {
        /// Its values are numbers or threads. They may take turns within one node.
        case against
        case plainWords
        /// Its values look like `web-1` or `10.0.0.1`.
        case names
        /// It follows `from`, or has a key such as `host`.
        case stated
    }
    private struct Candidate {
        let cells: TableSample.Column
        let hint: Hint
        let cadence: Cadence
    }

    /// - Parameter times: Of the first rows of the sample, in nanoseconds.
    init(_ sample: TableSample, times: some Collection<Int64?>, apartFrom taken: Set<Int>) {
        let rows = TimedRow.sorted(times)
        self.init(sample, rows, apartFrom: taken, mergesCopies: false)
        // Rows that come together may be of several nodes. So they count as copies only if no word gives them a pace.
        guard cadence.interval <= Cadence.spanOfCopies / 2 else { return }
        let merged = NodeWord(sample, rows, apartFrom: taken, mergesCopies: true)
        if merged.cadence.isRegular, merged.cadence.interval > Cadence.spanOfCopies { self = merged }
    }

    private init(_ sample: TableSample, _ rows: [TimedRow], apartFrom taken: Set<Int>, mergesCopies: Bool) {
        let together = Cadence(rows, mergesCopies: mergesCopies)
        cadence = together
        let columns = sample.guessable.filter { !taken.contains($0.index) }.flatMap(sample.words(in:))
        let places = columns.filter { $0.values.count > 1 && $0.hasPlacesInCode }
        let candidates = columns.indices.compactMap { index -> Candidate? in
            let cells = columns[index]
            guard cells.values.count > 1, cells.values.count * 3 <= cells.filled, cells.filled * 10 >= sample.count * 9,
                columns[(index + 1)...].first?.values != [Array("=".utf8)],
                let hint = Self.hint(of: cells, after: columns[..<index].last),
                // A word that changes with the place in the code belongs to the message.
                hint == .stated || !places.contains(where: cells.divides)
            else { return nil }
            let cadence = Cadence(rows, mergesCopies: mergesCopies) { cells.codes[$0] }
            return Candidate(cells: cells, hint: hint, cadence: cadence)
        }.filter { Self.namesNodes($0, together: together) }
        let steadiest = candidates.map(\.cadence.steadiness).max() ?? 0
        let rivals = candidates.filter { $0.cadence.steadiness >= steadiest - 0.1 }
        guard let best = rivals.max(by: { ($0.hint, $0.cells.values.count) < ($1.hint, $1.cells.values.count) }) else {
            return
        }
        cells = best.cells
        cadence = best.cadence
    }

    /// - Returns: Nil if the word cannot name nodes.
    private static func hint(of cells: TableSample.Column, after before: TableSample.Column?) -> Hint? {
        if cells.name.node == .plain, !cells.hasThreads { return .stated }
        if before?.share(where: { $0.isIgnoringCase("FROM") }) == 1, !cells.isNumeric { return .stated }
        let events = cells.share { Wording.describesEvent(String(decoding: $0, as: UTF8.self)) }
        // One name may look like a participle, as `billing` does.
        let heartbeats = cells.share {
            $0.allSatisfy { $0.isLetter || $0.isOne(of: "/") }
                && Wording.meansHeartbeat(String(decoding: $0, as: UTF8.self))
        }
        guard events < 0.75, heartbeats < 0.3, !cells.name.isStatus, !cells.hasFractions, !cells.hasOnlyLevels
        else { return nil }
        let amounts = cells.share { $0[0].isDecimalDigit && !TableSample.Column.isAddress($0) }
        if cells.isNumeric || cells.hasThreads || amounts == 1 {
            return cells.name.node == .weak ? .plainWords : .against
        }
        return cells.share { $0.dropFirst().allSatisfy(\.isLetter) } > 0.5 ? .plainWords : .names
    }

    private static func namesNodes(_ candidate: Candidate, together: Cadence) -> Bool {
        let cadence = candidate.cadence
        switch candidate.hint {
        case .stated: return cadence.steadiness >= together.steadiness - 0.1 || !together.isRegular
        case .names, .plainWords:
            return cadence.unsteadyGaps <= together.unsteadyGaps + cadence.nodes.count && cadence.hasConcurrentNodes
        case .against: return cadence.isClearlySteadier(than: together) && cadence.hasConcurrentNodes
        }
    }
}

extension TableSample.Column {
    /// Whether its values are like `main.go:71`.
    var hasPlacesInCode: Bool {
        let share = share { cell in
            guard let colon = cell.lastIndex(of: UInt8(ascii: ":")),
                let point = cell[..<colon].lastIndex(of: UInt8(ascii: "."))
            else { return false }
            return Self.languages.contains(cell.part((point + 1)..<colon))
        }
        return share > 0.5
    }

    /// Whether rows have the same value in it exactly if they have in the other.
    fileprivate func divides(like other: Self) -> Bool {
        let pairs = zip(codes, other.codes).compactMap { own, other in own.flatMap { own in other.map { [own, $0] } } }
        let count = Set(pairs).count
        return count == Set(pairs.map { $0[0] }).count && count == Set(pairs.map { $0[1] }).count
    }

    private static let languages = WordList("c cc cpp h hpp go py java js ts rs rb cs kt scala swift php")

    var hasThreads: Bool {
        let share = share { cell in
            let name = String(decoding: cell, as: UTF8.self).lowercased()
            return ["thread", "pool", "exec"].contains { name.contains($0) }
        }
        return share > 0.5
    }
}
