import PhiPlatform

/// Gives the dates of successive rows their days, and settles what one row does not say: the order of day and month, and the year.
///
/// An order is ruled out by a date that it cannot read, such as a 13th month. It is favoured if only it makes two rows that pass
/// midnight neighbours. While all rows have one date, every order gives the same gaps, so reading goes on under an assumption. If
/// that proves wrong, the later days are shifted to continue the earlier ones.
struct RowDates {
    private struct Row {
        var date: WrittenDate
        var timeOfDay: Int64  // ns
    }

    private let today: Int64  // days since 1970
    private let stated: DayOrder?
    private var possible = DayOrders.all
    private var favoured = DayOrders.all
    private var surveyed: Row?
    private var last: (row: Row, order: DayOrder, day: CivilDay, number: Int64)?
    /// Days to add to those that `day` returns.
    private(set) var shift: Int64 = 0
    private var isOrderRevised = false

    init(order: DayOrder?, now: Int64) { (stated, today) = (order, now / 86_400) }

    mutating func survey(_ date: WrittenDate, at timeOfDay: Int64) {
        let row = Row(date: date, timeOfDay: timeOfDay)
        if date != surveyed?.date, !date.validOrders.isEmpty { learn(from: row, after: surveyed) }
        surveyed = row
    }

    /// - Returns: Days since 1970.
    @inline(__always) mutating func day(of date: WrittenDate, at timeOfDay: Int64) throws(InvalidTime) -> Int64 {
        guard let number = last?.number, date == last?.row.date else {
            return try change(to: Row(date: date, timeOfDay: timeOfDay))
        }
        last?.row.timeOfDay = timeOfDay
        return number
    }

    var note: String? {
        guard let last else { return nil }
        if isOrderRevised {
            return
                "the dates proved to be \(last.order.name) only after the first day: the gaps are right, but reported "
                + "dates are \(abs(shift)) days off; add --time-format \(last.order.name)"
        }
        let rivals = orders(for: last.row.date).intersection(last.row.date.usual)
        guard !rivals.filter({ last.row.date.day($0) != last.row.date.day(last.order) }).isEmpty else { return nil }
        return "the order of day and month is ambiguous, which changes no gap: the date was read as \(last.day.text) "
            + "(--time-format day-first or month-first decides)"
    }

    private mutating func change(to row: Row) throws(InvalidTime) -> Int64 {
        guard !row.date.validOrders.isEmpty else { throw .noSuchDay }
        learn(from: row, after: last?.row)
        let order = try order(for: row)
        if let last, last.row.date.orders.count > 1, row.date.orders.count > 1, order != last.order,
            let revised = last.row.date.day(order, assumedYear: last.day.year), revised != last.day
        {
            shift += last.number - revised.daysSince1970
            self.last = (last.row, order, revised, revised.daysSince1970)
            isOrderRevised = true
        }
        guard let day = row.date.hasYear ? row.date.day(order) : dayWithoutYear(row.date, order) else {
            throw .noSuchDay
        }
        last = (row, order, day, day.daysSince1970)
        return day.daysSince1970
    }

    private mutating func learn(from row: Row, after before: Row?) {
        guard row.date.orders.count > 1 else { return }
        let valid = possible.intersection(row.date.validOrders)
        guard !valid.isEmpty else { return }
        possible = valid
        guard let before else { return }
        let near = possible.filter { distance(from: before, to: row, $0).map { $0 < 12 * 3600 } ?? false }
        if !near.isEmpty { favoured.formIntersection(near) }
    }

    private func orders(for date: WrittenDate) -> DayOrders {
        guard date.orders.count > 1 else { return date.orders }
        if let stated { return date.validOrders.intersection(DayOrders(stated)) }
        let valid = possible.intersection(date.validOrders)
        return valid.isDisjoint(with: favoured) ? valid : valid.intersection(favoured)
    }

    private func order(for row: Row) throws(InvalidTime) -> DayOrder {
        let orders = orders(for: row.date)
        guard let best = orders.intersection(row.date.usual).first ?? orders.first else { throw .noSuchDay }
        guard orders.count > 1, let last, let step = distance(from: last.row, to: row, best) else { return best }
        // An unusual order is a rival only if it brings the rows closer.
        let rivals = orders.filter { order in
            guard let other = distance(from: last.row, to: row, order) else { return false }
            return row.date.usual.contains(DayOrders(order)) ? other != step : other < step
        }
        guard rivals.isEmpty else { throw .ambiguousDate }
        return best
    }

    /// In seconds, without a sign.
    private func distance(from one: Row, to other: Row, _ order: DayOrder) -> Int64? {
        func day(_ date: WrittenDate) -> Int64? {
            date.day(date.orders.count > 1 ? order : .yearFirst)?.daysSince1970
        }
        guard let first = day(one.date), let second = day(other.date) else { return nil }
        return abs((second - first) * 86_400 + (other.timeOfDay - one.timeOfDay) / 1_000_000_000)
    }

    /// The first date is the latest such day that has begun somewhere. Each further one is the nearest to the one before.
    private mutating func dayWithoutYear(_ date: WrittenDate, _ order: DayOrder) -> CivilDay? {
        guard let last else {
            let year = CivilDay(daysSince1970: today + 1).year
            return (0...8).lazy.compactMap { date.day(order, assumedYear: year - $0) }
                .first { [today] in $0.daysSince1970 <= today + 1 }
        }
        // A leap day in a year without one shows that the file is older.
        for age: Int64 in 0...8 {
            guard let before = CivilDay(year: last.day.year - age, month: last.day.month, day: last.day.day) else {
                continue
            }
            for year in before.year - 1...before.year + 1 {
                guard let day = date.day(order, assumedYear: year), abs(day.daysSince1970 - before.daysSince1970) <= 183
                else { continue }
                shift += last.number - before.daysSince1970
                return day
            }
        }
        return nil
    }
}
