import Basics

/// What a user writes about a job's runs, in a URL, on a command line, or in the configuration. All of them have the same keys.
package struct JobOptions: Hashable, Sendable {
    package enum Key: String, CaseIterable, Sendable {
        case schedule, grace
        case zone = "tz"
        case maxDuration = "max_duration"
    }
    package var schedule: CronSchedule?
    /// The name of the schedule's time zone. Only a detector can tell whether it knows the zone.
    package var zone: String?
    package var grace: Duration?
    package var maxDuration: Duration?

    private static let maxZoneBytes = 64

    package init() {}

    /// Ignores keys that it does not know.
    package init(texts: [String: String]) throws {
        for key in Key.allCases {
            if let text = texts[key.rawValue] { try set(key, to: text) }
        }
    }

    package mutating func set(_ key: Key, to text: String) throws {
        switch key {
        case .schedule: schedule = try CronSchedule(parsing: text)
        case .grace: grace = try Self.time(text, key.rawValue)
        case .maxDuration: maxDuration = try Self.time(text, key.rawValue)
        case .zone:
            guard (1...Self.maxZoneBytes).contains(text.utf8.count), text == text.escapingControls else {
                throw InvalidJobOption("invalid time zone: write its name, such as Europe/Berlin or UTC")
            }
            zone = text
        }
    }

    /// What `init(texts:)` reads.
    package var texts: [String: String] {
        var texts: [String: String] = [:]
        texts[Key.schedule.rawValue] = schedule?.description
        texts[Key.zone.rawValue] = zone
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
