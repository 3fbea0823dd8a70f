import PhiPlatform

/// What the user said about the times in a file.
package struct TimeNotation: Sendable {
    package var format: TimeFormat?
    /// That of times without an offset; nil: they count as UTC.
    package var zone: CivilZone?
    /// A Unix time in seconds, soon after the file was written. It gives a year to dates that have none.
    package var now: Int64

    package init(format: TimeFormat? = nil, zone: CivilZone? = nil, now: Int64 = 1_767_139_200) {
        (self.format, self.zone, self.now) = (format, zone, now)
    }
}

package enum TimeShape: Hashable, Sendable { case dateAndTime, date, timeOfDay }

/// Reads the written times of one column, in the order of the file, without allocation.
///
/// The row before supplies what a row does not say: the day of a time of day, the year of a date, and which of the two hours
/// is meant when clocks are set back. The file may begin with its oldest row or with its newest.
package struct TimeReader: Sendable {
    private let pattern: TimeFormat?
    private let zone: CivilZone?
    private var dates: RowDates
    private var steady: (day: Int64, offset: Int64?) = (.min, nil)  // of `zone`
    private var last: Int64?  // s
    /// The last step that was not 0, in seconds.
    private var step: Int64 = 0
    /// While all rows are in the hour that clocks repeat, its length in seconds: they may be that much later.
    private var doubt: Int64 = 0
    private var correction: Int64 = 0  // s
    private var clockChange: Int64?  // s

    package init(_ notation: TimeNotation = TimeNotation()) {
        pattern = notation.format?.order == nil ? notation.format : nil
        zone = notation.zone
        dates = RowDates(order: notation.format?.order, now: min(max(notation.now, 0), 1 << 33))
    }

    /// What a cell has; nil if it is no time.
    package func shape(of text: UnsafeRawBufferPointer) -> TimeShape? {
        guard let time = try? written(text) else { return nil }
        guard let date = time.date else { return .timeOfDay }
        return date.validOrders.isEmpty ? nil : time.timeOfDay == nil ? .date : .dateAndTime
    }

    /// The bytes of the time with which a line begins; nil if there is none.
    package func length(atStartOf line: UnsafeRawBufferPointer) -> Int? {
        guard let pattern else { return TimeScanner.length(atStartOf: line) }
        var text = TimeCursor(line)
        return (try? pattern.scan(&text)) == nil || text.isDigit() ? nil : text.index
    }

    /// Looks at a row before any is read, to settle the order of day and month.
    package mutating func survey(_ text: UnsafeRawBufferPointer) { survey(try? written(text)) }
    package mutating func survey(date: UnsafeRawBufferPointer, time: UnsafeRawBufferPointer) {
        survey(try? written(date: date, time: time))
    }
    private mutating func survey(_ time: WrittenTime?) {
        if let date = time?.date { dates.survey(date, at: time?.timeOfDay ?? 0) }
    }

    /// - Returns: Nanoseconds since 1970; without a date, since midnight before the first row.
    package mutating func nanoseconds(_ text: UnsafeRawBufferPointer) throws(InvalidTime) -> Int64 {
        try nanoseconds(of: written(text))
    }

    /// The same for a date and a time of day in two cells.
    package mutating func nanoseconds(date: UnsafeRawBufferPointer, time: UnsafeRawBufferPointer)
        throws(InvalidTime) -> Int64
    {
        try nanoseconds(of: written(date: date, time: time))
    }

    /// What was assumed or is doubtful in the rows so far, as sentences for the user.
    package var notes: [String] {
        let change = clockChange.map {
            "the times jump by an hour on \(CivilDay(daysSince1970: $0 / 86_400).text), as when summer time begins or ends: "
                + "if they are local times, name their zone with --timezone"
        }
        return [dates.note, change].compactMap(\.self)
    }

    @inline(__always) private func written(_ bytes: UnsafeRawBufferPointer) throws(InvalidTime) -> WrittenTime {
        guard let pattern else { return try TimeScanner.whole(bytes) }
        var text = TimeCursor(bytes)
        text.skipSpaces()
        let time = try pattern.scan(&text)
        text.skipSpaces()
        guard text.isAtEnd else { throw .otherFormat }
        return time
    }

    private func written(date: UnsafeRawBufferPointer, time: UnsafeRawBufferPointer) throws(InvalidTime) -> WrittenTime
    {
        guard pattern != nil else {
            // A spreadsheet may have added midnight to the date, and a day to the time.
            var both = try TimeScanner.whole(time, .timeOfDay)
            both.date = try TimeScanner.whole(date, .date).date
            guard both.date != nil, both.timeOfDay != nil else { throw .unknownNotation }
            return both
        }
        return try withUnsafeTemporaryAllocation(byteCount: date.count + 1 + time.count, alignment: 1) { joined in
            joined.copyMemory(from: date)
            joined[date.count] = UInt8(ascii: " ")
            UnsafeMutableRawBufferPointer(rebasing: joined[(date.count + 1)...]).copyMemory(from: time)
            return Result { () throws(InvalidTime) in try written(UnsafeRawBufferPointer(joined)) }
        }.get()
    }

    private mutating func nanoseconds(of time: WrittenTime) throws(InvalidTime) -> Int64 {
        let timeOfDay = time.timeOfDay ?? 0
        let (inDay, decimals) = timeOfDay.quotientAndRemainder(dividingBy: 1_000_000_000)
        let unix: Int64
        if let date = time.date {
            let before = shift
            let day = try dates.day(of: date, at: timeOfDay)
            // The day that was assumed may have had summer time, and the true one not.
            if shift != before, time.zone == nil, let zone, let last {
                correction += zone.offset(last - shift) - zone.offset(last - before)
            }
            let reading = day * 86_400 + inDay
            let offset =
                if let written = time.zone { written.offset(at: reading, in: zone) } else {
                    try offset(at: reading, day: day, isWholeDay: time.timeOfDay == nil)
                }
            unix = reading - offset + shift
            if time.zone == nil, zone == nil { noteClockChange(at: unix) }
        } else {
            unix = continuing(inDay - Int64(time.zone?.offset ?? 0))
        }
        guard let nanoseconds = Int64(exactly: Int128(unix) * 1_000_000_000 + Int128(decimals)) else {
            throw .outOfRange
        }
        if let last, unix != last { step = unix - last }
        last = unix
        return nanoseconds
    }

    private mutating func offset(at reading: Int64, day: Int64, isWholeDay: Bool) throws(InvalidTime) -> Int64 {
        guard let zone else { return 0 }
        if steady.day != day { steady = (day, zone.steadyOffset(onDay: day)) }
        if let offset = steady.offset { return offset }
        if isWholeDay { return reading - zone.firstInstant(from: reading) }
        guard let (first, second) = zone.instants(showing: reading) else { throw .skipping(reading) }
        guard let last = last.map({ $0 - shift }) else {
            doubt = second - first
            return reading - first
        }
        // Rows are a little out of order more often than they jump: a step against their direction counts eight times.
        func cost(_ unix: Int64) -> Int64 {
            abs(unix - last) * ((unix < last) == (step < 0) || abs(unix - last) < 60 ? 1 : 8)
        }
        let unix = cost(first) <= cost(second) ? first : second
        if doubt > 0, abs(unix - last - doubt) * 8 < abs(unix - last) { (correction, doubt) = (-doubt, 0) }
        if unix != first || first == second { doubt = 0 }
        return reading - unix
    }

    /// Seconds to add to a time, so that it continues rows that were read under a wrong assumption.
    private var shift: Int64 { dates.shift * 86_400 + correction }

    /// A time of day is on the day of the row before, unless it is more than twelve hours back. Forward, that holds only
    /// if the rows run backwards, or for a straggler from just before midnight.
    private func continuing(_ seconds: Int64) -> Int64 {
        guard let last else { return seconds }
        let sameDay = last.dividedRoundingDown(by: 86_400).quotient * 86_400 + seconds
        if last - sameDay > 12 * 3600 { return sameDay + 86_400 }
        return sameDay - last > (step < 0 ? 12 : 23) * 3600 ? sameDay - 86_400 : sameDay
    }

    /// Clocks change in a night from Friday to Sunday, in spring or autumn. Rows that were close then jump by about an hour.
    private mutating func noteClockChange(at unix: Int64) {
        guard let last, abs(abs(unix - last) - 3600) <= min(900, 2 * abs(step) + 60), step != 0, abs(step) <= 900,
            clockChange == nil, unix > 0, unix % 86_400 < 5 * 3600
        else { return }
        let isWeekend = (1...3).contains(unix / 86_400 % 7)  // 1970 began on a Thursday
        let month = CivilDay(daysSince1970: unix / 86_400).month
        if isWeekend, (3...4).contains(month) || (9...11).contains(month) { clockChange = unix }
    }
}
