import PhiAccrual
import Testing

@testable import PhiDetectorService

@Suite struct `The table of connections` {
    private let a = NodeKey(rawValue: 1)
    private let b = NodeKey(rawValue: 2)
    private let c = NodeKey(rawValue: 3)
    private let first = Connections.ConnectionID(socket: 0, descriptor: 7)
    private let second = Connections.ConnectionID(socket: 1, descriptor: 7)
    private var connections = Connections()

    /// One turn of the detector loop: announcements are received, and then changes are read.
    private mutating func turn(
        _ announced: [(NodeKey, Connections.ConnectionID)] = [], _ changes: Connections.Change...,
        isDrained: Bool = true
    ) -> [ClosedConnection] {
        turn(announced, changes, isDrained: isDrained)
    }

    private mutating func turn(
        _ announced: [(NodeKey, Connections.ConnectionID)], _ changes: [Connections.Change], isDrained: Bool = true
    ) -> [ClosedConnection] {
        for (key, id) in announced where !connections.isKnown(key, at: id) {
            connections.note(key, at: id, from: Connections.Sender(address: "10.0.0.\(id.socket)"))
        }
        return connections.update(after: changes, isDrained: isDrained)
    }

    @Test mutating func `returns no connection that a reset of its socket has closed`() {
        _ = turn([(a, first), (b, second)], .opened(first), .opened(second))
        connections.removeAll(at: first.socket)
        let closed = turn([], .closed(first), .closed(second)) + turn()
        #expect(closed.map(\.nodes) == [[b]])
    }

    @Test mutating func `names the four largest connections of those with a thousand nodes`() {
        func open(_ descriptor: Int32, nodes: UInt64) {
            let id = Connections.ConnectionID(socket: 0, descriptor: descriptor)
            _ = turn((0..<nodes).map { (NodeKey(rawValue: UInt64(descriptor) << 32 | $0), id) }, [])
        }
        open(1, nodes: 999)
        open(2, nodes: 1000)
        #expect(connections.largest == [2])
        for descriptor in 3...6 as ClosedRange<Int32> { open(descriptor, nodes: 1010 - UInt64(descriptor)) }
        #expect(connections.largest == [3, 4, 5, 6])
        _ = turn([], .closed(.init(socket: 0, descriptor: 4)))
        #expect(connections.largest == [3, 5, 6, 2])
        connections.forget(NodeKey(rawValue: 2 << 32))
        #expect(connections.largest == [3, 5, 6])
    }

    @Test mutating func `returns a closed connection with its nodes, once, after what it carried was received`() {
        let before = [
            turn([], .opened(first)), turn([(a, first)]), turn([], .closed(first)), turn(isDrained: false),
        ]
        #expect(before == [[], [], [], []])
        #expect(connections.hasClosed)
        let closed = turn()
        #expect(closed.map(\.nodes) == [[a]])
        #expect(closed.map(\.isShared) == [false])
        #expect(!connections.hasClosed)
        let after = turn()
        #expect(after == [])
    }
    @Test mutating func `includes a node whose only heartbeat came just before the closing`() {
        _ = turn([(a, first)], .opened(first), .closed(first))
        let closed = turn()
        #expect(closed.map(\.nodes) == [[a]])
    }
    @Test mutating func `follows a node to another connection, and forgets a node`() {
        _ = turn([(a, first)])
        _ = turn([(a, second), (b, second)])
        connections.forget(b)
        _ = turn([], .closed(first), .closed(second))
        let closed = turn()
        #expect(closed.map(\.nodes) == [[], [a]])
    }
    @Test mutating func `leaves out a node that came back through another connection`() {
        _ = turn([(a, first)])
        _ = turn([], .closed(first))
        let closed = turn([(a, second)])
        #expect(closed.map(\.nodes) == [[]])
    }
    @Test mutating func `knows that a connection carried several nodes, even if only one is left`() {
        _ = turn([(a, first)])
        _ = turn([(b, first)])
        _ = turn([(a, second)])
        _ = turn([], .closed(first), .closed(second))
        let closed = turn()
        #expect(closed.map(\.isShared) == [true, false])
    }
    @Test mutating func `gives connections of one address the same number`() {
        let others = (8...9).map { Connections.ConnectionID(socket: 0, descriptor: $0) }
        _ = turn([(a, first), (b, others[0]), (c, second)])
        _ = turn([], .closed(first), .closed(others[0]), .closed(second))
        let peers = turn().map(\.peer)
        #expect(peers[0] == peers[1] && peers[0] != peers[2] && peers[0] != nil)
    }

    @Test mutating func `keeps a bounded number of closed connections while heartbeats wait to be received`() {
        for number in 0..<Connections.maxClosed + 5 {
            let id = Connections.ConnectionID(socket: 0, descriptor: Int32(number))
            _ = turn([(NodeKey(rawValue: UInt64(number)), id)], isDrained: false)
            _ = turn([], .closed(id), isDrained: false)
        }
        #expect(turn().count == Connections.maxClosed)
    }

    /// Nodes connect, are killed, and the next one gets the same descriptor. The detector sees all of it in any number of
    /// turns.
    @Test(arguments: 0..<64) mutating func `never blames a node for the connection before its own`(turns: Int) {
        var closed: [ClosedConnection] = []
        func isPause(_ place: Int) -> Bool { turns & 1 << place != 0 }
        var (announced, changes): ([(NodeKey, Connections.ConnectionID)], [Connections.Change]) = ([], [])
        for (number, key) in [a, b, c].enumerated() {
            changes.append(.opened(first))
            if isPause(2 * number) {
                closed += turn(announced, changes)
                (announced, changes) = ([], [])
            }
            announced.append((key, first))
            if isPause(2 * number + 1) {
                closed += turn(announced, changes)
                (announced, changes) = ([], [])
            }
            if key != c { changes.append(.closed(first)) }
        }
        closed += turn(announced, changes)
        for _ in 0..<2 { closed += turn() }
        #expect(closed.allSatisfy { !$0.nodes.contains(c) && !$0.isShared && $0.nodes.count <= 1 })
        // Nothing is lost if each change is read in its own turn.
        if turns == 63 { #expect(closed.map(\.nodes) == [[a], [b]]) }
        // The living node is known again at its next announcement.
        _ = turn([(c, first)])
        _ = turn([], .closed(first))
        #expect(turn().last?.nodes == [c])
    }
}
