import PhiAccrual
import PhiCivilTime
import PhiEvents
import Synchronization

extension JobTerms {
    /// The terms that the options state. The detector gives a schedule without a zone that of the job's configuration, or its own.
    /// - Parameter now: In Unix nanoseconds.
    /// - Throws: If this machine does not know the zone.
    package init(_ options: JobOptions, at now: Int64) throws {
        self.init(withoutZone: options)
        zone = try options.zone.map { try ZoneOffsets.named($0, rule: options.zoneRule, around: now) }
    }

    package init(withoutZone options: JobOptions) {
        self.init()
        schedule = options.schedule
        grace = options.grace?.nanoseconds
        maxDuration = options.maxDuration?.nanoseconds
    }

    /// Gives a schedule without a zone the configured one, or else that of this machine.
    package mutating func completeZone(configured: ZoneOffsets?, at now: Int64) {
        guard schedule != nil, zone == nil else { return }
        zone = configured ?? (try? ZoneOffsets.named("local", around: now))
    }
}

extension ZoneOffsets {
    /// By name, rule, and year. To compute the offsets takes some milliseconds, and each ping may name its zone.
    private static let known = Mutex<[String: ZoneOffsets]>([:])
    private static let maxKnown = 1000

    fileprivate static func named(_ name: String, rule: String? = nil, around now: Int64) throws -> ZoneOffsets {
        let key = "\(year(of: now)) \(name.lowercased()) \(rule ?? "")"
        if let offsets = known.withLock({ $0[key] }) { return offsets }
        let offsets = ZoneOffsets(try CivilZone(ofJob: name, rule: rule), around: now)
        known.withLock { known in
            if known.count >= maxKnown { known.removeAll() }
            known[key] = offsets
        }
        return offsets
    }
}
