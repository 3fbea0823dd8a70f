import PhiAccrual
import PhiEvents

/// A planned absence of a node, or of all nodes of a selection, also of those that appear while it lasts.
package struct PauseRequest: Hashable, Sendable {
    package let target: NodeTarget
    /// Whether it ends earlier, with the third heartbeat after the node's next start.
    package let endsWhenHeard: Bool
    /// Whether the nodes are suspected as usual, and only their alerts wait.
    package let isAlertsOnly: Bool
    /// Whether the node pauses itself for a long step of its work. It then stays a member.
    package let isOwn: Bool
    package let duration: Duration
    /// The reason, for people; may be empty.
    package let reason: String

    /// Maximum duration. A forgotten pause is worse than one that must be set again.
    package static let maxDuration: Duration = .seconds(366 * 86_400)
    /// In bytes; the reason is part of events.
    package static let maxReasonLength = 200

    /// - Throws: `.malformed` if the duration is not above 0 or is longer than `maxDuration`, or if the reason is too long
    ///   or contains control characters.
    package init(
        _ node: NodeIdentity, for duration: Duration, reason: String = ""
    ) throws(ControlError) { try self.init(.node(node), for: duration, reason: reason) }

    package init(
        _ target: NodeTarget, for duration: Duration, endsWhenHeard: Bool = false, isAlertsOnly: Bool = false,
        isOwn: Bool = false, reason: String = ""
    ) throws(ControlError) {
        if isOwn, case .all = target {
            throw ControlError(.malformed, "a node can pause only itself: send \"own\" together with \"node\"")
        }
        guard !endsWhenHeard || !isAlertsOnly else {
            throw ControlError(.malformed, "a pause of alerts cannot last until a node is heard: give it an end")
        }
        guard duration > .zero, duration <= Self.maxDuration else {
            throw ControlError(
                .malformed,
                "invalid pause of \(duration.nanoseconds.seconds) s: the duration must be above 0 s and at most 366 days"
            )
        }
        guard reason.utf8.count <= Self.maxReasonLength else {
            throw ControlError(
                .malformed,
                "invalid reason (\(reason.utf8.count) bytes): the maximum is \(Self.maxReasonLength) bytes")
        }
        guard reason.escapingControls == reason else {
            throw ControlError(
                .malformed,
                "invalid reason \"\(reason.escapingControls)\": it contains control characters; write one line of text")
        }
        (self.target, self.duration, self.reason, self.endsWhenHeard) = (target, duration, reason, endsWhenHeard)
        self.isAlertsOnly = isAlertsOnly
        self.isOwn = isOwn
    }

    /// The same request, with the name of its key at the end of the reason.
    package func signed(by name: String) throws(ControlError) -> PauseRequest {
        let author = reason.isEmpty ? "by key \(name)" : ", by key \(name)"
        return try PauseRequest(
            target, for: duration, endsWhenHeard: endsWhenHeard, isAlertsOnly: isAlertsOnly, isOwn: isOwn,
            reason: reason.cut(to: Self.maxReasonLength - author.utf8.count) + author)
    }
}
