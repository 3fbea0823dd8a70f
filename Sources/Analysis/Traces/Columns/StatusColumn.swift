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

    let column: Int
    private let numbers: Numbers
    private let trueFails: Bool
    /// Words are judged once.
    private var known = NodeNames()
    private var failing: [Bool] = []

    private static let maxKnown = 4096
    private static let failures: Set<Substring> = Set(
        ("down fail failed failing failure error err timeout timedout timed unreachable unavailable offline lost loss dead "
            + "refused unhealthy nok ko notready disconnected inactive").split(separator: " "))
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
        let columns = sample.guessable.filter { !taken.contains($0.index) }
        let named = columns.filter { $0.name.isStatus || hasOnlyOutcomes($0) }
        let roundTrips = columns.filter { $0.name.isRoundTrip && $0.share(where: NumberStyle.isNumber) >= 0.5 }
        let all = named + (named.contains(where: hasOnlyOutcomes) ? [] : roundTrips)
        for cells in all {
            var status = StatusColumn(cells, isStated: false)
            let failed = cells.codes.indices.count { row in cells.text(row).withUnsafeBytes { status.isFailure($0) } }
            // A round trip that most rows lack is just not always measured.
            guard failed > 0, status.numbers != .roundTrips || failed * 2 <= sample.count else { continue }
            if status.numbers == .roundTrips {
                warnings.append(
                    "rows without a time in the column \(quoted(cells.title)) were dropped as failed checks: "
                        + "--status-column none keeps them")
            }
            return status
        }
        let binaries = named.filter { $0.isBinary && $0.name.words.last != "state" } + columns.filter(isMostlyTrue)
        if let binary = binaries.first(where: { $0.values.count > 1 }) {
            warnings.append(
                "all rows were read as heartbeats: if the rarer value in the column \(quoted(binary.title)) marks failed "
                    + "checks, say so with --status-column")
            return nil
        }
        // Failures may be so rare that the sample has none.
        return named.first { !$0.isNumeric || StatusColumn($0, isStated: false).numbers != .nothing }
            .map { StatusColumn($0, isStated: false) }
    }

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
            numbers = !isStated ? .nothing : wholes.count { $0 == 0 } * 2 > wholes.count ? .othersFail : .zeroFails
        }
    }

    private static func isMostlyTrue(_ cells: TableSample.Column) -> Bool {
        guard cells.values.count == 2 else { return false }
        let words = cells.map { String(decoding: $0, as: UTF8.self).lowercased() }
        return words.contains("false") && words.count { $0 == "true" } * 2 > cells.filled
    }

    /// Whether it has nothing but words such as `UP` and `DOWN`.
    private static func hasOnlyOutcomes(_ cells: TableSample.Column) -> Bool {
        guard cells.values.count <= 8 else { return false }
        let words = cells.values.map { String(decoding: $0, as: UTF8.self).lowercased()[...] }
        return words.contains(where: successes.contains)
            && words.allSatisfy { successes.contains($0) || failures.contains($0) }
    }

    mutating func isFailure(_ cell: UnsafeRawBufferPointer) -> Bool {
        guard !cell.isMissingValue else { return numbers == .roundTrips }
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
        let words = String(decoding: cell.prefix(256), as: UTF8.self).lowercased().split { !$0.isLetter }
        guard let first = words.first else { return false }
        if words.count == 1, ["true", "yes", "t", "y", "wahr", "vrai"].contains(first) { return trueFails }
        if words.count == 1, ["false", "no", "f", "n", "falsch", "faux"].contains(first) { return !trueFails }
        let namesFailure = words.contains(where: Self.failures.contains)
        // “No error” is a success, and “no reply” or “not ok” is none.
        if first == "no" || first == "not" { return !namesFailure }
        // A column of errors has a text only for a failure.
        return (namesFailure || trueFails) && !Self.successes.contains(first)
    }
}
