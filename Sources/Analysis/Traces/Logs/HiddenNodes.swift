import PhiBasics

/// Checks a log that was read as one node for values that take turns at one place of its message, each at a steady pace.
///
/// A counter does not come back, and a latency or a state comes back at no steady pace. But a value that goes round within one
/// node looks just like several nodes, so only the user can decide.
struct HiddenNodes {
    /// A word of the message, or a part of it between signs, such as the `a1` of `node:a1,seq:7`.
    private struct Place {
        let word: TableSample.Column
        let part: TableSample.Column

        /// Empty unless it is the same in all lines.
        var fixedText: String { part.values.count == 1 ? String(decoding: part.values[0], as: UTF8.self) : "" }
    }

    private let rows: [TimedRow]
    private let together: Cadence
    private let places: [Place]

    private static let maxParts = 16
    /// More numbers that take even turns are a counter that wraps.
    private static let maxEvenNumbers = 8

    /// - Parameter times: Of the first rows of the sample, in nanoseconds.
    init(_ sample: TableSample, times: some Collection<Int64?>, apartFrom taken: Set<Int>) {
        rows = TimedRow.sorted(times)
        together = Cadence(rows)
        places = sample.guessable.filter { !taken.contains($0.index) }.flatMap(sample.words(in:))
            .filter { !$0.hasThreads && !$0.hasPlacesInCode }.flatMap(Self.places(in:))
    }

    var warning: String? {
        guard let place = places.indices.first(where: mayNameNodes).map({ places[$0] }) else { return nil }
        func shown(_ text: [UInt8]) -> String { text.withUnsafeBytes { quoted($0) } }
        let names = place.part.values.prefix(2).map(shown).joined(separator: " and ")
        let finding = "all rows were read as one node, but values such as \(names) take turns"
        if place.part.values == place.word.values {
            return "\(finding): if they name the nodes, use --node-column \(quoted(place.word.title))"
        }
        return "\(finding) in words like \(shown(place.word.values[0])): "
            + "if they name the nodes, enclose the name with a group in --pattern"
    }

    private func mayNameNodes(at index: Int) -> Bool {
        let cells = places[index].part
        // Names come back, three times each on average, and nine lines in ten have one.
        guard cells.values.count > 1, cells.values.count * 3 <= cells.filled, cells.filled * 10 >= rows.count * 9,
            !cells.hasFractions, !cells.hasOnlyLevels, !describesOneNode(at: index)
        else { return false }
        // If the values are nodes, the lines of each value keep a pace, and about as steadily as all lines together.
        let cadence = Cadence(rows) { cells.codes[$0] }
        guard cadence.hasConcurrentNodes, cadence.steadiness >= max(0.7, together.steadiness - 0.1) else {
            return false
        }
        // Many numbers may be a counter that wraps. They count only if the lines are clearly steadier when they are told apart.
        return !cells.isNumeric || cells.values.count <= Self.maxEvenNumbers
            || cadence.steadiness >= together.steadiness + 0.2
    }

    /// Whether the values, their key, or their unit show that they are states or amounts.
    private func describesOneNode(at index: Int) -> Bool {
        let cells = places[index].part
        let before = index > 0 ? places[index - 1].fixedText : ""
        let key = cells.name.isAnonymous ? ColumnName(Wording.meansHeartbeat(before) ? "" : before) : cells.name
        if key.node == .plain { return false }
        if key.isStatus || cells.share(where: { Wording.describesEvent(String(decoding: $0, as: UTF8.self)) }) >= 0.75 {
            return true
        }
        guard cells.share(where: { $0[0].isDecimalDigit && !TableSample.Column.isAddress($0) }) == 1 else {
            return false
        }
        let after = index + 1 < places.count ? places[index + 1].fixedText : ""
        if ColumnName(after).isUnit { return true }
        guard key.node != .weak else { return false }
        return !cells.isNumeric || key.sequence > .none || key.node == .against && !key.isDestination
    }

    private static func places(in word: TableSample.Column) -> [Place] {
        let parts = word.values.map(parts(of:))
        return (0..<min(maxParts, parts.map(\.count).max() ?? 0)).map { position in
            var part = TableSample.Column(
                part: word.part, name: position == 0 ? word.name : ColumnName(""), title: word.title)
            var known: [ArraySlice<UInt8>: Int] = [:]
            let codes = parts.map { parts -> Int? in
                guard position < parts.count else { return nil }
                if let code = known[parts[position]] { return code }
                known[parts[position]] = part.values.count
                part.values.append(Array(parts[position]))
                return part.values.count - 1
            }
            part.codes = word.codes.map { $0.flatMap { codes[$0] } }
            part.filled = part.codes.count { $0 != nil }
            return Place(word: word, part: part)
        }
    }

    /// A clock stays whole, because its seconds go round. A percentage keeps its sign.
    private static func parts(of word: [UInt8]) -> [ArraySlice<UInt8>] {
        var parts: [ArraySlice<UInt8>] = []
        var start = 0
        for (index, byte) in word.enumerated() where !byte.isPartOfName && byte < 0x80 && !byte.isOne(of: "%") {
            let isInClock =
                byte.isOne(of: ":") && word[start].isDecimalDigit
                && word[index...].dropFirst().first?.isDecimalDigit == true
            guard !isInClock else { continue }
            parts.append(word[start..<index])
            start = index + 1
        }
        return (parts + [word[start...]]).filter { !$0.isEmpty }
    }
}
