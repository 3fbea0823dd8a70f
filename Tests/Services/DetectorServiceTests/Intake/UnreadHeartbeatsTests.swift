import EventLoop
import HeartbeatProtocol
import PhiAccrual
import PhiClient
import PhiConfiguration
import Synchronization
import TestSupport
import Testing
import ZeroMQ

@testable import DetectorService

@Suite struct `A service with a large connection whose bytes stay unread` {
    private final class Flag: Sendable { let isSet = Atomic(false) }

    @Test func `suspects a silent node, but a second after its deadline at the earliest`() throws {
        let asked = Flag()
        let unread = SystemQueueReader { _ in
            asked.isSet.store(true, ordering: .relaxed)
            return 0..<1
        }
        let stage = try Stage(queueReader: unread) { $0.limits.newNodes = nil }
        defer { stage.service.stop() }
        var client = try ControlClient(endpoint: stage.control)
        let socket = try Socket(.publish, in: Context())
        try socket.connect(to: stage.heartbeats)
        // A PUB socket drops what it cannot send, so the test sends until the service knows the connection as a large one.
        for round in 0..<6000 as Range<UInt32> where !asked.isSet.load(ordering: .relaxed) {
            for number in 0..<1000 {
                let identity = try NodeIdentity(group: "fleet", name: "node-\(number)")
                let heartbeat = Heartbeat(
                    key: NodeKey(of: identity), sequence: round, announcedInterval: 3_600_000_000_000)
                try socket.send(HeartbeatFrame.encode(heartbeat, announcing: NodeAnnouncement(identity: identity)))
            }
            _ = try client.status(within: testTimeout)
        }

        var audience = try stage.audience(from: .snapshot)
        let publisher = try stage.publisher("edge-1")
        while try audience.next(of: "edge-1").to != .trusted {}
        publisher.stop()
        var suspicion = try audience.next(of: "edge-1")
        while suspicion.to != .suspected { suspicion = try audience.next(of: "edge-1") }
        #expect(WallClock.now - suspicion.place.at.unixNanoseconds > 990_000_000)
    }
}
