import PhiAccrual

/// What the notices `away` and `back` say: at which levels a node is no member, although a pause spares it the suspicion.
package struct AbsenceChange: Hashable, Sendable {
    /// The node is away at so many levels, from the first one on. It is 0 if the node is back.
    package var awayLevels: Int
    /// So many levels suspect the node anyway.
    package var suspectedLevels: Int
    package var incarnation: UInt32
    package var life: UInt32?

    package init(awayLevels: Int, suspectedLevels: Int, incarnation: UInt32, life: UInt32?) {
        self.awayLevels = awayLevels
        self.suspectedLevels = suspectedLevels
        self.incarnation = incarnation
        self.life = life
    }
}

extension NoticeMessage {
    /// - Parameter levels: The names of all levels.
    package init(
        _ change: AbsenceChange, of node: NodeIdentity, labels: [String: String], levels: [String],
        at place: EventPosition
    ) {
        self.init(.absence(change), about: node, at: place)
        self.labels = labels
        guard let level = levels.prefix(change.awayLevels).last else {
            explanation = "The node was away in a pause, and is heard again."
            return
        }
        explanation =
            "The node is no member at the level \(level), because it has fallen silent. Its pause spares it the suspicion."
    }
}
