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

    @Test func `gives none if it is no evidence`() {
        var unheeded = nodes(onClose: .never)
        #expect(unheeded.close("0", at: unheeded.now).isEmpty)
        var nodes = nodes()
        #expect(nodes.close("0", at: nodes.now, isShared: true).isEmpty)
        #expect(nodes.close("0", at: nodes.now, isReliable: false).isEmpty)
        for name in Self.names.dropFirst() { nodes.close(name, at: nodes.now) }
        #expect(nodes.close("0", at: nodes.now).isEmpty)
    }
}
