/// Planned absence: until it ends, a node's silence is no failure.
package struct Pause: Hashable, Sendable {
    /// When it began. The detector sets it, unless an earlier run did.
    package var began: Instant?
    package var until: Instant
    /// Free text for operators.
    package var reason: String
    /// Whether it ends earlier, with the third heartbeat after the node was away or was restarted.
    package var endsWhenHeard: Bool
    /// The node's life when it began, and heartbeats since it is back.
    var life: UInt32 = 0
    var heartbeats: UInt8 = 0

    package init(began: Instant? = nil, until: Instant, reason: String, endsWhenHeard: Bool = false) {
        (self.began, self.until, self.reason, self.endsWhenHeard) = (began, until, reason, endsWhenHeard)
    }
}
