import PhiAccrual

/// Why an agent takes no part in its cluster.
package enum GossipIsolation: Hashable, Sendable {
    /// Nothing arrives: it reaches no agent, or none reaches it.
    case noMessages
    /// Messages of others arrive, but no answers. Answers go to the address that the agent advertises.
    case noAnswers
}

/// Whether the pushes of an agent are answered.
struct Reachability: Sendable {
    let start: Instant
    /// When another agent last sent something.
    private(set) var lastMessage: Instant
    private(set) var wasAnswered = false
    private var unanswered: (since: Instant, pushes: Int)?

    /// Both must be reached. Time alone would blame the network for a pause of the agent.
    private static let minTime: Duration = .seconds(10)
    private static let minPushes = 20

    init(at now: Instant) { (start, lastMessage) = (now, now) }

    mutating func notePush(at now: Instant) {
        unanswered = (unanswered?.since ?? now, min(Self.minPushes, (unanswered?.pushes ?? 0) + 1))
    }

    mutating func noteMessage(isAnswer: Bool, at now: Instant) {
        lastMessage = now
        guard isAnswer else { return }
        wasAnswered = true
        unanswered = nil
    }

    /// All other agents have left, so no answer is due.
    mutating func noteNoPeers() { if wasAnswered { unanswered = nil } }

    func isolation(at now: Instant) -> GossipIsolation? {
        guard let (since, pushes) = unanswered, pushes >= Self.minPushes, now - since >= Self.minTime else {
            return nil
        }
        return lastMessage - since > Self.minTime / 2 ? .noAnswers : .noMessages
    }
}
