import PhiAccrual
import PhiEvents

/// What a program says about its node by calling a URL below `/heartbeat`. It lacks only the numbers of a heartbeat.
package struct HeartbeatCall: Hashable, Sendable {
    package var report: Heartbeat.Report
    package var node: NodeAnnouncement
    /// The announced interval, in nanoseconds; 0 if the call states none.
    package var interval: Int64
    /// Nil if the call names no life.
    package var incarnation: UInt32?
    package var reason: FailureReason?
    /// The address of the client.
    package var address: String?
    /// Whether the client is a proxy.
    package var isForwarded = false

    var peer: NodeAddresses.Peer? {
        address.map { NodeAddresses.Peer(address: $0, role: isForwarded ? .proxy : .caller) }
    }

    package init(
        _ report: Heartbeat.Report = .alive, of node: NodeAnnouncement, interval: Int64 = 0, life: String? = nil
    ) {
        self.report = report
        self.node = node
        self.interval = interval
        incarnation = life.map(Incarnation.named)
    }
}
