/// The sender that speaks for a node, as of its newest accepted heartbeat.
package struct AcceptedSender: Sendable {
    fileprivate let newest: AcceptedNumber
    package let life: UInt32
    /// The number of heartbeats under the node's name that were discarded so far.
    package let discarded: Int64

    package var incarnation: UInt32 { newest.incarnation }
    package var sequence: UInt32 { newest.sequence }

    /// Whether a heartbeat that arrived between an earlier state and this one is known to come from this sender.
    package func hasSent(_ heartbeat: Heartbeat, after earlier: AcceptedSender) -> Bool {
        guard heartbeat.incarnation == incarnation else { return false }
        if discarded == earlier.discarded { return true }
        return heartbeat.sequence == sequence && heartbeat.sent != nil && heartbeat.sent == newest.sent
    }
}

extension Detector {
    /// Returns nil for a node that has no name yet, or was not heard.
    package func sender(of key: NodeKey) -> AcceptedSender? {
        guard let slot = nodes.slot(of: key), nodes[slot].state.phase != .new else { return nil }
        guard nodes.coldStates[slot].identity != nil else { return nil }
        return AcceptedSender(
            newest: nodes[slot].newest, life: nodes.coldStates[slot].life,
            discarded: nodes.coldStates[slot].senders.discarded)
    }
}
