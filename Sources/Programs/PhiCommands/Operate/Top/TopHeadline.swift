import PhiAccrual
import PhiCommandSupport
import PhiRequests

/// The first lines of `phi top`: whether something is wrong, the open incidents, and the receivers.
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
            + (others > 0 ? ["  and \(counted(others, "other incident"))"] : []) + receiverLines(fitted)
    }

    /// One line names all receivers, and another one says why the first of them fails.
    private func receiverLines(_ fitted: (String) -> String) -> [String] {
        guard let receivers = overview.receivers else { return [] }
        let failing = receivers.filter { $0.failure != nil }
        let states = (failing + receivers.filter { $0.failure == nil }).map { "\($0.name) \(Self.state(of: $0))" }
        let reason = failing.first.map { Colour.red(fitted("  \($0.name): \($0.failure ?? "")")) }
        return [fitted("Receivers: \(states.joined(separator: ", "))")] + [reason].compactMap(\.self)
    }

    private static func state(of receiver: ReceiverStatus) -> String {
        let waiting = receiver.pending > 0 ? " (\(receiver.pending) waiting)" : ""
        if receiver.failure != nil { return "fails\(waiting)" }
        return (receiver.sent > 0 ? "works" : "not used yet") + waiting
    }
}
