import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiTestSupport
import PhiZeroMQ
import Synchronization
import Testing

@testable import PhiDetectorService

@Suite struct `A service with a large connection whose bytes stay unread` {
    private final class Flag: Sendable { let isSet = Atomic(false) }

    @Test func `is overloaded, and suspects a silent node only after it has read them`() throws {
        let asked = Flag()
        let isStuck = Flag()
        let unread = SystemQueueReader { _ in
            asked.isSet.store(true, ordering: .relaxed)
            return isStuck.isSet.load(ordering: .relaxed) ? 0..<1 : nil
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
        isStuck.isSet.store(true, ordering: .relaxed)
        publisher.stop()
        try stage.shortenTimeouts()
        var isOverloaded = false
        while !isOverloaded {
            guard case .event(let event, _) = try #require(try audience.subscriber.next(timeout: testTimeout)) else {
                continue
            }
            switch event {
            case .notice(let notice): isOverloaded = notice.code == "overloaded"
            case .transition(let transition): #expect(transition.to != .suspected)
            }
        }
        isStuck.isSet.store(false, ordering: .relaxed)
        while try audience.next(of: "edge-1").to != .suspected {}
    }
}
