import PhiAccrual
import PhiEvents

/// What the caller does after a step of an agent.
package struct GossipEffects: Sendable {
    package enum Destination: Hashable, Sendable {
        /// A number in the agent's directory.
        case node(Int)
        case address(String)
    }
    package struct Envelope: Hashable, Sendable {
        package var to: Destination
        package var message: GossipMessage
    }
    /// A node's counter became newer.
    package struct Arrival: Hashable, Sendable {
        /// In the agent's directory.
        package var node: Int
        package var key: NodeKey
        package var counter: HeartbeatCounter
        /// Of the counter that it replaces.
        var formerVersion: UInt32
    }
    /// A peer has the same counter of a silent node.
    package struct Answer: Hashable, Sendable {
        var peer: NodeKey
        /// In the agent's directory.
        var node: Int
        var silence: GossipMessage.Silence
    }
    package var messages: [Envelope] = []
    /// They precede the arrivals of the same step.
    package var answers: [Answer] = []
    package var arrivals: [Arrival] = []
    /// They follow the arrivals of the same step.
    package var findings: [GossipFinding] = []
    package init() {}

    package mutating func removeAll() {
        messages.removeAll(keepingCapacity: true)
        answers.removeAll(keepingCapacity: true)
        arrivals.removeAll(keepingCapacity: true)
        findings.removeAll(keepingCapacity: true)
    }
}

package enum GossipFinding: Hashable, Sendable {
    /// Another agent is up under the name of this one.
    case duplicateName(generation: UInt32)
    /// A member was not heard since the agent learned of it. The detector expects it, and suspects it if that remains so.
    case expected(NodeAnnouncement)
    /// The member was heard, has left, or is forgotten.
    case expectedNoLonger(NodeIdentity)
}
