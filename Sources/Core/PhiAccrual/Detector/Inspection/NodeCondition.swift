/// A node's state as the live page and `phi top` put it to a person.
package enum NodeCondition: Int, CaseIterable, Sendable {
    /// Trusted or learning, and suspected when its timeout ends.
    case up
    /// Heard, but its interval is unknown, so no silence makes it suspected.
    case withoutTimeout
    /// By a level before the last one.
    case suspected
    /// The last level suspects it, or it is a job that has failed or missed a run.
    case down
    case held, paused, new, left
}

extension Detector {
    /// - Parameter glance: Taken since the last change of the detector.
    @specialized(where Model == AdaptiveModel)
    @specialized(where Model == NormalModel)
    package func condition(of glance: NodeGlance) -> NodeCondition {
        switch glance.state {
        case .trusted, .learning: glance.timeout == nil ? .withoutTimeout : .up
        case .suspected where decisivePolicy(glance.slot, 0).origin.source == .job: .down
        case .suspected: nodes[glance.slot].state.isSuspected(atLevel: levelCount - 1) ? .down : .suspected
        case .held: .held
        case .paused: .paused
        case .new: .new
        case .left: .left
        }
    }
}
