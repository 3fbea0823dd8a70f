import PhiArrivals
import PhiBasics

/// A column that says whether a check succeeded. A failed check is no heartbeat.
struct StatusColumn {
    /// What a number in the column means.
    enum Numbers {
        case nothing
        case zeroFails
        case othersFail
        case httpCodes
        case percentLost
        /// The time of a round trip, which a failed check lacks.
        case roundTrips
    }

    private var part = CellPart(column: 0)
    var column: Int { part.column }
    private(set) var numbers = Numbers.nothing
    /// If the user named the statuses that mean success, no other rule applies.
    private let successValues: SuccessValues?
    private var trueFails = false
    /// What an empty cell means; nil if that is not known.
    private var missing: Outcome? = .success
    /// Whether every word but one of success is a failure.
    private var unknownFails = false
    /// Words are judged once.
    private var known = NodeNames()
    private var outcomes: [Outcome?] = []

    private var tally = StatusTally()
    /// Empty if each column is a node.
    private var title = ""
    private var isState = false
    /// Whether the table has the round trips of pings. A timeout is then only a loss.
    var isOfPings = false
    /// The columns of the nodes in which a negative number marks a missing answer.
    private var markedTargets: Set<Int> = []

    private static let maxKnown = 4096
    private static let infinities = WordList("inf infinity infinite ∞")
    private static let losses = WordList("timeout timedout requesttimedout lost loss noanswer noreply noresponse")

    /// For a table in which each column is a node. Without such columns, it knows only words.
    init(targets: [TableSample.Column] = [], successValues: SuccessValues? = nil) {
        self.successValues = successValues
        if !targets.isEmpty, targets.allSatisfy({ $0.filled == 0 || $0.isBinary }) { numbers = .zeroFails }
        // A node that never answers has nothing but the mark of the others.
        let marks = targets.filter { $0.hasLoneNegative && !$0.approachesNegative }.map(\.negatives)
        markedTargets = Set(targets.filter { $0.name.isRoundTrip || marks.contains($0.negatives) }.map(\.index))
    }

    /// - Parameter isStated: Whether the user named the column.
    init(_ cells: TableSample.Column, isStated: Bool, successValues: SuccessValues? = nil) {
        self.successValues = successValues
        part = cells.part
        title = cells.title
        isState = cells.name.isState
        trueFails = cells.name.isFailure
        numbers = Self.numbers(in: cells, isStated: isStated)
        let isEmptyOnSuccess = trueFails || numbers == .othersFail
        if successValues != nil || numbers == .roundTrips || (isStated && cells.isNumeric && !isEmptyOnSuccess) {
            missing = .failure
        } else if !isEmptyOnSuccess, cells.filled * 2 > cells.codes.count {
            missing = nil
        }
        unknownFails = isStated && cells.isMostlySuccess && !failures(in: cells).contains(true)
    }

    private static func numbers(in cells: TableSample.Column, isStated: Bool) -> Numbers {
        let name = cells.name
        let wholes = cells.map(NumberStyle.wholeNumber).compactMap(\.self)
        if name.isLoss { return .percentLost }
        if cells.hasRoundTrips { return .roundTrips }
        let mayBeCodes = wholes.allSatisfy { $0 <= 0 || (100..<600).contains($0) }
        if mayBeCodes, wholes.contains(where: { (200..<400).contains($0) }), !name.isFailure { return .httpCodes }
        guard cells.isBinary || isStated else { return .nothing }
        if name.isFailure { return .othersFail }
        if name.isSuccess { return .zeroFails }
        let isMeasured = !cells.isBinary && (cells.filled < cells.codes.count || cells.hasFailedReadings)
        guard isStated, !isMeasured else { return .nothing }
        return wholes.count { $0 == 0 } * 2 > wholes.count ? .othersFail : .zeroFails
    }

    /// For each row of the sample, whether it is a failed check.
    func failures(in cells: TableSample.Column) -> [Bool] {
        cells.map { judge($0) == .failure }.map { $0 ?? (missing == .failure) }
    }

    /// Judges the next row.
    mutating func failure(in fields: RecordFields) -> CheckFailure? {
        guard isFailure(part.of(fields[column])) else { return nil }
        let isUnanswered = isOfPings && StatusWords.wording(of: fields[column]).withUnsafeBytes(Self.losses.contains)
        return isUnanswered || numbers == .roundTrips || numbers == .percentLost ? .lostPing : .down
    }

    /// Judges the cell of a node that has a column of its own.
    mutating func failure(ofTarget column: Int, in fields: RecordFields) -> CheckFailure? {
        let cell = fields[column]
        guard cell[0] < UInt8(ascii: "A"), successValues == nil else { return isFailure(cell) ? .down : nil }
        if cell.isNegative, markedTargets.contains(column) { return .lostPing }
        return numbers == .zeroFails && NumberStyle.wholeNumber(cell) == 0 ? .down : nil
    }

    private mutating func isFailure(_ cell: UnsafeRawBufferPointer) -> Bool {
        let outcome = outcome(of: cell)
        tally.count(outcome, of: cell)
        return outcome == .failure
    }

    var hasFailures: Bool { tally.failures > 0 }
    var knowsValues: Bool { tally.failures + tally.successes > 0 }

    /// The statuses that may have been misjudged. Ask for them after the last row.
    var unknown: TraceSummary.UnusedColumn? { tally.unknownValues(in: title, mayBeConstant: isState) }

    private mutating func outcome(of cell: UnsafeRawBufferPointer) -> Outcome? {
        // The user may name a mark such as `none` or `-` as a success.
        if successValues == nil, cell.isMissingValue { return missing }
        if successValues == nil, numbers == .roundTrips, cell[0].isDecimalDigit { return .success }
        if successValues == nil, numbers == .roundTrips, cell.isNegative { return .failure }
        if let index = known.index(ofKnown: cell) { return outcomes[index] }
        let outcome = judge(cell)
        if outcomes.count < Self.maxKnown, known.index(of: cell) != nil { outcomes.append(outcome) }
        return outcome
    }

    /// - Returns: Nil if the cell is not understood.
    func judge(_ cell: UnsafeRawBufferPointer) -> Outcome? {
        if let successValues { return successValues.contains(cell) ? .success : .failure }
        let code = UnsafeRawBufferPointer(rebasing: cell.prefix { !$0.isPadding && $0 != UInt8(ascii: "%") })
        if let number = NumberStyle.wholeNumber(code) { return isFailure(number: number) ? .failure : .success }
        if Self.infinities.contains(code.stripped(of: "+-")) { return .failure }
        if numbers == .roundTrips, !cell.contains(where: \.isDecimalDigit) { return judgeWords(cell) ?? .failure }
        if StatusWords.wording(of: cell).isEmpty { return .success }
        let isMeasurement = NumberStyle.isNumber(code)
        return judgeWords(cell) ?? (isMeasurement ? .success : nil)
    }

    private func isFailure(number: Int64) -> Bool {
        switch numbers {
        case .nothing: false
        case .zeroFails: number <= 0
        case .othersFail: number != 0
        case .httpCodes: !(100..<400).contains(number)
        case .percentLost: number == 100
        case .roundTrips: number < 0
        }
    }

    private func judgeWords(_ cell: UnsafeRawBufferPointer) -> Outcome? {
        let text = String(decoding: cell.prefix(256), as: UTF8.self)
        // Both `TimeOut` and `HostUnreachable` name a failure.
        let words = text.lowercased().split { !$0.isLetter }
        let parts = ColumnName(text).words.map { $0[...] }
        let first = words.first ?? ""
        let isTrue = Array(first.utf8).withUnsafeBytes(StatusWords.yes.contains)
        if words.count == 1, isTrue || Array(first.utf8).withUnsafeBytes(StatusWords.no.contains) {
            return isTrue == trueFails ? .failure : .success
        }
        let namesFailure = (words + parts).contains { Array($0.utf8).withUnsafeBytes(StatusWords.isFailure) }
        // “No error” is a success, and “no reply” or “not ok” is none.
        if parts.first == "no" || parts.first == "not" { return namesFailure ? .success : .failure }
        if Array(first.utf8).withUnsafeBytes(StatusWords.successes.contains) { return .success }
        // A column of errors has a text only for a failure.
        if trueFails { return .failure }
        if let outcome = StatusWords.outcome(ofSentence: cell) { return outcome }
        if namesFailure || unknownFails { return .failure }
        return LogLevel(cell, ignoringCase: true) == .ordinary ? .success : nil
    }
}
