import PhiCivilTime
import PhiEvents

/// Writes times in the zone of a receiver's people.
struct ReceiverClock {
    private let zone: CivilZone

    init(_ receiver: Receiver) { zone = receiver.zone.flatMap { try? CivilZone(named: $0) } ?? .utc }

    /// Such as `2026-03-14 03:10:07 UTC+01:00`.
    func text(_ time: Timestamp) -> String {
        let unix = time.unixNanoseconds.dividedRoundingDown(by: 1_000_000_000).quotient
        let offset = zone.offset(unix)
        return "\(zone.reading(at: unix)) UTC" + (offset == 0 ? "" : CivilZone.name(ofOffset: offset))
    }

    /// Converts the times in a sentence of an incident. They are in UTC there, because all observers must write the same sentence.
    func localized(_ sentence: String) -> String {
        guard sentence.contains(" UTC") else { return sentence }
        return sentence.replacing(/(due |last success | at |\()(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC(?![-+])/) {
            match in
            Timestamp("\(match.2)T\(match.3).000000000Z").map { match.1 + text($0) } ?? String(match.0)
        }
    }
}
