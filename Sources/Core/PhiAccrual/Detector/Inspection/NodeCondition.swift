/// A node's state as the live page and `phi top` put it to a person.
package enum NodeCondition: Int, CaseIterable, Sendable {
    /// Trusted or learning, and suspected when its timeout ends.
    case up
    /// Heard, but its interval is unknown, so no silence makes it suspected.
    case withoutTimeout
    /// A level suspects it, and it has no incident yet.
    case suspected
    /// It is suspected, and an incident says that it is down.
    case down
    case held, paused, new, left
}

extension NodeGlance {
    /// - Parameter downNodes: The nodes that incidents call down.
    package func condition(downNodes: Set<NodeKey>) -> NodeCondition {
        switch state {
        case .trusted, .learning: timeout == nil ? .withoutTimeout : .up
        case .suspected: downNodes.contains(key) ? .down : .suspected
        case .held: .held
        case .paused: .paused
        case .new: .new
        case .left: .left
        }
    }
}
