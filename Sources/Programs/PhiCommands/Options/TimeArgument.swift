import PhiAccrual
import PhiCivilTime
import PhiEvents
import PhiPlatform

/// An instant as people type it: `6:00`, `2026-12-19 22:00`, any other `WrittenTime`, `yesterday 22:00`, or `2h` (ago).
///
/// A date beyond the range of `Timestamp` means the end of that range: no event is earlier, or later.
enum TimeArgument: Hashable, Sendable {
    case instant(Timestamp)
    /// Nanoseconds since midnight, on any day. The offset is in seconds; nil: that of the zone.
    case timeOfDay(Int64, offset: Int64?)
    case ago(Duration)

    private static let second: Int64 = 1_000_000_000  // ns
    private static let namedDays: [String: Int64] = ["yesterday": -1, "today": 0, "tomorrow": 1]

    /// - Parameter zone: That of a date without one. Where its clocks show a time twice, the first one is meant.
    init(_ text: String, at now: Timestamp, in zone: CivilZone) throws(InvalidTime) {
        var words = text.split(separator: " ")
        if let duration = try? Duration(parsing: words.dropLast(words.last == "ago" ? 1 : 0).joined(separator: " ")),
            duration > .zero
        {
            self = .ago(duration)
            return
        }
        if words == ["now"] {
            self = .instant(now)
            return
        }
        if let days = words.first.flatMap({ Self.namedDays[$0.lowercased()] }) {
            words[0] = CivilDay(daysSince1970: zone.midnight(before: now.unixSeconds) / 86_400 + days).text[...]
        }
        let written = try WrittenTime(words.joined(separator: " "))
        guard let day = try written.date?.day else {
            self = .timeOfDay(written.timeOfDay ?? 0, offset: written.zone?.offset(at: now.unixSeconds, in: zone))
            return
        }
        let (seconds, decimals) = (written.timeOfDay ?? 0).quotientAndRemainder(dividingBy: Self.second)
        let reading = day.daysSince1970 * 86_400 + seconds
        let unix =
            if let offset = written.zone?.offset(at: reading, in: zone) {
                reading - offset
            } else if written.timeOfDay == nil {
                zone.firstInstant(from: reading)
            } else {
                try zone.shown(reading).first
            }
        self = .instant(Timestamp(unixSeconds: unix, decimals))
    }

    /// The latest such instant that is not after `now`: a time of day to come means yesterday.
    /// - Throws: If the clocks skipped the time of day when it was last due.
    func before(_ now: Timestamp, in zone: CivilZone) throws(InvalidTime) -> Timestamp {
        switch self {
        case .instant(let instant): return instant
        case .ago(let duration):
            return Timestamp(unixNanoseconds: now.unixNanoseconds.subtractingSaturated(duration.nanoseconds))
        case .timeOfDay(let time, let offset):
            let zone = zone.replaced(by: offset)
            let (seconds, decimals) = time.quotientAndRemainder(dividingBy: Self.second)
            func isPast(_ unix: Int64) -> Bool { Timestamp(unixSeconds: unix, decimals) <= now }
            let today = zone.midnight(before: now.unixSeconds) + seconds
            let (first, last) = try zone.shown(isPast(zone.firstInstant(from: today)) ? today : today - 86_400)
            return Timestamp(unixSeconds: isPast(last) ? last : first, decimals)
        }
    }

    /// The first such time of day after `start`; other instants as they are.
    /// - Throws: If the clocks skip the time of day when it is next due.
    func after(_ start: Timestamp, at now: Timestamp, in zone: CivilZone) throws(InvalidTime) -> Timestamp {
        guard case .timeOfDay(let time, let offset) = self else { return try before(now, in: zone) }
        let zone = zone.replaced(by: offset)
        let (seconds, decimals) = time.quotientAndRemainder(dividingBy: Self.second)
        func isToCome(_ unix: Int64) -> Bool { Timestamp(unixSeconds: unix, decimals) > start }
        let sameDay = zone.midnight(before: start.unixSeconds) + seconds
        let latest = zone.instants(showing: sameDay)?.last ?? zone.firstInstant(from: sameDay)
        let (first, last) = try zone.shown(isToCome(latest) ? sameDay : sameDay + 86_400)
        return Timestamp(unixSeconds: isToCome(first) ? first : last, decimals)
    }
}

extension CivilZone {
    fileprivate func shown(_ reading: Int64) throws(InvalidTime) -> (first: Int64, last: Int64) {
        guard let instants = instants(showing: reading) else { throw .skipping(reading) }
        return instants
    }

    fileprivate func replaced(by offset: Int64?) -> CivilZone {
        offset.map { offset in CivilZone(name: name) { _ in offset } } ?? self
    }
}

extension Timestamp {
    /// In the year 1677.
    static let earliest = Timestamp(unixNanoseconds: .min)
    /// In the year 2262.
    static let latest = Timestamp(unixNanoseconds: .max)

    fileprivate init(unixSeconds seconds: Int64, _ nanoseconds: Int64) {
        self.init(unixNanoseconds: Int64(clamping: Int128(seconds) * 1_000_000_000 + Int128(nanoseconds)))
    }

    fileprivate var unixSeconds: Int64 { unixNanoseconds.dividedRoundingDown(by: 1_000_000_000).quotient }
}

extension InvalidTime {
    /// - Parameter examples: Of what the option accepts.
    func sentence(about text: String, of option: String, examples: String) -> String {
        let reason =
            switch self {
            case .unknownNotation, .otherFormat: "write, for example, \(examples)"
            case .noSuchDay, .noSuchTimeOfDay, .outOfRange: reason
            case .ambiguousDate: "the order of day and month is ambiguous; write the year first, as in 2026-12-19"
            case .skipped(let day):
                "local clocks skip it on \(day.text), when they are set forward; write another time, or use --utc"
            }
        return "\(option) \"\(text.escapingControls)\" is not a time: \(reason)"
    }
}
