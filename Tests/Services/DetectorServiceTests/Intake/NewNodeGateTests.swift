import PhiAccrual
import PhiConfiguration
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `The limit on new nodes` {
    private let stranger = Connections.ConnectionID(socket: 0, descriptor: 10)
    private let other = Connections.ConnectionID(socket: 0, descriptor: 11)

    /// How many of `count` nodes a connection may begin at an instant.
    private func admitted(
        _ count: Int, from id: Connections.ConnectionID, isRelay: Bool = false, by gate: inout NewNodeGate,
        at now: Instant
    ) -> Int {
        var sum = 0
        for _ in 0..<count where gate.admits(from: id, at: now, isRelay: { isRelay }) { sum += 1 }
        return sum
    }

    @Test func `counts few new nodes without checking them`() {
        var gate = NewNodeGate(ServiceConfiguration.NewNodeRate(), at: .seconds(0))
        gate.began(5000, at: .seconds(0))
        #expect(!gate.isChecking)
        gate.began(1, at: .seconds(0))
        #expect(gate.isChecking)
        gate.began(0, at: .seconds(1))
        #expect(!gate.isChecking)
    }

    @Test func `leaves room for others when one connection brings too many`() {
        var gate = NewNodeGate(ServiceConfiguration.NewNodeRate(), at: .seconds(0))
        gate.began(5001, at: .seconds(0))
        let first = admitted(100_000, from: stranger, by: &gate, at: .seconds(0))
        let others = admitted(1000, from: other, by: &gate, at: .seconds(0))
        let later = admitted(100_000, from: stranger, by: &gate, at: .seconds(1))
        #expect(first == 5000 && others == 1000 && later == 200)
        // It brings no more than its rate, even when there is room for all others again.
        var sum = 0
        for second in 2..<32 {
            gate.began(0, at: .seconds(second))
            #expect(gate.isChecking)
            sum += admitted(10_000, from: stranger, by: &gate, at: .seconds(second))
        }
        #expect(sum == 30 * 200)
    }

    @Test func `admits a hundred thousand nodes of a relay within a minute`() {
        var gate = NewNodeGate(ServiceConfiguration.NewNodeRate(), at: .seconds(0))
        gate.began(5001, at: .seconds(0))
        var sum = 5001
        for second in 0..<10 where sum < 100_000 {
            sum += admitted(100_000 - sum, from: stranger, isRelay: second > 2, by: &gate, at: .seconds(second))
        }
        #expect(sum == 100_000)
    }

    @Test func `admits all nodes if there is no limit`() {
        var gate = NewNodeGate(nil, at: .seconds(0))
        gate.began(1_000_000, at: .seconds(0))
        #expect(!gate.isChecking)
    }
}
