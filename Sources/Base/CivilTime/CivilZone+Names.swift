import PhiPlatform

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

    /// The zone of a job's schedule.
    ///
    /// - Parameter rule: What the name means on the job's machine. It decides if this machine lacks the name, or means another zone by it.
    package init(ofJob name: String, rule: String?) throws(InvalidTimeOption) {
        // Only a rule with dates can stand for a name. Otherwise a slip such as `Berlin1` would be a valid rule.
        let text = rule ?? (name.contains(",") ? name : "")
        let file = ZoneDirectory.file(named: name)
        let parsed = ZoneRule(Array(text.utf8)[...])
        guard let parsed, parsed.isWithinDay else {
            self = try CivilZone(ofSchedule: name)
            return
        }
        if let file, ZoneDirectory.rule(inFile: file.path) == text, let known = ZoneDatabase.zone(named: name) {
            self = known
        } else {
            let isNameFree = file == nil && Self.offset(named: name) == nil
            self.init(name: isNameFree ? name : parsed.fixedOffset ?? text) { parsed.offset(at: $0) }
        }
    }

    /// The database has these zones without the summer time that people mean by them.
    private static let ambiguousNames: Set = ["EST", "MST"]

    /// The zone of a schedule, which may also be a zone of the database without a region, such as `CET` or `Japan`.
    package init(ofSchedule name: String) throws(InvalidTimeOption) {
        do { self = try CivilZone(named: name) } catch {
            guard !Self.ambiguousNames.contains(name.uppercased()), let zone = ZoneDatabase.zone(named: name) else {
                throw error
            }
            self = zone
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
