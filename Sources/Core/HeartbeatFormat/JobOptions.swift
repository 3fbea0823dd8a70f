import PhiBasics

/// What a user writes about a job's runs, in a URL, on a command line, or in the configuration. All of them have the same keys.
package struct JobOptions: Hashable, Sendable {
    package enum Key: String, CaseIterable, Sendable {
        case schedule, grace
        case zone = "tz"
        case maxDuration = "max_duration"
        case zoneRule = "tz_rule"
        case runID = "rid"
    }
    /// Further names that users may write, with the keys that they stand for.
    package static let aliases: [String: Key] = ["cron": .schedule, "timezone": .zone]

    package var schedule: CronSchedule?
    /// The name of the schedule's time zone. Only a detector can tell whether it knows the zone.
    package var zone: String?
    /// What the zone means on the job's machine, in the notation of POSIX, such as `CET-1CEST,M3.5.0,M10.5.0/3`.
    package var zoneRule: String?
    /// The same in the start and the end of one run.
    package var runID: String?
    package var grace: Duration?
    package var maxDuration: Duration?

    private static let maxTextBytes = 64

    package init() {}

    /// Ignores keys that it does not know.
    package init(texts: [String: String]) throws {
        for key in Key.allCases {
            if let text = texts[key.rawValue] { try set(key, to: text) }
        }
    }

    /// Leaves out what is invalid, because a wrong option must not cost a run. It ignores keys that it does not know.
    /// - Parameter problems: Gets one sentence for each invalid option.
    package init(texts: [String: String], problems: inout [String]) {
        for (name, text) in texts.sorted(by: { $0.key < $1.key }) {
            guard let key = Key(rawValue: name) ?? Self.aliases[name] else { continue }
            do { try set(key, to: text) } catch { problems.append("\(error)") }
        }
    }

    /// The identifier of the run as the detector keeps it: its FNV-1a hash, regardless of case.
    package var runNumber: UInt64? {
        runID.map { FNV1a.hash(of: $0.lowercased()) }
    }

    package mutating func set(_ key: Key, to text: String) throws {
        switch key {
        case .schedule: schedule = try CronSchedule(parsing: text)
        case .grace: grace = try Self.time(text, key.rawValue)
        case .maxDuration: maxDuration = try Self.time(text, key.rawValue)
        case .zone:
            zone = try Self.shortText(text, or: "invalid time zone: write its name, such as Europe/Berlin or UTC")
        case .zoneRule: zoneRule = try Self.shortText(text, or: "invalid tz_rule: write a rule of POSIX, such as JST-9")
        case .runID:
            runID = try Self.shortText(text, or: "invalid rid: write 1 to \(Self.maxTextBytes) bytes, such as a UUID")
        }
    }

    private static func shortText(_ text: String, or problem: String) throws(InvalidJobOption) -> String {
        guard (1...maxTextBytes).contains(text.utf8.count), text == text.escapingControls else {
            throw InvalidJobOption(problem)
        }
        return text
    }

    /// What `init(texts:)` reads.
    package var texts: [String: String] {
        var texts: [String: String] = [:]
        texts[Key.schedule.rawValue] = schedule?.description
        texts[Key.zone.rawValue] = zone
        texts[Key.zoneRule.rawValue] = zoneRule
        texts[Key.runID.rawValue] = runID
        texts[Key.grace.rawValue] = grace?.notation
        texts[Key.maxDuration.rawValue] = maxDuration?.notation
        return texts
    }

    /// Reads an interval, a grace, or a maximum duration.
    package static func time(_ text: String, _ name: String) throws(InvalidJobOption) -> Duration {
        guard let time = try? Duration(parsing: text), time >= .milliseconds(1),
            Float(time.nanoseconds.seconds) <= HeartbeatFrame.longestInterval
        else {
            throw InvalidJobOption(
                "invalid \(name) \"\(text.escapingControls)\": write a duration with its unit, from 1ms to 366d, such as 5m or 1d"
            )
        }
        return time
    }
}

package struct InvalidJobOption: Error, Hashable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
