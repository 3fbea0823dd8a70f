import CommandSupport
import HeartbeatProtocol
import PhiAccrual

/// The first lines of `phi top`: whether something is wrong, and the open incidents.
struct TopHeadline {
    let overview: OverviewAnswer
    let text: TerminalText

    /// - Parameters:
    ///   - width: Nil to cut nothing.
    ///   - maxIncidents: One further line counts the others.
    func lines(width: Int? = nil, maxIncidents: Int = .max) -> [String] {
        guard let headline = overview.headline, let incidents = overview.incidents else { return [] }
        func fitted(_ line: String) -> String { text.cut(line, to: width ?? .max) }
        let (colour, sign, plainSign): (Colour, String, String) =
            switch headline.severity {
            case .ok: (.green, "✓", "+")
            case .waiting: (.grey, "•", "-")
            case .warning: (.amber, "▲", "!")
            case .outage: (.red, "✕", "X")
            }
        let listed = incidents.worst.prefix(maxIncidents).map { incident in
            let age = overview.at.unixNanoseconds.subtractingSaturated(incident.began.unixNanoseconds).seconds
            let note = incident.isSilenced ? ", paused" : ""
            return fitted("  for \(max(1, age.rounded()).spokenDuration)\(note): \(incident.summary)")
        }
        let others = incidents.count - listed.count
        return [colour(fitted("\(text.hasUnicode ? sign : plainSign) \(headline.text)"))] + listed
            + (others > 0 ? ["  and \(counted(others, "other incident"))"] : [])
    }
}
