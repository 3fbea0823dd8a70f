import PhiCivilTime

/// The time zone of a maintenance window. Two are equal if their names are.
package struct WindowZone: Hashable, Sendable {
    let zone: CivilZone
    package var name: String { zone.name }

    /// Reads what `CivilZone` reads. Files of earlier releases may also have a name without a region, such as `CET` or `JST`.
    package init(named name: String) throws(InvalidTimeOption) {
        do { zone = try CivilZone(named: name) } catch {
            guard let known = ZoneDatabase.zone(named: Self.abbreviations[name] ?? name) else { throw error }
            zone = known
        }
    }

    package static func == (one: WindowZone, other: WindowZone) -> Bool { one.name == other.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }

    /// The abbreviations that earlier releases knew and the time zone database lacks. Source: Java's `ZoneId.SHORT_IDS`.
    private static let abbreviations = [
        "ACT": "Australia/Darwin", "AET": "Australia/Sydney", "AGT": "America/Argentina/Buenos_Aires",
        "ART": "Africa/Cairo", "AST": "America/Anchorage", "BET": "America/Sao_Paulo", "BST": "Asia/Dhaka",
        "CAT": "Africa/Harare", "CNT": "America/St_Johns", "CST": "America/Chicago", "CTT": "Asia/Shanghai",
        "EAT": "Africa/Addis_Ababa", "ECT": "Europe/Paris", "IET": "America/Indiana/Indianapolis",
        "IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
        "NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix", "PRT": "America/Puerto_Rico",
        "PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal", "VST": "Asia/Ho_Chi_Minh",
    ]
}
