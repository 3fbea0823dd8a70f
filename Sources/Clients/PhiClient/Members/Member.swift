import PhiAccrual
import PhiEvents

/// One life of a node. It can be a key in a dictionary, and stays equal when its labels change.
public struct Member: Hashable, Sendable, CustomStringConvertible {
    let identity: NodeIdentity
    /// The node’s group.
    public var group: String { identity.group }
    /// The node’s name within its group.
    public var node: String { identity.name }
    /// Which of the node's lives this is. A detector that has lost its state counts anew, so compare whole members.
    public let life: UInt32
    /// The number of the node’s start, as `HeartbeatPublisher.incarnation` has it.
    public let incarnation: UInt32
    /// What the node has announced about itself, such as its address.
    public internal(set) var labels: [String: String]

    public var description: String { "\(identity) (life \(life))" }

    public static func == (a: Member, b: Member) -> Bool {
        a.identity == b.identity && a.life == b.life && a.incarnation == b.incarnation
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(identity)
        hasher.combine(life)
    }
}

extension Member {
    /// Makes a member, so that you can test your handler without a detector.
    /// - Throws: `InvalidName` if no node can have this group or name.
    public init(
        group: String, node: String, life: UInt32 = 1, incarnation: UInt32 = 0, labels: [String: String] = [:]
    ) throws {
        self.init(
            identity: try NodeIdentity(group: group, name: node), life: life, incarnation: incarnation, labels: labels)
    }
}

/// What a loop over `PhiMembers` receives.
public enum MemberChange: Hashable, Sendable {
    /// Why a member was lost. Later versions may have further reasons.
    public struct Reason: Hashable, Sendable, CustomStringConvertible {
        /// Its name, such as `suspected`.
        public let description: String

        /// The detector suspects the member. If that was wrong, the member joins again.
        public static let suspected = Reason(description: "suspected")
        /// Another life of the node has begun.
        public static let restarted = Reason(description: "restarted")
        /// The member has said goodbye.
        public static let left = Reason(description: "left")
        /// The detector no longer watches the node.
        public static let forgotten = Reason(description: "forgotten")
        /// The detector has lost its state, and has not heard the member since.
        public static let unheard = Reason(description: "unheard")
        /// The member no longer has the selected labels.
        public static let relabelled = Reason(description: "relabelled")
    }

    /// The member is up.
    case joined(Member)
    /// The member has other labels.
    case updated(Member)
    /// The member is gone. This comes before the next life of its node joins.
    case lost(Member, Reason)
    /// The view is up to date.
    case live
    /// The view may be out of date until the next `live`. The text says why.
    case stale(String)
}
