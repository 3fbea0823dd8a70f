import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests

/// Formats an event as one line of text.
package struct EventText: Sendable {
    package let times: TimeText
    /// People would read a bare `suspect` as a verdict. Programs that read a pipe rely on it.
    private let levelPrefix = Console.isTerminal ? "level=" : ""
    private var kindWidth: Int { levelPrefix.count + 8 }

    package init(times: TimeText) { self.times = times }

    /// The names of the columns.
    func header(above message: EventMessage) -> String {
        let time = "TIME".padded(to: times.format(message.place.at, decimals: 3).count)
        return Colour.grey(
            "\(time)  \("LEVEL".padded(to: kindWidth)) \("NODE".padded(to: 24)) \("CHANGE".padded(to: 21)) REASON")
    }

    /// - Parameter namesNode: False where all events are about the same node.
    package func line(_ message: EventMessage, namesNode: Bool = true) -> String {
        let time = Colour.grey(times.format(message.place.at, decimals: 3))
        let (kind, change, explanation) =
            switch message {
            case .transition(let transition):
                (
                    levelPrefix + transition.level,
                    Self.colour(of: transition.to)(
                        "\(transition.from.rawValue) → \(transition.to.rawValue)".padded(to: 21)),
                    transition.explanation
                )
            case .notice(let notice):
                (notice.kind.rawValue, Colour.amber(notice.code.padded(to: 21)), notice.explanation)
            }
        let node = namesNode ? " " + Self.scope(of: message).escapingControls.padded(to: 24) : ""
        return "\(time)  \(kind.padded(to: kindWidth))\(node) \(change) \(explanation.escapingControls)"
    }

    package func line(_ first: HistoryReply.FirstHeartbeats) -> String {
        let group = "group \(first.group ?? "-")".escapingControls.padded(to: 24)
        return "\(Colour.grey(times.format(first.at, decimals: 3)))  \("notice".padded(to: kindWidth)) \(group) "
            + "\(Colour.green("first heartbeats".padded(to: 21))) \(counted(first.count, "new node")) appeared."
    }

    private static func scope(of message: EventMessage) -> String {
        switch message {
        case .transition(let transition): "\(transition.group)/\(transition.node)"
        case .notice(let notice):
            notice.node.map { "\(notice.group ?? "-")/\($0)" } ?? notice.group.map { "group \($0)" } ?? "-"
        }
    }

    private static func colour(of verdict: Verdict) -> Colour {
        switch verdict {
        case .suspected: .red
        case .trusted: .green
        case .new, .learning: .amber
        case .left, .forgotten: .grey
        }
    }
}
