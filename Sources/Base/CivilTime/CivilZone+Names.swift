import Platform

// The zones that the machine knows.

extension CivilZone {
    /// Reads `Europe/Berlin`, `UTC`, `local`, or an offset such as `+01:00` or `UTC-5`.
    package init(named name: String) throws(InvalidTimeOption) {
        if name.lowercased() == "local" {
            self = .local
        } else if let offset = Self.offset(named: name) {
            self.init(name: name) { _ in offset }
        } else if let zone = Self.region(named: name) {
            self = zone
        } else if name.contains("/"), let file = ZoneDirectory.file(named: name) {
            throw InvalidTimeOption(
                "cannot use the time zone \(name.debugDescription), because the file \(file.path) cannot be read, is damaged, or counts leap seconds"
            )
        } else if name.contains("/"), ZoneDirectory.path == nil {
            throw InvalidTimeOption(
                "cannot use the time zone \(name.debugDescription), because this machine has no time zone database: install tzdata"
            )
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
    private static func region(named name: String) -> CivilZone? {
        name.contains("/") ? ZoneDatabase.zone(named: name) : nil
    }

    /// That of the C library, which follows `TZ`.
    package static let local = CivilZone(name: "local") { seconds in
        var (unix, parts) = (time_t(seconds), tm())
        localtime_r(&unix, &parts)
        return Int64(parts.tm_gmtoff)
    }
}
