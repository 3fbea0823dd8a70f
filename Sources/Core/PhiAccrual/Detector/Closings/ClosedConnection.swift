/// A connection that closed, with what its shell knows about it.
///
/// The kernel closes the connections of a killed process within a millisecond. A proxy that restarts, or a router that
/// forgets its connections, closes those of living nodes. `ClosingEvidence` decides which of them it was.
package struct ClosedConnection: Hashable, Sendable {
    /// The nodes that were heard last through this connection.
    package var nodes: [NodeKey]
    /// Whether more than one node was ever heard through it, as through that of a relay.
    package var isShared: Bool
    /// A number for the address of the peer, equal for equal addresses; nil if the address is unknown.
    package var peer: UInt64?
    /// Whether the detector received normally when it read that the connection closed, as `SelfObservation` decides.
    /// The connections of a socket that the detector has closed itself are not reported at all.
    package var isReliable: Bool

    package init(nodes: [NodeKey], isShared: Bool = false, peer: UInt64? = nil, isReliable: Bool = true) {
        (self.nodes, self.isShared, self.peer, self.isReliable) = (nodes, isShared, peer, isReliable)
    }
}

/// What a closed connection says about the silence of one of its nodes.
enum ClosingKind: UInt8, Sendable {
    // Stored.
    /// The node closed its own connection, over a path that worked.
    case own = 0
    /// It carried other nodes, too.
    case shared = 1
    /// The path may have failed before.
    case late = 2
}
