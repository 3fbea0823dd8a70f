import HeartbeatProtocol
import Platform

/// What the clocks of a time zone show. A *reading* counts seconds since those clocks showed 1970-01-01 00:00.
struct CivilZone: Sendable {
    /// Seconds ahead of UTC at a Unix time in seconds.
    let offset: @Sendable (Int64) -> Int64

    static let utc = CivilZone { _ in 0 }
    /// That of the C library, in which `TimeText` prints.
    static let local = CivilZone { seconds in
        var (unix, parts) = (time_t(seconds), tm())
        localtime_r(&unix, &parts)
        return Int64(parts.tm_gmtoff)
    }

    /// The reading at which the day of an instant began.
    func midnight(before instant: Timestamp) -> Int64 {
        let unix = instant.unixNanoseconds.dividedRoundingDown(by: 1_000_000_000).quotient
        return (unix + offset(unix)).dividedRoundingDown(by: 86_400).quotient * 86_400
    }

    /// In order: usually one, two where clocks are set back, and none where they are set forward.
    func instants(showing reading: Int64) -> [Timestamp] {
        candidates(for: reading).filter { $0 + offset($0) == reading }.map(Timestamp.init(saturatingSeconds:))
    }

    /// When clocks first show this reading, or skip it.
    func firstInstant(from reading: Int64) -> Timestamp {
        if let instant = instants(showing: reading).first { return instant }
        var unix = candidates(for: reading)[0]
        while unix + offset(unix) < reading { unix += 1 }
        return Timestamp(saturatingSeconds: unix)
    }

    /// No zone is a day away from UTC, and none changes twice in two days.
    private func candidates(for reading: Int64) -> [Int64] {
        Set([reading - offset(reading - 86_400), reading - offset(reading + 86_400)]).sorted()
    }
}

extension Timestamp {
    /// In the year 1677.
    static let earliest = Timestamp(unixNanoseconds: .min)
    /// In the year 2262.
    static let latest = Timestamp(unixNanoseconds: .max)

    fileprivate init(saturatingSeconds seconds: Int64) {
        self.init(unixNanoseconds: Int64(clamping: Int128(seconds) * 1_000_000_000))
    }
}
