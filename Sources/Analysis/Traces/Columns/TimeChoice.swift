import PhiArrivals
import PhiCivilTime

/// Chooses the column of arrival times, and that of sending times: a time is what parses as one and advances.
struct TimeChoice {
    let arrival: TimeColumn
    private(set) var sent: TimeColumn?
    /// The arrival of each row of the sample, in nanoseconds.
    let times: [Int64?]
    /// The first rows of the sample, in order of time.
    let rows: [TimedRow]
    /// The columns that have instants, and so are neither nodes nor sequence numbers.
    private(set) var taken: Set<Int> = []
    private(set) var warnings: [String] = []

    private struct Candidate {
        var column: TimeColumn
        var name: ColumnName
        var title: String
        var rows: [Int64?]
        var times: [Int64]
        var isAbsolute: Bool
        var distinct: Int
        var span: Double

        init(_ column: TimeColumn, in sample: TableSample) {
            let cells = sample.column(column.column)
            (self.column, name, title, rows) = (column, cells.name, quoted(cells.title), column.times(in: sample))
            times = rows.compactMap(\.self)
            (isAbsolute, distinct) = (
                column.isAbsolute(times), column.columns.count > 1 ? Set(times).count : cells.values.count
            )
            span = Double(times.max() ?? 0) - Double(times.min() ?? 0)
        }

        var isOrdered: Bool { times.orderliness >= 0.75 }
        /// Whether it changes mostly by one, as the number of a row or of a heartbeat does.
        var isCounter: Bool {
            let steps = zip(times.dropFirst(), times).map { abs(Double($0) - Double($1)) }.filter { $0 > 0 }
            return column.isUnitAssumed && steps.count { $0 == 1e9 } * 2 > steps.count
        }

        /// How likely it is to be the arrival; nil if it cannot be.
        func rank(isOnly: Bool) -> Int? {
            let isWritten = column.unit == nil && column.form != .clockDigits
            let isNamed = name.time > .none || (isAbsolute && name.isArrival)
            guard isWritten || isOrdered || (isAbsolute && (isNamed || isOnly)) else { return nil }
            guard name.time != .against || isWritten else { return nil }
            if name.isSending { return isAbsolute ? 3 : name.time == .plain ? 1 : nil }
            if isAbsolute { return name.isArrival ? 8 : isNamed ? 7 : name.time == .against ? 0 : 4 }
            if name.time == .plain { return name.isArrival && name.words.count > 1 ? 6 : 5 }
            return isNamed || isOnly ? 2 : name.isAnonymous && !isCounter ? 1 : nil
        }
    }

    init(_ sample: TableSample, options: TraceOptions) throws(TraceError) {
        let all = Self.candidates(sample, options)
        let chosen: Candidate
        if let text = options.timeColumn {
            chosen = try Self.named(text, sample, options)
        } else if let index = sample.fields.roles[.time] {
            chosen = Self.candidate([sample.column(index)], sample, options)
        } else {
            chosen = try Self.guess(among: all, sample, options, &warnings)
        }
        if let unit = options.unit, let named = chosen.name.unit, named != unit, options.timeColumn == nil,
            chosen.column.unit != nil
        {
            throw TraceError(
                "the header \(chosen.title) has the unit \(named), but --unit is \(unit): leave out --unit, "
                    + "or confirm it by naming the column with --time-column")
        }
        (arrival, times) = (chosen.column, chosen.rows)
        rows = TimedRow.sorted(chosen.rows.prefix(sample.consecutive))
        let others = all.filter { !chosen.column.columns.contains($0.column.column) }
        if let index = sample.fields.roles[.sent], index != arrival.column {
            sent = Self.column(sample.column(index), sample, options)
        } else {
            sent = others.first { $0.name.isSending && Self.precedes($0, chosen) }?.column
        }
        let instants = others.filter { $0.isAbsolute && ($0.column.unit == nil || $0.name.time > .none) }.map(\.column)
        for column in instants + [arrival] + (sent.map { [$0] } ?? []) {
            taken.formUnion(column.columns)
        }
        // The comma of `Mon, 17 Mar 2025` makes the weekday a column, which repeats as the names of nodes do.
        if let first = arrival.columns.min(), first > 0, sample.column(first - 1).endsWithWeekdays {
            taken.insert(first - 1)
        }
        if options.timeColumn == nil { warnOfUnreadDate(beside: chosen, sample) }
    }

    /// Without its date, a time of day hides each gap of more than twelve hours.
    private mutating func warnOfUnreadDate(beside chosen: Candidate, _ sample: TableSample) {
        guard arrival.form == .written(.timeOfDay), arrival.dateColumn == nil,
            let date = sample.guessable.first(where: { $0.index != arrival.column && $0.mayHaveDates })
        else { return }
        warnings.append(
            "only the time of day in the column \(chosen.title) was read, but the column \(quoted(date.title)) may have "
                + "a part of the date: describe the whole time with --time-format, or name its columns with --time-column"
        )
    }

    private static func column(_ cells: TableSample.Column, _ sample: TableSample, _ options: TraceOptions)
        -> TimeColumn?
    {
        let known = sample.fields.units[cells.index] ?? cells.name.unit
        let unit = options.timeColumn == nil ? known ?? options.unit : options.unit ?? known
        return TimeColumn(cells, unit: unit, notation: options.notation)
    }

    /// A time of day is joined with the nearest date.
    private static func candidates(_ sample: TableSample, _ options: TraceOptions) -> [Candidate] {
        let columns = sample.guessable.filter { $0.filled * 2 >= sample.count || $0.name.time == .plain }
        let likely = columns.filter { cells in
            // Most columns of numbers are measurements, which need no closer look.
            cells.name.time > .none || cells.name.isAnonymous || columns.count == 1
                || cells.share { $0.count >= 5 && $0.contains(where: \.isDecimalDigit) } >= 0.5
        }
        let found = likely.compactMap { cells in
            column(cells, sample, options).map { column in
                let dates = columns.filter { $0.index != cells.index }
                    .sorted { abs(2 * ($0.index - cells.index) + 1) < abs(2 * ($1.index - cells.index) + 1) }
                let isClock = column.unit == nil || cells.name.time == .plain
                return dates.prefix(isClock ? 8 : 0).lazy
                    .compactMap { column.joined(cells, toDates: $0, notation: options.notation) }.first ?? column
            }
        }
        let whole =
            (TimeColumn(partsIn: sample, notation: options.notation).map { [$0] } ?? [])
            + found.map { $0.withFraction(in: sample) }
        return whole.enumerated().filter { index, column in
            !whole.indices.contains {
                $0 != index && whole[$0].columns.count > column.columns.count
                    && whole[$0].columns.contains(column.column)
            }
        }.map { Candidate($1, in: sample) }
    }

    private static func named(_ text: String, _ sample: TableSample, _ options: TraceOptions) throws(TraceError)
        -> Candidate
    {
        let columns = try sample.columns(text, of: "--time-column", atMost: 2)
        guard !columns.isEmpty else { throw TraceError("--time-column cannot be none: a trace needs times") }
        let found = candidate(columns, sample, options)
        guard columns.count == 1 || found.column.dateColumn != nil else {
            throw TraceError("--time-column \(quoted(text)) must name a column of dates and one of times of day")
        }
        return found
    }

    private static func candidate(_ columns: [TableSample.Column], _ sample: TableSample, _ options: TraceOptions)
        -> Candidate
    {
        for (cells, dates) in zip(columns.reversed(), columns) {
            let column = column(cells, sample, options)
            let found = columns.count == 1 ? column : column?.joined(cells, toDates: dates, notation: options.notation)
            if let found { return Candidate(found.withFraction(in: sample), in: sample) }
        }
        return Candidate(TimeColumn(unreadable: columns[0], notation: options.notation), in: sample)
    }

    private static func guess(
        among all: [Candidate], _ sample: TableSample, _ options: TraceOptions, _ warnings: inout [String]
    ) throws(TraceError) -> Candidate {
        let isOnly = sample.guessable.count == 1
        let ranked = all.compactMap { found in found.rank(isOnly: isOnly).map { (found: found, rank: $0) } }
        // A column that stands still is the time only if no other can be.
        let advancing = ranked.filter { $0.found.distinct > 1 && $0.rank > 0 }
        let able = advancing.isEmpty ? ranked.filter { $0.rank > 0 || $0.found.name.isAnonymous } : advancing
        guard let (best, rank) = able.max(by: { $0.rank < $1.rank }) else {
            return try lastResort(all, sample, options)
        }
        let rivals = able.filter { $0.found.column.column != best.column.column }
        if rank <= 1, best.name.isAnonymous, let rival = rivals.first(where: { $0.rank == rank }) {
            throw TraceError(
                "the columns \(best.title) and \(rival.found.title) could both be the arrival times: name one with --time-column"
            )
        }
        if best.name.isSending {
            warnings.append(
                "the arrival times were read from the column \(best.title), which may have sending times: choose with --time-column"
            )
        }
        func agrees(_ other: Candidate) -> Bool { abs(other.span - best.span) <= 0.1 * best.span + 2e9 }
        // Another column may have the same times with more digits, or this one may be a date or the time of a start.
        let finer = rivals.filter { rival in
            let isCertain = rival.found.column.unit == nil || rival.rank >= 7
            return rival.rank >= 4 && rival.found.distinct * 2 > best.distinct * 3
                && (agrees(rival.found) || (isCertain && rival.found.distinct >= best.distinct * 4))
        }
        if let finest = finer.max(by: { $0.found.distinct < $1.found.distinct }) { return finest.found }
        if let rival = rivals.first(where: { $0.rank == rank && !agrees($0.found) }) {
            warnings.append(
                "the arrival times were read from the column \(best.title), but \(rival.found.title) has other times: "
                    + "choose with --time-column")
        }
        return best
    }

    private static func lastResort(
        _ all: [Candidate], _ sample: TableSample, _ options: TraceOptions
    ) throws(TraceError) -> Candidate {
        let isOnly = sample.guessable.count == 1
        if let found = all.first(where: { ($0.name.time == .plain || isOnly) && !$0.isOrdered }) {
            throw TraceError(
                "the numbers in the column \(found.title) do not advance, so they may be durations: "
                    + "if they are arrival times, name the column with --time-column")
        }
        guard let cells = sample.guessable.first(where: { $0.name.time == .plain && !$0.name.isSending }) else {
            throw TraceError(
                "no column has times that advance: name the column of arrival times with --time-column; "
                    + "the columns are \(sample.titles)")
        }
        return candidate([cells], sample, options)
    }

    /// Whether it keeps close to the arrivals, as a time of the same clock does.
    private static func precedes(_ sent: Candidate, _ arrival: Candidate) -> Bool {
        guard sent.isAbsolute || sent.name.time == .plain else { return false }
        let delays = zip(arrival.rows, sent.rows).compactMap { arrival, sent in
            arrival.flatMap { arrival in sent.map { Double(arrival) - Double($0) } }
        }.sorted()
        guard let middle = delays.median, abs(middle) < 86_400e9 else { return false }
        return delays.count < 8 || delays[delays.count * 3 / 4] - delays[delays.count / 4] <= arrival.span / 4
    }
}

extension TableSample.Column {
    fileprivate var endsWithWeekdays: Bool {
        let share = share { cell in
            let start = cell.lastIndex(where: \.isPadding).map { $0 + 1 } ?? 0
            return TimeWords.isWeekday(cell.part(start...))
        }
        return values.count > 1 && share == 1
    }

    /// Whether each cell has the name of a month or a recent year, and the column has no name that says something else.
    fileprivate var mayHaveDates: Bool {
        guard name.isAnonymous || name.time > .none, filled * 2 > codes.count else { return false }
        let share = share { cell in
            let numbers = cell.split { !$0.isDecimalDigit }
            let hasYear = numbers.contains { $0.count == 4 && $0.starts(with: "20".utf8) }
            return hasYear || TimeWords.month(LogMessage.bare(cell)) != nil
        }
        return share == 1
    }
}
