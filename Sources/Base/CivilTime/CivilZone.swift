internal import Foundation
import Platform

/// What the clocks of a time zone show. A *reading* counts seconds since those clocks showed 1970-01-01 00:00.
package struct CivilZone: Sendable {
    package let name: String
    /// Seconds ahead of UTC at a Unix time in seconds.
    package let offset: @Sendable (Int64) -> Int64

    package init(name: String, offset: @escaping @Sendable (Int64) -> Int64) {
        (self.name, self.offset) = (name, offset)
    }

    /// Reads `Europe/Berlin`, `UTC`, `local`, or an offset such as `+01:00` or `UTC-5`.
    package init(named name: String) throws(InvalidTimeOption) {
        if name.lowercased() == "local" {
            self = .local
        } else if let offset = Self.offset(named: name) {
            self.init(name: name) { _ in offset }
        } else if let zone = Self.region(named: name) {
            self.init(name: zone.identifier) {
                Int64(zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double($0))))
            }
        } else {
            throw InvalidTimeOption(
                "unknown time zone \(name.debugDescription): write, for example, Europe/Berlin, UTC, local, or +01:00")
        }
    }

    private static func offset(named name: String) -> Int64? {
        var name = name
        return name.withUTF8 { bytes in
            var text = TimeCursor(UnsafeRawBufferPointer(bytes))
            return text.numericZone().flatMap { text.isAtEnd ? Int64($0) : nil }
        }
    }

    /// Abbreviations name no region: `CST` stands for three, and `EST` would have no summer time.
    private static func region(named name: String) -> TimeZone? {
        name.contains("/") ? TimeZone(identifier: regions[name.lowercased()] ?? name) : nil
    }

    /// By their names in lower case.
    private static let regions: [String: String] = TimeZone.knownTimeZoneIdentifiers.reduce(into: [:]) {
        $0[$1.lowercased()] = $1
    }

    package static let utc = CivilZone(name: "UTC") { _ in 0 }
    /// That of the C library, which follows `TZ`.
    package static let local = CivilZone(name: "local") { seconds in
        var (unix, parts) = (time_t(seconds), tm())
        localtime_r(&unix, &parts)
        return Int64(parts.tm_gmtoff)
    }

    /// The reading at which the day of a Unix time began.
    package func midnight(before unix: Int64) -> Int64 {
        (unix + offset(unix)).dividedRoundingDown(by: 86_400).quotient * 86_400
    }

    /// The Unix times at which clocks show a reading. They differ only where clocks are set back.
    /// - Returns: Nil where clocks are set forward over it.
    package func instants(showing reading: Int64) -> (first: Int64, last: Int64)? {
        let (early, late) = candidates(for: reading)
        switch (early + offset(early) == reading, late + offset(late) == reading) {
        case (true, true): return (early, late)
        case (true, false): return (early, early)
        case (false, true): return (late, late)
        case (false, false): return nil
        }
    }

    /// When clocks first show this reading, or skip it.
    package func firstInstant(from reading: Int64) -> Int64 {
        if let instants = instants(showing: reading) { return instants.first }
        var unix = candidates(for: reading).early
        while unix + offset(unix) < reading { unix += 1 }
        return unix
    }

    /// The offset of a whole day; nil if clocks are changed on or near it.
    func steadyOffset(onDay day: Int64) -> Int64? {
        let before = offset((day - 1) * 86_400)
        return before == offset((day + 2) * 86_400) ? before : nil
    }

    /// No zone is a day away from UTC, and none changes twice in three days.
    private func candidates(for reading: Int64) -> (early: Int64, late: Int64) {
        let (one, other) = (reading - offset(reading - 86_400), reading - offset(reading + 86_400))
        return (min(one, other), max(one, other))
    }
}
