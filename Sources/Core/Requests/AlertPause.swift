import PhiAccrual
import PhiEvents

/// A pause that spares only people. Its nodes are suspected as usual, and their alerts wait for its end.
package struct AlertPause: Hashable, Sendable {
    package let target: NodeTarget
    /// The nodes of the target for which an operator has ended the pause early.
    package let resumed: Set<NodeIdentity>
    package let until: Timestamp
    /// The time until the end, for a reader whose clock differs from that of the detector. It is 0 for a pause that has just ended.
    package var secondsLeft: Double
    package let reason: String

    package init(
        of target: NodeTarget, except resumed: Set<NodeIdentity> = [], until: Timestamp, secondsLeft: Double,
        reason: String = ""
    ) {
        self.target = target
        self.resumed = resumed
        self.until = until
        self.secondsLeft = secondsLeft
        self.reason = reason
    }

    package func covers(_ node: NodeIdentity, labels: [String: String]) -> Bool {
        target.contains(node, labels: labels) && !resumed.contains(node)
    }
}

extension AlertPause: Codable {
    private struct Fields: Codable {
        /// Either this is set, or the selection.
        var node: String?
        var selection: NodeSelection?
        var resumed: [String]?
        var until: Timestamp
        var secondsLeft: Double
        var reason: String

        enum CodingKeys: String, CodingKey {
            case node, selection, resumed, until, reason
            case secondsLeft = "seconds_left"
        }
    }

    package init(from decoder: any Decoder) throws {
        let fields = try Fields(from: decoder)
        let target = try fields.selection.map(NodeTarget.all) ?? .node(NodeIdentity(writtenAs: fields.node ?? ""))
        let resumed = try (fields.resumed ?? []).map { try NodeIdentity(writtenAs: $0) }
        self.init(
            of: target, except: Set(resumed), until: fields.until, secondsLeft: fields.secondsLeft,
            reason: fields.reason)
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = Fields(until: until, secondsLeft: secondsLeft, reason: reason)
        switch target {
        case .node(let node): fields.node = node.description
        case .all(let selection): fields.selection = selection
        }
        if !resumed.isEmpty { fields.resumed = resumed.map(\.description).sorted() }
        try fields.encode(to: encoder)
    }
}
