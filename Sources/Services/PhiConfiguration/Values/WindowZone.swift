import PhiCivilTime

/// The time zone of a maintenance window. Two are equal if their names are.
package struct WindowZone: Hashable, Sendable {
    let zone: CivilZone
    package var name: String { zone.name }

    package init(named name: String) throws(InvalidTimeOption) { zone = try CivilZone(ofSchedule: name) }

    package static func == (one: WindowZone, other: WindowZone) -> Bool { one.name == other.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}
