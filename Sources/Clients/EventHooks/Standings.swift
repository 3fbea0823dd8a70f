import PhiAccrual
import PhiEvents

/// Whether an event still says what is true.
package enum Standing: Hashable, Sendable {
    case holds
    /// The node is still suspected, but it is paused, or is heard and not trusted yet. The suspicion may hold again.
    case suspended
    /// No detector can tell at present.
    case unknown
    /// The node has had another verdict since. A node that is dropped for its silence, or for lack of room, keeps its suspicion.
    case over
}

/// Knows the standing of each transition that waits for its command. Pure.
///
/// It follows all events, wanted or not, but keeps only the nodes for which a command waits.
struct Standings: Sendable {
    private struct Node {
        /// By level, the present verdict, and the number of the event with which it began.
        var verdicts: [String: (verdict: Verdict, since: Int)] = [:]
        var isHeardAgain = false
        var waiting = 0
    }
    private var nodes: [FeedTopic: Node] = [:]
    private var count = 0

    /// - Parameter isFollowed: Whether a command waits for the event, until `release`.
    /// - Returns: The number of the event.
    mutating func note(_ message: EventMessage, isFollowed: Bool) -> Int {
        count += 1
        if isFollowed { nodes[message.subject, default: Node()].waiting += 1 }
        guard var node = nodes[message.subject] else { return count }
        if case .transition(let change) = message, change.replaces(node.verdicts[change.level]?.verdict) {
            node.verdicts[change.level] = (change.to, count)
            if change.to == .suspected { node.isHeardAgain = false }
        }
        if case .heardAgain = message.meaning { node.isHeardAgain = true }
        if case .silentAgain = message.meaning { node.isHeardAgain = false }
        nodes[message.subject] = node
        return count
    }

    mutating func release(_ message: EventMessage) {
        nodes[message.subject]?.waiting -= 1
        if nodes[message.subject]?.waiting == 0 { nodes[message.subject] = nil }
    }

    /// Nil for a notice, which says what happened, and nothing about the present.
    func standing(of message: EventMessage, numbered number: Int) -> Standing? {
        guard case .transition(let change) = message, let node = nodes[message.subject],
            let present = node.verdicts[change.level]
        else { return nil }
        if present.since > number { return .over }
        return change.to == .suspected && node.isHeardAgain ? .suspended : .holds
    }
}

extension TransitionMessage {
    fileprivate func replaces(_ verdict: Verdict?) -> Bool {
        let isDropped = to == .forgotten && !isForgottenByOperator
        return to != verdict && !(isDropped && verdict == .suspected)
    }
}

extension EventMessage {
    /// The node or group that the event is about, at any level.
    var subject: FeedTopic { FeedTopic(level: nil, group: scopeName.group, node: scopeName.node) }

    var scopeName: (group: String?, node: String?) {
        switch self {
        case .transition(let transition): (transition.group, transition.node)
        case .notice(let notice): (notice.group, notice.node)
        }
    }
}
