import PhiArrivals
import PhiCivilTime

/// Reads the times of one column, or of several that have their parts, such as a date and a time of day.
struct TimeColumn {
    enum Form: Equatable {
        case written(TimeShape)
        case number(NumberStyle, TimeUnit)
        /// A time of day without colons, such as `130507.25`.
        case clockDigits
        /// The columns of year, month, day, hour, and minute, beside that of the second.
        case parts([Int])
    }

    let column: Int
    private(set) var dateColumn: Int?
    private(set) var form: Form
    /// A column with the fraction of the second, such as `nsec`.
    private var fraction: (column: Int, unit: TimeUnit)?
    /// Whether nothing but the default says that the numbers are seconds.
    private(set) var isUnitAssumed = false
    /// What follows each number, such as ` ms`.
    private var suffix: [UInt8] = []
    private var reader: TimeReader
    private var doubts: [String] = []
    private let title: String

    /// Times are taken for times since 1970 from 2000 to 2040.
    private static let since1970: Range<Int64> = 946_684_800..<2_208_988_800  // s
    /// The same years in the days of spreadsheets.
    private static let spreadsheetDays: Range<Int64> = 36_526..<51_136

    /// The unit in which a number is a recent time since 1970.
    static func unitSince1970(of number: Int64) -> TimeUnit? {
        let units: [(TimeUnit, Int64)] = [
            (.seconds, 1), (.milliseconds, 1000), (.microseconds, 1_000_000), (.nanoseconds, 1_000_000_000),
        ]
        return units.first { since1970.contains(number / $0.1) }?.0
    }

    /// - Parameter unit: Nil: it follows from the magnitude.
    /// - Returns: Nil unless at least half of the cells are written times or numbers.
    init?(_ cells: TableSample.Column, unit: TimeUnit?, notation: TimeNotation) {
        (column, title, reader) = (cells.index, quoted(cells.title), TimeReader(notation))
        let reader = reader
        let numbers = cells.share(where: NumberStyle.isNumber)
        let written = cells.share { reader.shape(of: $0) != nil }
        let isCompact = unit == nil && cells.share { $0.prefix(14).count(where: \.isDecimalDigit) == 14 } > 0.9
        if written >= 0.5, written > numbers || (written == numbers && (isCompact || notation.format != nil)) {
            let shapes = cells.values.prefix(200).compactMap { $0.withUnsafeBytes { reader.shape(of: $0) } }
            // Some programs leave out the time at midnight.
            form = .written(shapes.contains(.dateAndTime) ? .dateAndTime : shapes.first ?? .dateAndTime)
            for row in cells.codes.indices { cells.text(row).withUnsafeBytes { self.reader.survey($0) } }
            if form == .written(.timeOfDay), notation.format == nil, Self.mayBeStopwatch(cells) {
                doubts.append(
                    "the times in the column \(title) were read as hours and minutes: "
                        + "if they are minutes and seconds, write the hours before them")
            }
            return
        }
        guard numbers >= 0.5 else {
            guard let written = cells.values.last?.withUnsafeBytes(TimeUnit.written(atEndOf:)),
                cells.share(where: { $0.suffix(written.suffix.count).elementsEqual(written.suffix) }) >= 0.5
            else { return nil }
            let hasPoint = cells.values.contains { $0.contains(UInt8(ascii: ".")) }
            (form, suffix) = (.number(hasPoint ? .point : .comma, written.unit), written.suffix)
            return
        }
        form = .number(.point, unit ?? .seconds)
        let style = chooseStyle(cells)
        form = unit.map { .number(style, $0) } ?? chooseUnit(cells, style)
    }

    /// A column of times that cannot be read. Its first row gives the error.
    init(unreadable cells: TableSample.Column, notation: TimeNotation) {
        (column, title, reader) = (cells.index, quoted(cells.title), TimeReader(notation))
        form = .written(.dateAndTime)
    }

    /// - Returns: Nil unless this column has times of day, and the other one dates.
    func joined(_ cells: TableSample.Column, toDates dates: TableSample.Column, notation: TimeNotation) -> TimeColumn? {
        var joined = self
        if case .number = form, Self.areClockDigits(cells) { joined.form = .clockDigits }
        guard joined.form == .written(.timeOfDay) || joined.form == .clockDigits else { return nil }
        let reader = TimeReader(notation)
        let isDate = dates.share { date in
            if date.count == 8, let number = wholeNumber(date) { return (19_700_101...20_991_231).contains(number) }
            return reader.shape(of: date) == .date && !NumberStyle.isNumber(date)
        }
        guard isDate >= 0.5 else { return nil }
        (joined.dateColumn, joined.reader, joined.doubts, joined.isUnitAssumed) = (dates.index, reader, [], false)
        for row in cells.codes.indices where joined.form != .clockDigits {
            dates.text(row).withUnsafeBytes { date in
                cells.text(row).withUnsafeBytes { joined.reader.survey(date: date, time: $0) }
            }
        }
        return joined
    }

    /// - Returns: Nil unless the table has a column for each of year, month, day, hour, minute, and second.
    init?(partsIn sample: TableSample, notation: TimeNotation) {
        let parts = ColumnName.partsOfTime.compactMap { names in
            sample.guessable.first { $0.name.words.count == 1 && names.contains($0.name.words[0]) }
        }
        guard parts.count == 6 else { return nil }
        (column, title, reader) = (parts[5].index, quoted(parts[5].title), TimeReader(notation))
        form = .parts(parts.prefix(5).map(\.index))
    }

    /// With the next column, if the times are whole seconds and that has their fractions.
    func withFraction(in sample: TableSample) -> TimeColumn {
        guard column + 1 < sample.fields.names.count, let unit = sample.column(column + 1).name.fractionOfSecond else {
            return self
        }
        let fractions = sample.column(column + 1).map { DecimalNumber($0).flatMap(unit.nanoseconds) }.compactMap(\.self)
        guard fractions.allSatisfy({ $0 >= 0 && $0 < 1_000_000_000 }),
            times(in: sample).allSatisfy({ ($0 ?? 0) % 1_000_000_000 == 0 })
        else { return self }
        var finer = self
        finer.fraction = (column + 1, unit)
        return finer
    }

    /// All that it reads.
    var columns: [Int] {
        let parts = if case .parts(let parts) = form { parts } else { [Int]() }
        return parts + [dateColumn, column, fraction?.column].compactMap(\.self)
    }

    /// Nil for written times.
    var unit: TimeUnit? { if case .number(_, let unit) = form { unit } else { nil } }
    /// They are complete after the last row.
    var warnings: [String] { doubts + reader.notes }

    /// The time of each row; nil where it cannot be read.
    func times(in sample: TableSample) -> [Int64?] {
        var copy = self
        let (fields, parts) = (RecordFields(), columns.map(sample.column))
        return (0..<sample.count).map { row in
            fields.clear()
            for cells in parts { fields[cells.index] = fields.copy(cells.text(row)) }
            return fields[column].isEmpty ? nil : try? copy.nanoseconds(in: fields)
        }
    }

    /// Whether the times are instants, and not counted from some start.
    func isAbsolute(_ times: [Int64]) -> Bool {
        unit == nil || times.median.map { Self.since1970.contains($0 / 1_000_000_000) } ?? false
    }

    /// Give it the rows in the order of the file.
    @inline(__always) mutating func nanoseconds(in fields: RecordFields) throws(TraceError) -> Int64 {
        let time = try withoutFraction(in: fields)
        guard let fraction else { return time }
        let rest = DecimalNumber(fields[fraction.column]).flatMap(fraction.unit.nanoseconds) ?? 0
        return Int64(clamping: Int128(time) + Int128(rest))
    }

    private mutating func withoutFraction(in fields: RecordFields) throws(TraceError) -> Int64 {
        let (text, date) = (fields[column], dateColumn.map { fields[$0] } ?? .empty)
        switch form {
        case .number(let style, let unit):
            let hasSuffix = !suffix.isEmpty && text.suffix(suffix.count).elementsEqual(suffix)
            let digits = hasSuffix ? UnsafeRawBufferPointer(rebasing: text.dropLast(suffix.count)) : text
            guard let number = style.parse(digits, unit.nanoseconds) else {
                throw .odd("the time in the column \(title) must be one number, in \(unit), found \(quoted(text))")
            }
            guard let number else {
                throw .odd(
                    "the time \(quoted(text)) in \(unit) is longer than 292 years, the maximum: "
                        + "set another unit with --unit or with a header such as arrival_ns")
            }
            return number
        case .written: return try written(text, date: date)
        case .clockDigits: return try written(Self.withColons(text, fields), date: date)
        case .parts(let parts):
            let whole = fields.cell { whole in
                for (part, mark) in zip(parts, "-- ::".utf8) {
                    whole.add(inTwoDigits: fields[part])
                    whole.add(byte: mark)
                }
                whole.add(inTwoDigits: text)
            }
            return try written(whole, date: .empty)
        }
    }

    private mutating func written(_ text: UnsafeRawBufferPointer, date: UnsafeRawBufferPointer) throws(TraceError)
        -> Int64
    {
        do throws(InvalidTime) {
            return dateColumn == nil ? try reader.nanoseconds(text) : try reader.nanoseconds(date: date, time: text)
        } catch {
            let found = quoted(
                ((date.isEmpty ? [] : [date]) + [text]).map { String(decoding: $0.prefix(99), as: UTF8.self) }.joined(
                    separator: " "))
            // These errors show that the whole column is misread, and not just that this row is damaged.
            var isFatal = error == .ambiguousDate || error == .noSuchDay
            if case .skipped = error { isFatal = true }
            throw TraceError(
                "cannot read the time \(found) in the column \(title): \(error.reason)", isOfOneLine: !isFatal)
        }
    }

    /// Whether the times have two parts, and begin at about 0.
    private static func mayBeStopwatch(_ cells: TableSample.Column) -> Bool {
        cells.share { $0.count <= 5 } == 1
            && cells.values.first?.prefix { $0 != 0x3A }.allSatisfy { $0 == 0x30 } == true
    }

    // MARK: Numbers

    /// The style that reads the most cells, and of those the one in which the times are most in order.
    private mutating func chooseStyle(_ cells: TableSample.Column) -> NumberStyle {
        guard cells.values.contains(where: { !$0.allSatisfy(\.isDecimalDigit) }) else { return .point }
        let readings = NumberStyle.allCases.map { style in
            (style: style, numbers: cells.map { style.parse($0) { $0.scaled(by: 3) ?? .max } }.compactMap(\.self))
        }
        let ranks = readings.map { ($0.numbers.count, $0.numbers.orderliness) }
        let best = readings.indices.filter { index in !ranks.contains { $0 > ranks[index] } }.map { readings[$0] }
        guard let other = best.first(where: { $0.numbers != best[0].numbers }) else { return best[0].style }
        // A program that fills its decimals with zeros does so for all numbers.
        let marked = cells.values.filter { !$0.allSatisfy(\.isDecimalDigit) }
        if marked.count < cells.values.count, marked.contains(where: { $0.last == UInt8(ascii: "0") }) {
            return other.style
        }
        if best[0].style == .comma {
            doubts.append(
                "the commas in the column \(title) were read as decimal points: if they separate thousands, remove them"
            )
        }
        return best[0].style
    }

    private mutating func chooseUnit(_ cells: TableSample.Column, _ style: NumberStyle) -> Form {
        let wholes = cells.map { style.parse($0) { $0.scaled(by: 0) }.flatMap(\.self) }.compactMap(\.self).sorted()
        guard let middle = wholes.median else { return .number(style, .seconds) }
        // A counter since a start may pass through these values, but it does not stay near them.
        let isNarrow = wholes[wholes.count / 10] > middle / 10 * 8
        if isNarrow, let unit = Self.unitSince1970(of: middle) { return .number(style, unit) }
        if Self.spreadsheetDays.contains(middle), areDays(cells, style) { return .number(style, .days) }
        // Without 60 to 99 in so many values, these are no seconds.
        if Set(wholes).count >= 20, wholes[wholes.count - 1] - wholes[0] > 200, Self.areClockDigits(cells),
            Set(wholes.map { $0 % 100 }).count >= 5
        {
            doubts.append(
                "the numbers in the column \(title) were read as times of day (hhmmss): if they are seconds, use --unit s"
            )
            return .clockDigits
        }
        isUnitAssumed = true
        return .number(style, .seconds)
    }

    /// Such numbers may also be seconds since midnight. Days give themselves away by being whole seconds.
    private mutating func areDays(_ cells: TableSample.Column, _ style: NumberStyle) -> Bool {
        let numbers = cells.values.compactMap { cell in
            cell.withUnsafeBytes { style.parse($0) { (value: $0.scaled(by: 11) ?? 0, places: $0.places) } }
        }
        guard let places = numbers.map(\.places).max(), places >= 5, numbers.count > 1 else { return false }
        let tolerance = max(2e-4, 86_400 / (0..<min(places, 12)).reduce(1.0) { power, _ in power * 10 })  // s
        let whole = numbers.count { number in
            let seconds = Double(number.value % 100_000_000_000) * 864e-9
            return abs(seconds - seconds.rounded()) <= tolerance
        }
        let hasFineDigits = numbers.contains { $0.value % 10_000_000 != 0 }
        if tolerance < 0.1, hasFineDigits, whole == numbers.count { return true }
        let values = numbers.map { Double($0.value) / 1e11 }.sorted()
        guard let step = zip(values.dropFirst(), values).map(-).median, step < 0.1, hasFineDigits else {
            return false
        }
        let areDays = step < 0.001
        let (days, seconds) = ("days of a spreadsheet", "seconds")
        doubts.append(
            "the numbers in the column \(title) were read as \(areDays ? days : seconds): "
                + "if they are \(areDays ? seconds : days), use --unit \(areDays ? "s" : "d")")
        return areDays
    }

    private static func areClockDigits(_ cells: TableSample.Column) -> Bool {
        let wholes = cells.values.compactMap { $0.withUnsafeBytes { DecimalNumber($0)?.scaled(by: 3) } }.map {
            $0 / 1000
        }
        let fit = wholes.allSatisfy { (0..<240_000).contains($0) && $0 % 100 < 60 && $0 / 100 % 100 < 60 }
        return fit && !wholes.isEmpty && cells.share { $0.prefix(5).count(where: \.isDecimalDigit) == 5 } >= 0.5
    }

    /// Makes `09:05:07.25` of `90507.25`.
    private static func withColons(_ text: UnsafeRawBufferPointer, _ fields: RecordFields) -> UnsafeRawBufferPointer {
        let zeros = 6 - text.prefix(while: \.isDecimalDigit).count
        guard (0...5).contains(zeros) else { return text }
        return fields.cell { clock in
            for place in 0..<(zeros + text.count) {
                if place == 2 || place == 4 { clock.add(":") }
                clock.add(byte: place < zeros ? UInt8(ascii: "0") : text[place - zeros])
            }
        }
    }
}
