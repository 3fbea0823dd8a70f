import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A connection that closes after the suspicion` {
    private static let names = (0..<8).map(String.init)

    /// Only the first node is suspected.
    private func nodes(onClose: TimeoutBound = .intervals(2)) -> ConnectedNodes {
        var nodes = ConnectedNodes(Self.names, onClose: onClose)
        nodes.live(seconds: 60, Array(Self.names.dropFirst()))
        return nodes
    }

    @Test func `gives one notice in each silence`() {
        var nodes = nodes()
        for _ in 0..<2 {
            #expect(nodes.close("0", at: nodes.now) == [.notice(.connectionClosed, at: nodes.now)])
            #expect(nodes.close("0", at: nodes.now).isEmpty)
            nodes.live(seconds: 60, Self.names)
            nodes.live(seconds: 60, Array(Self.names.dropFirst()))
        }
    }

    @Test(arguments: ["accepted", "unreliable", "shared", "many", "paused"])
    func `gives the notice with the accepted grace, or with two seconds`(reason: String) {
        var nodes = nodes(onClose: .time(.seconds(7)))
        let now = Instant(nanoseconds: nodes.now)
        if reason == "many" { for name in Self.names.dropFirst() { nodes.close(name, at: nodes.now) } }
        if reason == "paused" {
            nodes.apply(.pause(.named("0"), until: now + .seconds(9), reason: "", endsWhenHeard: false, at: now))
        }
        let connection = ClosedConnection(
            nodes: [.named("0")], isShared: reason == "shared", isReliable: reason != "unreliable")
        var events: [Event] = []
        nodes.watch.detector.close(connection, at: now, into: &events)
        let graces: [Int64?] = events.map { if case .notice(let notice) = $0 { notice.grace } else { nil } }
        #expect(graces == [.seconds(reason == "accepted" ? 7 : 2)])
    }

    @Test func `gives none if closings are turned off`() {
        var nodes = nodes(onClose: .never)
        #expect(nodes.close("0", at: nodes.now).isEmpty)
    }

    @Test func `gives none if it is a carrier's`() {
        var nodes = nodes()
        nodes.carry(["0", "1"])
        #expect(nodes.close("0", "1", at: nodes.now, isShared: true).isEmpty)
    }
}
