import PhiAccrual
import PhiEvents
import PhiReceivingService

/// Reads from frames which connection each node uses, and tells the detector of carriers and of closed connections.
struct ConnectionIntake {
    typealias ConnectionID = Connections.ConnectionID

    /// A gossip agent passes on the heartbeats of the other agents within the process, without a descriptor.
    private static let ofAgent = ConnectionID(socket: 1, descriptor: -1)

    var table = Connections()
    private var handshakes = CarrierHandshakes()
    /// Whether the thread that sends within this process is a gossip agent. The detector's own prober is no carrier.
    private let hasAgent: Bool

    init(agent: NodeIdentity?, _ access: AccessControl) {
        hasAgent = agent != nil
        table.carrier = { sender in
            if sender.address == nil, let agent { return Carrier(agent: agent) }
            return access.carrier(withKey: sender.key, at: sender.address)
        }
    }

    private func connection(of message: borrowing some IncomingFrame & ~Copyable, from socket: Int) -> ConnectionID? {
        guard let descriptor = message.sourceFileDescriptor else { return hasAgent ? Self.ofAgent : nil }
        return ConnectionID(socket: socket, descriptor: descriptor)
    }

    /// Any frame shows that its sender runs.
    mutating func noteFrame(_ message: borrowing some IncomingFrame & ~Copyable, from socket: Int) {
        if let id = connection(of: message, from: socket) { table.carriers.noteFrame(at: id) }
    }

    /// A frame has named a node that is no job. The fleet is not changed: `inout` saves a copy.
    ///
    /// - Parameter hasTarget: Whether the frame names the target of a probe. That is how a prober before version 0.9 declares itself.
    /// - Returns: Whether another process has sent it, through a connection that the node was not known to use.
    mutating func note(
        _ key: NodeKey, namedIn message: borrowing some IncomingFrame & ~Copyable, from socket: Int, hasKeys: Bool,
        hasTarget: Bool,
        in fleet: inout WatchedFleet
    ) -> Bool {
        guard let id = connection(of: message, from: socket) else {
            noteOtherWay(of: key, in: &fleet)
            return false
        }
        table.carriers.noteFrame(at: id)
        let isDeclaring = hasTarget && !table.carriers.contains(id)
        guard isDeclaring || !table.isKnown(key, at: id) else { return false }
        var sender = self.sender(of: message, naming: key, at: id, hasKeys: hasKeys)
        if hasTarget { sender.isCarrier = true }
        table.note(key, at: id, from: sender)
        return sender.address != nil
    }

    mutating func note(
        pingOf job: NodeKey, in message: borrowing some IncomingFrame & ~Copyable, at id: ConnectionID, hasKeys: Bool
    ) {
        let sender = self.sender(of: message, naming: job, at: id, hasKeys: hasKeys)
        table.note(pingOf: job, at: id, from: sender)
    }

    private mutating func sender(
        of message: borrowing some IncomingFrame & ~Copyable, naming key: NodeKey, at id: ConnectionID, hasKeys: Bool
    ) -> Connections.Sender {
        guard id != Self.ofAgent else { return Connections.Sender(isCarrier: true) }
        return Connections.Sender(
            address: message.property("Peer-Address") ?? "localhost", key: hasKeys ? message.peer?.key : nil,
            isCarrier: handshakes.declaresCarrier(message, naming: key, at: id))
    }

    /// A node is heard by HTTP, or by the detector's own probes.
    mutating func noteOtherWay(of key: NodeKey, in fleet: inout WatchedFleet) {
        guard fleet.detector.hasCarrier(key) else { return }
        table.forget(key)
        table.carriers.note(key, at: nil)
    }

    /// The detector is given a closed connection in the next turn, after everything that was sent through it has been received.
    mutating func apply(
        _ changes: [Connections.Change], to fleet: inout WatchedFleet, isDrained: Bool, isReliable: Bool,
        at now: Instant
    ) {
        handshakes.note(changes)
        let closed = table.update(after: changes, isDrained: isDrained, at: now) { fleet.detector.knows($0) }
        for report in table.carriers.dequeue(at: now, hasCarrier: { fleet.detector.hasCarrier($0) }) {
            fleet.apply(.carrier(report, at: now))
        }
        for (node, peer) in table.moved { fleet.note(peer, of: node) }
        for var connection in closed {
            connection.isReliable = isReliable
            fleet.apply(.closing(connection, at: now))
        }
    }
}
