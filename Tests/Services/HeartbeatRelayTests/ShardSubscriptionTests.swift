import PhiAccrual
import PhiEvents
import PhiTestSupport
import PhiZeroMQ
import Testing

@testable import HeartbeatPublisher

@Suite struct `A node whose detector watches one shard` {
    @Test func `knows whether that is its own`() throws {
        let detector = try Socket(.subscribe, in: Context())
        try detector.subscribe(to: HeartbeatFrame.magic + [7])
        var sender = try HeartbeatSender(connect: [try detector.bind(to: "tcp://127.0.0.1:*")], bind: [])
        _ = try repeatedly {
            // A socket sends its subscriptions while it is used.
            _ = try detector.receiveMultipart()
            try sender.update(at: 0)
            return sender.hasSubscribers
        }
        let isWanted = [7, 8].map { sender.hasSubscribers(for: NodeKey(rawValue: $0 << 56)) }
        #expect(isWanted == [true, false])
    }
}
