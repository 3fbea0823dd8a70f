import PhiAccrual
import PhiEvents
import PhiPlatform
import PhiReceivingService
import Testing

extension Instant {
    /// Seconds since the beginning of a test.
    static func seconds(_ seconds: Int) -> Instant { Instant(nanoseconds: Int64(seconds) * 1_000_000_000) }
}

@Suite struct `The guard of connections` {
    private typealias Observation = ConnectionGuard.Observation

    private func observation(
        _ descriptor: Int32, at port: ServicePort = .heartbeats, received: Int = 0, confirmed: Int = 0,
        unconfirmed: Int = 0
    ) -> Observation {
        Observation(
            TCPConnection(
                descriptor: descriptor, localPort: 7710, peer: [UInt64(descriptor), 0, 0, 0],
                bytesReceived: UInt64(received), bytesConfirmed: UInt64(confirmed), bytesUnconfirmed: unconfirmed),
            at: port)
    }
    private let enough = ConnectionGuard.Memory(resident: 50_000_000, limit: 100_000_000)
    private func short(_ delivered: [Int32: Int] = [:]) -> ConnectionGuard.Memory {
        ConnectionGuard.Memory(resident: 200_000_000, limit: 100_000_000, delivered: delivered)
    }
    private func descriptors(_ decision: ConnectionGuard.Decision) -> [Int32] {
        decision.cuts.map(\.connection.descriptor).sorted()
    }

    @Test func `ends a connection whose messages never end, once memory is short`() {
        var guardian = ConnectionGuard(maxConnections: 100, maxSubscriptions: 1000)
        // The first is a relay: what it sends is delivered. The second sends less, and nothing of it arrives.
        for second in 0..<5 {
            let observations = [
                observation(1, received: second * 10_000_000), observation(2, received: second * 2_000_000),
            ]
            let decision = guardian.check(observations, enough, at: .seconds(second))
            #expect(decision.cuts.isEmpty && decision.reset == nil)
        }
        #expect(!guardian.isShort)
        // Bytes are not counted before memory is short.
        _ = guardian.check(
            [observation(1, received: 50_000_000), observation(2, received: 10_000_000)], short(), at: .seconds(5))
        #expect(guardian.isShort)
        let decision = guardian.check(
            [observation(1, received: 60_000_000), observation(2, received: 12_000_000)], short([1: 10_000_000]),
            at: .seconds(6))
        #expect(descriptors(decision) == [2])
        #expect(decision.cuts.first?.reason == .memory)
    }

    @Test func `ends a connection that filled the memory and then fell silent`() {
        var guardian = ConnectionGuard(maxConnections: 100, maxSubscriptions: 1000)
        var cuts: [[Int32]] = []
        for second in 0..<4 {
            // The first is a node with a long life. The second sent the beginning of a message.
            let observations = [observation(1, received: 9_000_000 + 40 * second), observation(2, received: 5_000_000)]
            cuts.append(descriptors(guardian.check(observations, short([1: 40]), at: .seconds(second))))
        }
        #expect(cuts == [[], [], [2], [2]])
    }

    @Test func `ends connections of subscribers that do not read, the longest first`() {
        var guardian = ConnectionGuard(maxConnections: 100, maxSubscriptions: 1000)
        for second in 0..<4 {
            let observations = [
                observation(1, at: .events, confirmed: 1000 * second, unconfirmed: 500),  // reads
                observation(2, at: .events, confirmed: 1000, unconfirmed: 500),
                observation(3, at: .control, confirmed: 1000, unconfirmed: second >= 2 ? 500 : 0),
            ]
            let decision = guardian.check(observations, enough, at: .seconds(second))
            #expect(decision.cuts.isEmpty)
        }
        let observations = [
            observation(1, at: .events, confirmed: 9000, unconfirmed: 500),
            observation(2, at: .events, confirmed: 1000, unconfirmed: 500),
            observation(3, at: .control, confirmed: 1000, unconfirmed: 500),
        ]
        let one = ConnectionGuard.Memory(resident: 100_200_000, limit: 100_000_000)
        let (first, second) = (
            guardian.check(observations, one, at: .seconds(4)), guardian.check(observations, short(), at: .seconds(4))
        )
        #expect(descriptors(first) == [2])
        #expect(descriptors(second) == [2, 3])
    }

    @Test func `ends a connection that sends more than its subscriptions may take`() {
        var guardian = ConnectionGuard(maxConnections: 100, maxSubscriptions: 100)
        let few = observation(1, at: .events, received: 100 * 272)
        let many = observation(2, at: .events, received: 200 * 272)
        let decision = guardian.check([few, many], enough, at: .seconds(1))
        #expect(descriptors(decision) == [2])
        #expect(decision.cuts.first?.reason == .subscriptions)
    }

    @Test func `allows a subscriber what it may have sent since the check before`() {
        var guardian = ConnectionGuard(maxConnections: 100, maxSubscriptions: 100)
        _ = guardian.check([], enough, at: .seconds(0))
        let subscribers = [
            observation(1, at: .events, received: 150_000), observation(2, at: .events, received: 250_000),
        ]
        #expect(descriptors(guardian.check(subscribers, enough, at: .seconds(180))) == [2])
    }

    @Test func `refuses connections at the limit, and keeps those that are known`() {
        var guardian = ConnectionGuard(maxConnections: 20, maxSubscriptions: 1000)
        let known = (1...15).map { observation(Int32($0), received: 1000) }
        _ = guardian.check(known, enough, at: .seconds(0))
        let strangers = (101...110).map { observation(Int32($0), received: 91) }
        let refused = guardian.check(known + strangers, enough, at: .seconds(1))
        #expect(descriptors(refused).count == 5 && descriptors(refused).allSatisfy { $0 > 100 })
        #expect(!guardian.isAccepting)
        // Those that never send a heartbeat lose their place to others.
        let idle = (101...105).map { observation(Int32($0), received: 91) }
        let dropped = guardian.check(known + idle, enough, at: .seconds(12))
        #expect(descriptors(dropped) == [101, 102, 103, 104, 105])
        let last = guardian.check(known, enough, at: .seconds(13))
        #expect(last.cuts.isEmpty)
        #expect(guardian.isAccepting)
    }

    @Test func `has the socket bound anew if ending connections does not help`() {
        var guardian = ConnectionGuard(maxConnections: 1000, maxSubscriptions: 1000)
        // Each of many connections holds back too little to be conspicuous.
        var resets: [Int] = []
        for second in 0..<20 {
            let observations = (1...100).map { observation(Int32($0), received: 30_000 * second) }
            let decision = guardian.check(observations, short(), at: .seconds(second))
            #expect(decision.cuts.isEmpty)
            if decision.reset == ServicePort.heartbeats { resets.append(second) }
        }
        #expect(resets == [5, 10, 15])
    }
}
