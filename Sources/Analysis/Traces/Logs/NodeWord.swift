/// Finds the word that names the nodes among the lines of one kind: with it, each node has a steady pace.
struct NodeWord {
    /// Nil if no word names nodes.
    private(set) var cells: TableSample.Column?
    /// That of the nodes, or of all lines together.
    private(set) var cadence: Cadence
    /// Why the choice may be wrong.
    private(set) var doubt: String?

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
        let together = Cadence(rows)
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
            return Candidate(cells: cells, hint: hint, cadence: Cadence(rows) { cells.codes[$0] })
        }.filter { Self.namesNodes($0, together: together) }
        let steadiest = candidates.map(\.cadence.steadiness).max() ?? 0
        let rivals = candidates.filter { $0.cadence.steadiness >= steadiest - 0.1 }
        guard let best = rivals.max(by: { ($0.hint, $0.cells.values.count) < ($1.hint, $1.cells.values.count) }) else {
            return
        }
        cells = best.cells
        cadence = best.cadence
        doubt = Self.doubt(about: best, despite: rivals, together: together)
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
        let isNoWorse = cadence.steadiness >= together.steadiness - 0.1
        switch candidate.hint {
        case .stated: return isNoWorse || !together.isRegular
        case .names, .plainWords: return isNoWorse && cadence.hasConcurrentNodes
        case .against: return cadence.steadiness >= together.steadiness + 0.2 && cadence.hasConcurrentNodes
        }
    }

    private static func doubt(about best: Candidate, despite rivals: [Candidate], together: Cadence) -> String? {
        if let rival = rivals.first(where: { $0.hint == best.hint && !$0.cells.divides(like: best.cells) }) {
            return NodeChoice.doubt(about: best.cells, despite: rival.cells)
        }
        let intervals = best.cadence.nodes.values.filter { $0.trials > 2 }.map(\.interval)
        let havePaceInCommon = intervals.allSatisfy { abs($0 - best.cadence.interval) <= $0 / 4 }
        let gaps = together.nodes.values.flatMap(\.gaps)
        let areInStep = gaps.count { $0 * 200 < best.cadence.interval } * 5 > gaps.count * 2
        guard best.hint == .plainWords, !best.cells.isNumeric, areInStep || !havePaceInCommon else { return nil }
        let names = best.cells.values.prefix(2).map { $0.withUnsafeBytes { quoted($0) } }.joined(separator: " and ")
        return "words such as \(names) were read as nodes: if they are kinds of message, select one kind with --pattern"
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

    private static let languages = WordList("c cc cpp h hpp go py java js ts rs rb cs kt scala swift php")

    var hasThreads: Bool {
        let share = share { cell in
            let name = String(decoding: cell, as: UTF8.self).lowercased()
            return ["thread", "pool", "exec"].contains { name.contains($0) }
        }
        return share > 0.5
    }
}
