import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorService

@Suite struct `The expected nodes` {
    @Test func `follow the configuration and the shards`() throws {
        let nodes = try ["a", "b", "c"].map { try NodeIdentity(group: "db", name: $0) }
        let shards = nodes.map { NodeKey(of: $0).firstByte }
        try #require(Set(shards).count == 3)
        var expected = ExpectedNodes()
        #expect(expected.update(configured: nodes) == .init(removed: [], added: []))
        #expect(expected.update(shards: [shards[0], shards[2]]) == .init(removed: [], added: [nodes[0], nodes[2]]))
        #expect(expected.update(shards: [shards[1], shards[2]]) == .init(removed: [nodes[0]], added: [nodes[1]]))
        #expect(expected.update(configured: [nodes[1]]) == .init(removed: [nodes[2]], added: []))
    }
}
