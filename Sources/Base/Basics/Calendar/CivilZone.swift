/// What the clocks of a time zone show. A *reading* counts seconds since those clocks showed 1970-01-01 00:00.
package struct CivilZone: Sendable {
    package let name: String
    /// Seconds ahead of UTC at a Unix time in seconds.
    package let offset: @Sendable (Int64) -> Int64

    package init(name: String, offset: @escaping @Sendable (Int64) -> Int64) {
        (self.name, self.offset) = (name, offset)
    }

    package static let utc = CivilZone(name: "UTC") { _ in 0 }

    /// Such as `+01:00`, for 3,600 seconds ahead of UTC.
    package static func name(ofOffset seconds: Int64) -> String {
        let minutes = abs(seconds) / 60
        return "\(seconds < 0 ? "-" : "+")\(twoDigits(minutes / 60)):\(twoDigits(minutes % 60))"
    }

    /// What clocks show at a Unix time, such as `2026-01-31 23:59:07`.
    package func reading(at unix: Int64) -> String {
        let (days, seconds) = (unix + offset(unix)).dividedRoundingDown(by: 86_400)
        let date = CivilDay(daysSince1970: days)
        let time = [seconds / 3600, seconds / 60 % 60, seconds % 60].map(Self.twoDigits).joined(separator: ":")
        return "\(date.year)-\(Self.twoDigits(date.month))-\(Self.twoDigits(date.day)) \(time)"
    }

    private static func twoDigits(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }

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
        let (early, late) = candidates(for: reading)
        return firstChange(after: early, until: late)
    }

    /// The first Unix time with another offset than that of `start`.
    /// - Precondition: The offset changes once until `end`.
    package func firstChange(after start: Int64, until end: Int64) -> Int64 {
        let former = offset(start)
        var before = start
        var after = end
        while after - before > 1 {
            let middle = before + (after - before) / 2
            if offset(middle) == former { before = middle } else { after = middle }
        }
        return after
    }

    /// The offset of a whole day; nil if clocks are changed on or near it.
    package func steadyOffset(onDay day: Int64) -> Int64? {
        let before = offset((day - 1) * 86_400)
        return before == offset((day + 2) * 86_400) ? before : nil
    }

    /// No zone is a day away from UTC, and none changes twice in three days.
    private func candidates(for reading: Int64) -> (early: Int64, late: Int64) {
        let (one, other) = (reading - offset(reading - 86_400), reading - offset(reading + 86_400))
        return (min(one, other), max(one, other))
    }
}
