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

    /// The incident, with the times of its sentences in this zone.
    func localized(_ incident: Incident) -> Incident {
        let times = incident.times.all[...]
        var incident = incident
        incident.summary = localized(incident.summary, times)
        incident.cause = incident.cause.map { localized($0, times) }
        incident.runs = incident.runs.map { localized($0, times) }
        incident.times = NamedTimes()
        return incident
    }

    /// It never searches what it has written, because one time in this zone may read like another one in UTC.
    private func localized(_ sentence: String, _ times: ArraySlice<Timestamp>) -> String {
        guard let time = times.first else { return sentence }
        return sentence.split(separator: time.forPeople, omittingEmptySubsequences: false)
            .map { localized(String($0), times.dropFirst()) }
            .joined(separator: text(time))
    }
}
