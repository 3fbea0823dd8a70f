import PhiArrivals
import PhiBasics

/// Finds the column of a table, or the word of a message, that names the nodes.
///
/// Names mislead: a `cell_id` may say where one phone is, and a bare number which sensor was polled. So each column divides the
/// rows into series, and competes with the other columns and with the undivided rows. Nodes send side by side, and each is
/// steadier than their mixture. Places and states follow each other, and a measurement breaks the pace. The name of a column and
/// the look of its values only decide between readings that fit alike.
struct NodeSearch {
    /// What speaks for a column apart from its times, from the least to the most.
    enum Hint: Comparable {
        /// Sequence numbers, threads, or amounts with a unit. They often take turns within one node.
        case unlikely
        /// Its header says something else, as `metric` does. The keys of a log are too free for that.
        case otherName
        case numbers, words
        /// Its values look like `web-1`, or like `2.1` under a name such as `device`.
        case names
        /// It has addresses, or a name such as `meter_id`.
        case label
        /// It has a name such as `device`.
        case sender
        /// It is called `node` or `host`, or follows `from`.
        case stated
    }
    /// How the series of a column compare with the undivided rows.
    private enum Fit {
        case better, alike
        /// The series overlap, but show no pace.
        case open
    }
    private struct Candidate {
        let cells: TableSample.Column
        let hint: Hint
        let cadence: Cadence
        /// Nil if the undivided rows fit better.
        let fit: Fit?

        /// The less the times speak for a column, the more its hint must.
        var isAble: Bool { fit == .better || (fit == .alike && hint >= .words) || (fit == .open && hint >= .label) }
    }

    private let rows: [TimedRow]
    private let together: Cadence
    private var candidates: [Candidate] = []
    private var best: Candidate?

    /// Nil if all rows belong to one node.
    var cells: TableSample.Column? { best?.cells }
    /// Whether the undivided rows fit as well, and only the look of the values speaks for these nodes.
    var restsOnLooks: Bool { best.map { $0.fit == .alike && $0.hint < .label } ?? false }
    /// That of the nodes, or of all rows together.
    var cadence: Cadence { best?.cadence ?? together }

    /// - Parameters:
    ///   - columns: Neighbours in a message are neighbours here.
    ///   - rows: In order of time.
    init(
        among columns: [TableSample.Column], _ rows: [TimedRow], isLog: Bool,
        where isEligible: (TableSample.Column) -> Bool
    ) {
        let places = columns.filter { $0.values.count > 1 && $0.hasPlacesInCode }
        let hinted = columns.indices.compactMap { index -> (TableSample.Column, Hint)? in
            let cells = columns[index]
            guard cells.values.count > 1, isEligible(cells), columns[(index + 1)...].first?.values != [Array("=".utf8)],
                let hint = Self.hint(of: cells, after: columns[..<index].last, isLog: isLog),
                // A word that changes with the place in the code belongs to the message.
                hint >= .sender || !places.contains(where: cells.divides)
            else { return nil }
            return (cells, hint)
        }
        self.init(hinted, rows, mergesCopies: false)
        // Rows that come together may be of several nodes. So they count as copies only if no column gives them a pace.
        guard cadence.interval <= Cadence.spanOfCopies / 2 else { return }
        let merged = NodeSearch(hinted, rows, mergesCopies: true)
        if merged.cadence.isRegular, merged.cadence.interval > Cadence.spanOfCopies { self = merged }
    }

    private init(_ columns: [(TableSample.Column, Hint)], _ rows: [TimedRow], mergesCopies: Bool) {
        self.rows = rows
        together = Cadence(rows, mergesCopies: mergesCopies)
        candidates = columns.compactMap { cells, hint -> Candidate? in
            // Most columns are measurements. A few rows show that they have no pace, which only a name can make up for.
            let first = Array(rows.prefix(hint < .label ? max(500, 10 * cells.values.count) : 0))
            if first.count < rows.count / 2 {
                let glance = Cadence(first, mergesCopies: mergesCopies) { cells.codes[$0] }
                guard glance.trials < 200 || glance.steadiness > 0.45 else { return nil }
            }
            let cadence = Cadence(rows, mergesCopies: mergesCopies) { cells.codes[$0] }
            return Candidate(cells: cells, hint: hint, cadence: cadence, fit: fit(of: cadence, cells, hint))
        }
        let able = candidates.filter(\.isAble)
        let unbeaten = able.filter { candidate in
            !able.contains { $0.cadence.outdoes(candidate.cadence, mayJoinSeries: candidate.hint < .stated) }
        }
        best = (unbeaten.isEmpty ? able : unbeaten).max {
            ($0.hint, $0.cells.values.count) < ($1.hint, $1.cells.values.count)
        }
    }

    private func fit(of cadence: Cadence, _ cells: TableSample.Column, _ hint: Hint) -> Fit? {
        // Series that mostly follow each other get no benefit of the doubt.
        let isWorse = cadence.takesTurns ? together.isSteadier(than: cadence) : together.steadiness > cadence.steadiness
        if together.isRegular, isWorse, cadence.trials > 0 {
            return hint == .stated && cadence.steadiness >= together.steadiness - 0.1 ? .open : nil
        }
        // The other nodes may begin only after these rows, and a few rows cannot contradict a name.
        let overlaps = cadence.nodes.count > 1 ? cadence.overlaps : hint == .sender
        guard overlaps || hint == .stated || rows.count < NodePace.minHeartbeats else { return nil }
        guard cadence.hasRegularOthers else { return .open }
        guard cadence.isSteadier(than: together), !cells.mayCountOneNode(in: rows, round: cadence.interval) else {
            return hint > .unlikely && cadence.takesTurns ? .alike : .open
        }
        guard hint == .otherName else { return cells.name.sequence == .plain ? .alike : .better }
        // One node may write a row for each of its measurements at once. Then none of them is missing by itself.
        let merged = Cadence(rows, mergesCopies: true)
        return cadence.isSteadier(than: merged) || merged.isSteadier(than: cadence) ? .better : .alike
    }

    /// The value of `--node-column` for another reading that fits as well; nil if the choice is clear.
    var rival: String? {
        let ranked = candidates.sorted { $0.cadence.steadyGaps > $1.cadence.steadyGaps }
        let other = ranked.first { other in
            guard other.isAble || other.fit == .alike else { return false }
            guard let best else { return true }
            // A reading gains steadiness if it merges the rows of several nodes as copies, but it loses steady gaps.
            let isBeaten = best.cadence.outdoes(other.cadence) && best.cadence.steadyGaps >= other.cadence.steadyGaps
            return !isBeaten && !best.cells.divides(like: other.cells)
        }
        guard let best else { return (other ?? candidates.first { $0.hint >= .label || hasBursts($0) })?.cells.title }
        guard best.hint < .stated, together.trials >= NodePace.minHeartbeats else { return nil }
        let isClear = best.fit != .alike && best.cadence.isSteadier(than: together)
        return other?.cells.title ?? (isClear ? nil : "none")
    }

    /// Whether its values come back, and the undivided rows pause where the value changes. Nodes that send bursts in turn are
    /// less steady than their mixture, and show only in this way.
    private func hasBursts(_ candidate: Candidate) -> Bool {
        guard candidate.cadence.overlaps, candidate.cadence.isRegular else { return false }
        var burst = 0
        var last: Int?
        let bursts = Cadence(rows) { row in
            if candidate.cells.codes[row] != last { burst += 1 }
            last = candidate.cells.codes[row]
            return burst
        }
        return bursts.isSteadier(than: together)
    }

    /// - Returns: Nil if the column cannot name nodes.
    private static func hint(of cells: TableSample.Column, after before: TableSample.Column?, isLog: Bool) -> Hint? {
        if cells.name.isPlainlyNodes { return .stated }
        if before?.share(where: { $0.isIgnoringCase("FROM") }) == 1, !cells.isNumeric { return .stated }
        guard !cells.hasOnlyLevels else { return nil }
        if cells.hasFractions {
            // The column `sensor2` has the readings of one node. So may the column `sensor`, unless its values show a pace.
            return cells.name.node > .none && !cells.title.contains(where: \.isNumber) ? .names : nil
        }
        if cells.name.node == .plain { return .sender }
        let events = cells.share { Wording.describesEvent(String(decoding: $0, as: UTF8.self)) }
        // One name may look like a participle, as `billing` does.
        let heartbeats = cells.share {
            $0.allSatisfy { $0.isLetter || $0.isOne(of: "/") }
                && Wording.meansHeartbeat(String(decoding: $0, as: UTF8.self))
        }
        guard events < 0.75, heartbeats < 0.3 else { return nil }
        if cells.name.sequence == .plain || cells.hasThreads { return .unlikely }
        if !isLog, cells.name.node == .against, !cells.name.isDestination { return .otherName }
        if cells.name.node == .weak || cells.share(where: \.isAddress) > 0.4 { return .label }
        if cells.isNumeric { return .numbers }
        // An amount such as `12ms` is short, and a hexadecimal identifier is long.
        if cells.share(where: { $0[0].isDecimalDigit }) == 1 { return cells.values[0].count < 8 ? .unlikely : .numbers }
        return cells.share { $0.dropFirst().allSatisfy(\.isLetter) } > 0.5 ? .words : .names
    }
}

extension TableSample.Column {
    /// Whether it may be the counter of one node. A counter that turns over divides any rows into steady series, as the numbers
    /// of sensors do that are polled in turn. But only the number of a sensor foretells the gap after its row.
    ///
    /// - Parameter round: The seconds until a number comes again. No gap weighs more, so that an outage cannot decide.
    fileprivate func mayCountOneNode(in rows: [TimedRow], round: Double) -> Bool {
        guard isNumeric else { return false }
        let numbers = map(NumberStyle.wholeNumber)
        let steps = zip(rows.prefix(2000), rows.dropFirst()).compactMap { row, next in
            numbers[row.index].flatMap { number in numbers[next.index].map { $0 &- number } }
        }
        guard let usual = steps.median, steps.count(where: { $0 == usual }) * 5 >= steps.count * 2 else { return false }
        var gapsAfter = [Double?](repeating: nil, count: values.count)
        var lastGap = 0.0
        var errorByNumber = 0.0
        var errorByOrder = 0.0
        for (row, next) in zip(rows, rows.dropFirst()) {
            guard let code = codes[row.index] else { continue }
            let gap = min(round, next.time.seconds - row.time.seconds)
            errorByNumber += abs(gap - (gapsAfter[code] ?? lastGap))
            errorByOrder += abs(gap - lastGap)
            gapsAfter[code] = gap
            lastGap = gap
        }
        return 3 * errorByNumber >= 2 * errorByOrder
    }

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
    fileprivate func divides(like other: Self) -> Bool { zip(codes, other.codes).allSatisfy(==) }

    private static let languages = WordList("c cc cpp h hpp go py java js ts rs rb cs kt scala swift php")

    var hasThreads: Bool {
        let share = share { cell in
            let name = String(decoding: cell, as: UTF8.self).lowercased()
            return ["thread", "pool", "exec"].contains { name.contains($0) }
        }
        return share > 0.5
    }
}
