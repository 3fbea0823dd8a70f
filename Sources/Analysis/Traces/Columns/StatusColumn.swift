/// A column that says whether a check succeeded. A failed check is no heartbeat.
struct StatusColumn {
    /// What a number in the column means.
    private enum Numbers {
        case nothing
        case zeroFails
        case othersFail
        case httpCodes
        case percentLost
        /// The time of a round trip, which a failed check lacks.
        case roundTrips
    }

    private(set) var column = 0
    private var numbers = Numbers.nothing
    private var trueFails = false
    private var missingFails = false
    /// Whether every word but one of success is a failure.
    private var unknownFails = false
    /// Words are judged once.
    private var known = NodeNames()
    private var failing: [Bool] = []

    private static let maxKnown = 4096
    private static let failures: Set<Substring> = Set(
        ("down fail failed failing failure error err timeout timedout timed unreachable unavailable offline lost loss dead "
            + "refused unhealthy nok ko notready disconnected inactive fatal unknown fehler fehlgeschlagen échec erreur "
            + "errore erro fallo fout").split(separator: " "))
    private static let successes: Set<Substring> = Set(
        "up ok success successful succeeded pass passed alive online reachable available healthy ready connected active"
            .split(separator: " "))

    /// - Returns: Nil if the table has no such column.
    static func chosen(
        _ sample: TableSample, apartFrom taken: Set<Int>, options: TraceOptions, warnings: inout [String]
    ) throws(MalformedLine) -> StatusColumn? {
        if let text = options.statusColumn {
            return try sample.columns(text, of: "--status-column").first.map { StatusColumn($0, isStated: true) }
        }
        if let index = sample.fields.roles[.status] { return StatusColumn(sample.column(index), isStated: false) }
        let columns = sample.guessable.filter { !taken.contains($0.index) && !isSetting($0) }
        let named = columns.filter { $0.name.isStatus || hasOnlyOutcomes($0) } + columns.filter(hasOnlyLevels)
        let roundTrips = columns.filter { $0.name.isRoundTrip && $0.share(where: NumberStyle.isNumber) >= 0.5 }
        let all = named + (named.contains(where: hasOnlyOutcomes) ? [] : roundTrips)
        for cells in all {
            var status = StatusColumn(cells, isStated: false)
            let failed = status.failures(in: cells)
            // A round trip that most rows lack is just not always measured.
            guard failed > 0, status.numbers != .roundTrips || failed * 2 <= sample.count else { continue }
            if status.numbers == .roundTrips {
                warnings.append(
                    "rows without a time in the column \(quoted(cells.title)) were dropped as failed checks: "
                        + "--status-column none keeps them")
            }
            return status
        }
        if let doubtful = columns.first(where: mayMarkFailures) {
            warnings.append(
                "all rows were read as heartbeats: if the rarer values in the column \(quoted(doubtful.title)) mark failed "
                    + "checks, say so with --status-column")
        } else if columns.count == 1, columns[0].isNumeric, lacksValues(columns[0], sample, apartFrom: taken) {
            warnings.append(
                "all rows were read as heartbeats: if those without a value in the column \(quoted(columns[0].title)) are "
                    + "none, say so with --status-column")
        }
        // Failures may be so rare that the sample has none.
        return named.first { !$0.isNumeric || StatusColumn($0, isStated: false).numbers != .nothing }
            .map { StatusColumn($0, isStated: false) }
    }

    /// One that knows only words.
    init() {}

    private init(_ cells: TableSample.Column, isStated: Bool) {
        (column, trueFails) = (cells.index, cells.name.isFailure)
        let wholes = cells.map(NumberStyle.wholeNumber).compactMap(\.self)
        if cells.name.isLoss {
            numbers = .percentLost
        } else if wholes.contains(where: { (200..<400).contains($0) }),
            wholes.allSatisfy({ $0 <= 0 || (100..<600).contains($0) }),
            !cells.name.isRoundTrip, !cells.name.isFailure
        {
            numbers = .httpCodes
        } else if cells.name.isRoundTrip {
            numbers = .roundTrips
        } else if !cells.isBinary, !isStated {
            numbers = .nothing
        } else if cells.name.isSuccess || cells.name.isFailure {
            numbers = trueFails ? .othersFail : .zeroFails
        } else {
            let isMeasured = !cells.isBinary && (cells.filled < cells.codes.count || Self.hasFailedReadings(cells))
            numbers =
                !isStated || isMeasured
                ? .nothing : wholes.count { $0 == 0 } * 2 > wholes.count ? .othersFail : .zeroFails
        }
        missingFails = numbers == .roundTrips || (isStated && cells.isNumeric && !trueFails && numbers != .othersFail)
        guard isStated, Self.isMostlySuccess(cells) else { return }
        var known = self
        unknownFails = known.failures(in: cells) == 0
    }

    private mutating func failures(in cells: TableSample.Column) -> Int {
        cells.codes.indices.count { row in cells.text(row).withUnsafeBytes { isFailure($0) } }
    }

    /// Whether it has a usual value that programs write for a success, and rarer ones whose meaning is not known.
    private static func mayMarkFailures(_ cells: TableSample.Column) -> Bool {
        guard !hasFailedReadings(cells) else { return true }
        guard (2...8).contains(cells.values.count) else { return false }
        let (name, wholes) = (cells.name, cells.map(NumberStyle.wholeNumber))
        func isMostly(_ number: Int64) -> Bool { wholes.count { $0 == number } * 2 > cells.filled }
        let isCoded = wholes.count { $0 != nil } == cells.filled
        if name.isStatus, name.words.last != "state", isCoded || isMostly(0) { return true }
        if name.isAnonymous, isCoded, isMostly(0) { return true }
        if name.isValue, (cells.isBinary && isMostly(1)) || isMostly(200) {
            return wholes.contains { $0.map { $0 == 0 || (400..<600).contains($0) } ?? false }
        }
        return isMostlyTrue(cells) || (isMostlySuccess(cells) && !hasOnlyOutcomes(cells))
    }

    /// Whether it has measurements, and a word such as `unavailable` in place of some.
    private static func hasFailedReadings(_ cells: TableSample.Column) -> Bool {
        guard cells.map(NumberStyle.isNumber).count(where: { $0 == true }) * 2 > cells.filled else { return false }
        let words = StatusColumn()
        return cells.values.contains { $0.withUnsafeBytes { !$0[0].isDecimalDigit && words.judge($0) } }
    }

    /// Whether rows that are otherwise complete have no value in it.
    private static func lacksValues(_ cells: TableSample.Column, _ sample: TableSample, apartFrom taken: Set<Int>)
        -> Bool
    {
        let others = taken.map(sample.column)
        return cells.codes.indices.count { row in cells.codes[row] == nil && others.allSatisfy { $0.codes[row] != nil }
        } > 1
    }

    private static func isMostlySuccess(_ cells: TableSample.Column) -> Bool {
        cells.map { successes.contains(String(decoding: $0, as: UTF8.self).lowercased()[...]) }.count { $0 == true } * 2
            > cells.filled
    }

    /// Whether it is like a `timeout` of `30s` in each row, or a status that is usually `unknown`, since nothing checks it.
    private static func isSetting(_ cells: TableSample.Column) -> Bool {
        let unknown = cells.map { $0.elementsEqual("unknown".utf8) { $0.lowercasedASCII == $1 } }
        if unknown.count(where: { $0 == true }) * 2 > cells.filled { return true }
        return cells.name.isFailure && cells.filled == cells.codes.count
            && cells.share { $0[0].isDecimalDigit && NumberStyle.wholeNumber($0) != 0 } == 1
    }

    /// Whether it has the levels of a log.
    private static func hasOnlyLevels(_ cells: TableSample.Column) -> Bool {
        cells.values.count > 1 && cells.share { LogLevel($0, ignoringCase: true) != nil } == 1
    }

    private static func isMostlyTrue(_ cells: TableSample.Column) -> Bool {
        guard cells.values.count == 2 else { return false }
        let words = cells.map { String(decoding: $0, as: UTF8.self).lowercased() }
        return words.contains("false") && words.count { $0 == "true" } * 2 > cells.filled
    }

    /// Whether it has nothing but words such as `UP` and `DOWN`.
    static func hasOnlyOutcomes(_ cells: TableSample.Column) -> Bool {
        guard cells.values.count <= 8 else { return false }
        let words = cells.values.map { String(decoding: $0, as: UTF8.self).lowercased()[...] }
        return words.contains(where: successes.contains)
            && words.allSatisfy { successes.contains($0) || failures.contains($0) }
    }

    mutating func isFailure(_ cell: UnsafeRawBufferPointer) -> Bool {
        guard !cell.isMissingValue else { return missingFails }
        if numbers == .roundTrips, cell[0].isDecimalDigit { return false }
        if let index = known.index(ofKnown: cell) { return failing[index] }
        let fails = judge(cell)
        if failing.count < Self.maxKnown, known.index(of: cell) != nil { failing.append(fails) }
        return fails
    }

    private func judge(_ cell: UnsafeRawBufferPointer) -> Bool {
        let code = UnsafeRawBufferPointer(rebasing: cell.prefix { !$0.isPadding && $0 != UInt8(ascii: "%") })
        if let number = NumberStyle.wholeNumber(code) {
            switch numbers {
            case .nothing: return false
            case .zeroFails: return number == 0
            case .othersFail: return number != 0
            case .httpCodes: return !(100..<400).contains(number)
            case .percentLost: return number == 100
            case .roundTrips: return number < 0
            }
        }
        let text = String(decoding: cell.prefix(256), as: UTF8.self)
        // Both `TimeOut` and `HostUnreachable` name a failure.
        let words = text.lowercased().split { !$0.isLetter }
        let parts = ColumnName(text).words.map { $0[...] }
        guard let first = words.first else { return false }
        if words.count == 1, ["true", "yes", "t", "y", "wahr", "vrai"].contains(first) { return trueFails }
        if words.count == 1, ["false", "no", "f", "n", "falsch", "faux"].contains(first) { return !trueFails }
        let namesFailure = (words + parts).contains(where: Self.failures.contains)
        // “No error” is a success, and “no reply” or “not ok” is none.
        if parts.first == "no" || parts.first == "not" { return !namesFailure }
        // A column of errors has a text only for a failure.
        return (namesFailure || trueFails || unknownFails) && !Self.successes.contains(first)
    }
}
