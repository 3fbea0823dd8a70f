import PhiAccrual
import PhiEvents

@testable import PhiDetectorService

/// The open connections of one process, and what waits in them.
struct SimulatedSockets {
    /// The first bytes of the keys to which it has subscribed.
    var shards: Set<UInt8>
    private(set) var connections: Set<SimulatedConnection> = []
    /// Those of the nodes that have one to themselves.
    var ownConnections: [NodeKey: SimulatedConnection] = [:]
    var connectionChanges: [Connections.Change] = []
    var frames: [SimulatedFrame] = []
    var calls: [CallInbox.Entry] = []
    /// Whether any call has come.
    var isCalled = false
    var pings: [PendingPing] = []
    var requests: [ReceivedRequest] = []

    init(shards: Set<UInt8>) { self.shards = shards }

    var hasHeartbeats: Bool { !frames.isEmpty || !calls.isEmpty || !pings.isEmpty || !connectionChanges.isEmpty }

    mutating func open(_ connection: SimulatedConnection) {
        connections.insert(connection)
        connectionChanges.append(.opened(connection.id))
    }

    mutating func close(_ connection: SimulatedConnection) {
        if connections.remove(connection) != nil { connectionChanges.append(.closed(connection.id)) }
    }

    mutating func receive(_ frame: SimulatedFrame) {
        guard frame.connection.map(connections.contains) ?? true else { return }
        let firstByte = frame.bytes.dropFirst(HeartbeatFrame.magic.count).first
        if shards.count == 256 || firstByte.map(shards.contains) == true { frames.append(frame) }
    }
}
