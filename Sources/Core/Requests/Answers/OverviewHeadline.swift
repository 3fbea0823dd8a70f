import PhiAccrual
import PhiEvents

/// The answer to “is something wrong?”.
package struct Headline: Codable, Hashable, Sendable {
    package enum Severity: String, Codable, Sendable {
        /// Every watched node is up.
        case ok
        /// Nothing is known to be wrong, but some nodes cannot be judged yet, or there are none.
        case waiting
        case warning
        /// Nodes are down.
        case outage
    }
    package private(set) var severity: Severity
    /// One sentence, without a full stop.
    package private(set) var text: String

    /// The worst fact wins. Nodes that are paused or said goodbye do not count.
    /// - Parameter count: The number of nodes in a condition.
    package init(incidents: OpenIncidents, count: (NodeCondition) -> Int) {
        let all = NodeCondition.allCases.reduce(0) { $0 + count($1) }
        let watched = all - count(.paused) - count(.left)
        func nodes(_ number: Int, _ one: String, _ many: String) -> String {
            if watched == 1 { return "The only \(watched < all ? "watched " : "")node \(one)" }
            let whole = "\(watched) \(watched < all ? "watched " : "")nodes"
            return number == watched ? "All \(whole) \(many)" : "\(number) of \(whole) \(number == 1 ? one : many)"
        }
        let suspected = count(.down) + count(.suspected)
        let loud = incidents.worst.filter { !$0.isSilenced }
        // The nodes of an incident may no longer be watched.
        let isOutage = count(.down) > 0 || loud.contains { $0.kind == .node || $0.kind == .domain }
        let word = count(.suspected) == 0 ? "down" : isOutage ? "down or suspected" : "suspected"
        (severity, text) =
            if suspected > 0 {
                (isOutage ? .outage : .warning, nodes(suspected, "is \(word)", "are \(word)"))
            } else if count(.held) > 0 {
                (.warning, nodes(count(.held), "is silent", "fell silent at once"))
            } else if let incident = loud.first {
                (isOutage ? .outage : .warning, incident.summary)
            } else if count(.new) > 0 {
                (.waiting, nodes(count(.new), "has not sent a heartbeat yet", "have not sent a heartbeat yet"))
            } else if count(.withoutTimeout) > 0 {
                (.waiting, nodes(count(.withoutTimeout), "has no timeout yet", "have no timeout yet"))
            } else if watched > 0 {
                (.ok, nodes(watched, "is up", "are up"))
            } else {
                (.waiting, all > 0 ? "Every node is paused or said goodbye" : "No node has sent a heartbeat yet")
            }
    }

    /// Adds the problems that it does not tell of yet. They matter most while all nodes seem up, because that may not be true, or
    /// because the next failure may reach no one.
    package mutating func mention(_ problems: [Problem]) {
        guard !problems.isEmpty else { return }
        let untold = problems.filter {
            $0.kind != Problem.Kind.incident.rawValue && $0.kind != Problem.Kind.hold.rawValue
        }
        if let first = untold.first {
            let more = untold.count > 1 ? ", and \(counted(untold.count - 1, "further problem"))" : ""
            let cannotJudge = first.kind == Problem.Kind.overload.rawValue && severity == .ok
            text = (cannotJudge ? "No node can be judged" : text) + "; \(first.brief)\(more)"
        }
        if severity != .outage { severity = .warning }
    }
}

/// The open incidents, in a bounded size.
package struct OpenIncidents: Codable, Hashable, Sendable {
    package let count: Int
    /// Silenced ones come last. Otherwise those with more nodes come first, and then the newer ones.
    package var worst: [Incident]

    private static let maxListed = 20

    package init(_ open: [Incident] = []) {
        func rank(_ index: Int) -> (Int, Int, Int64) {
            (open[index].isSilenced ? 0 : 1, open[index].count, open[index].began.unixNanoseconds)
        }
        count = open.count
        worst = open.indices.sorted { rank($0) > rank($1) }.prefix(Self.maxListed).map { open[$0] }
    }
}

extension Double {
    /// Seconds as a person says them: `42 s`, `9 min`, `2 h 5 min`, `1 d 12 h`. Below a minute, as `formattedDuration`.
    package var spokenDuration: String {
        guard self >= 59.95, self < 1e15 else { return formattedDuration }
        let (minutes, hours) = (Int64((self / 60).rounded()), Int64((self / 3600).rounded()))
        let parts =
            minutes < 24 * 60 ? [(minutes / 60, "h"), (minutes % 60, "min")] : [(hours / 24, "d"), (hours % 24, "h")]
        return parts.filter { $0.0 > 0 }.map { "\($0) \($1)" }.joined(separator: " ")
    }
}
