import PhiPlatform

/// What the text of a time says, which need not be enough for an instant.
package struct WrittenTime: Hashable, Sendable {
    package var date: WrittenDate?
    /// Nanoseconds since midnight. A leap second counts as the second after it.
    package var timeOfDay: Int64?
    package var zone: WrittenZone?

    init(date: WrittenDate? = nil) { self.date = date }

    /// Reads any notation of `TimeScanner`. Spaces around it are ignored.
    package init(_ text: String) throws(InvalidTime) {
        var text = text
        self = try text.withUTF8 { bytes in
            Result { () throws(InvalidTime) in try TimeScanner.whole(UnsafeRawBufferPointer(bytes)) }
        }.get()
    }
}

/// The order of the numbers of a date.
package enum DayOrder: UInt8, Sendable {
    case dayFirst = 1
    case monthFirst = 2
    case yearFirst = 4

    var name: String {
        switch self {
        case .dayFirst: "day-first"
        case .monthFirst: "month-first"
        case .yearFirst: "year-first"
        }
    }
}

struct DayOrders: OptionSet, Hashable {
    let rawValue: UInt8

    static let dayFirst = DayOrders(.dayFirst), monthFirst = DayOrders(.monthFirst), yearFirst = DayOrders(.yearFirst)
    static let all: DayOrders = [.dayFirst, .monthFirst, .yearFirst]

    init(rawValue: UInt8) { self.rawValue = rawValue }
    init(_ order: DayOrder) { rawValue = order.rawValue }

    var first: DayOrder? { DayOrder(rawValue: rawValue & (0 &- rawValue)) }
    var count: Int { rawValue.nonzeroBitCount }

    func filter(_ isKept: (DayOrder) -> Bool) -> DayOrders {
        var (rest, kept) = (self, DayOrders())
        while let order = rest.first {
            rest.remove(DayOrders(order))
            if isKept(order) { kept.insert(DayOrders(order)) }
        }
        return kept
    }
}

/// The numbers of a date, as they are written.
package struct WrittenDate: Hashable, Sendable {
    /// In the place of the year.
    static let noYear: Int16 = -1

    var first, second, third: Int16
    /// The orders in which dates of this look are written.
    var orders: DayOrders
    /// Those of them that people commonly use.
    var usual: DayOrders
    /// Whether the year has two digits: 69 is 1969, and 68 is 2068, as in POSIX.
    var hasShortYear = false

    package var hasYear: Bool { first != Self.noYear && third != Self.noYear }

    /// - Parameter assumedYear: For a date without one. The default has a leap day.
    func day(_ order: DayOrder, assumedYear: Int64 = 2000) -> CivilDay? {
        let (year, month, day) =
            switch order {
            case .dayFirst: (third, second, first)
            case .monthFirst: (third, first, second)
            case .yearFirst: (first, second, third)
            }
        let full = year == Self.noYear ? assumedYear : Int64(year) + (!hasShortYear ? 0 : year < 69 ? 2000 : 1900)
        return CivilDay(year: full, month: Int64(month), day: Int64(day))
    }

    /// The orders in which the calendar has this day.
    var validOrders: DayOrders { orders.filter { day($0) != nil } }

    /// The day, for a date that stands alone.
    package var day: CivilDay {
        get throws(InvalidTime) {
            guard hasYear else { throw .unknownNotation }
            let valid = validOrders.intersection(usual)
            guard let order = valid.first, let found = day(order) else { throw .noSuchDay }
            guard valid.filter({ day($0) != found }).isEmpty else { throw .ambiguousDate }
            return found
        }
    }
}

extension WrittenDate {
    init(year: Int16, month: Int16, day: Int16, hasShortYear: Bool = false) {
        self.init(first: year, second: month, third: day, orders: .yearFirst, usual: .yearFirst)
        self.hasShortYear = hasShortYear
    }
}

/// An offset, or the abbreviation of a zone.
package struct WrittenZone: Hashable, Sendable {
    /// Seconds ahead of UTC.
    var offset: Int32
    /// Whether the abbreviation has other meanings, as `CST` and `IST` do. `offset` is the most common one.
    var isAmbiguous = false

    /// Seconds ahead of UTC. An ambiguous abbreviation is that of `zone`, unless that is UTC.
    package func offset(at reading: Int64, in zone: CivilZone?) -> Int64 {
        guard isAmbiguous, let zone, let instants = zone.instants(showing: reading) else { return Int64(offset) }
        let (summer, winter) = (reading - instants.first, reading - instants.last)
        return summer == 0 || winter == offset ? Int64(offset) : summer
    }
}
