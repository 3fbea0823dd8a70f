import PhiAccrual
import PhiTestSupport
import Testing

/// The timeouts are about 3 s and 5 s.
@Suite struct `The suspicion of a node whose connection stays closed` {
    private static let names = (0..<6).map(String.init)

    private func nodes(onClose: TimeoutBound = .intervals(2)) throws -> ConnectedNodes {
        let levels = [Level.suspect(), try Level(name: "evict", policy: .phi(24))]
        return ConnectedNodes(Self.names, levels: levels, floor: 0.4, onClose: onClose)
    }

    /// What is left of the grace of the node `0` in its suspicions, by level.
    private func graces(_ nodes: ConnectedNodes) -> [Int64?] {
        var watch = nodes.watch
        watch.advanceIdeally(before: nodes.now + .seconds(100))
        return watch.events.compactMap { event -> Evidence? in
            guard case .transition(let change) = event, change.node.name == "0" else { return nil }
            return change.evidence
        }.map(\.graceLeft)
    }

    @Test(arguments: ["unreliable", "shared", "one address", "many"])
    func `has evidence at each level, even if the closing shortens no timeout`(reason: String) throws {
        var nodes = try nodes()
        let deadlines = [0, 1].map { nodes.watch.deadline("0", level: $0) }
        switch reason {
        case "unreliable": nodes.close("0", at: nodes.now, isReliable: false)
        case "shared": nodes.close("0", "1", at: nodes.now, isShared: true)
        case "one address": for name in Self.names.prefix(3) { nodes.close(name, at: nodes.now, peer: 1) }
        default: for name in Self.names { nodes.close(name, at: nodes.now) }
        }
        #expect([0, 1].map { nodes.watch.deadline("0", level: $0) } == deadlines)
        #expect(graces(nodes) == [0, 0])
    }

    @Test func `has what is left of two seconds`() throws {
        var nodes = try nodes()
        nodes.close("0", at: try #require(nodes.watch.deadline("0")) - .milliseconds(500), isReliable: false)
        #expect(graces(nodes).first == .milliseconds(1500))
    }

    @Test(arguments: [false, true]) func `has what is left of an accepted grace`(isLate: Bool) throws {
        var nodes = try nodes(onClose: .time(.seconds(30)))
        let closedAt = isLate ? try #require(nodes.watch.deadline("0")) : nodes.now
        nodes.watch.advance(to: closedAt)
        let evictedAt = nodes.watch.deadline("0", level: 1)
        nodes.close("0", at: closedAt)
        if isLate { #expect(nodes.watch.deadline("0", level: 1) == evictedAt) }
        let due = try #require(nodes.watch.deadline("0", level: isLate ? 1 : 0))
        #expect(graces(nodes).first == closedAt + .seconds(30) - due)
    }

    @Test func `has none if the closing is its cause`() throws {
        var nodes = try nodes()
        nodes.close("0", at: nodes.now)
        #expect(graces(nodes) == [nil, 0])
    }

    @Test func `has none if the node was heard since`() throws {
        var nodes = try nodes()
        nodes.close("0", at: nodes.now, isReliable: false)
        nodes.live(seconds: 1, Self.names)
        #expect(graces(nodes) == [nil, nil])
    }

    @Test func `has none if closings are turned off`() throws {
        var nodes = try nodes(onClose: .never)
        nodes.close("0", at: nodes.now)
        #expect(graces(nodes) == [nil, nil])
    }

    @Test func `has none if the connection is a carrier's`() throws {
        var nodes = try nodes()
        nodes.carry(["0", "1"])
        nodes.close("0", "1", at: nodes.now, isShared: true)
        #expect(graces(nodes) == [nil, nil])
    }

    @Test(arguments: [false, true]) func `has it behind a carrier of only this node, if the closing is accepted`(
        isAccepted: Bool
    ) throws {
        var nodes = try nodes(onClose: .time(.seconds(30)))
        nodes.carry(["0"])
        nodes.close("0", at: nodes.now, isReliable: isAccepted)
        #expect(graces(nodes).first.map { $0 != nil } == isAccepted)
    }
}
