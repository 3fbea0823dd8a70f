import PhiEvents
import Testing

@testable import PhiDetectorCluster

@Suite struct `The health of etcd` {
    private func missing(_ connections: String...) throws -> String? {
        let list = """
            [{"ID":"10","name":"e1","clientURLs":["https://a:2379"]},{"ID":"11","name":"e2","clientURLs":["https://b:2379"]},
             {"ID":"18446744073709551615","peerURLs":["https://c:2380"]}]
            """
        let metrics = connections.map { "etcd_network_active_peers{Local=\"a\",\($0)\n" }.joined()
        let members = try WireJSON.decode([EtcdHealth.Member].self, from: Array(list.utf8))
        return EtcdHealth(metrics: Array(metrics.utf8), members: members).missingMembers
    }

    @Test func `names a member whose connection has ended, or has never begun`() throws {
        #expect(
            try missing(#"Remote="b"} 0"#, #"Remote="ffffffffffffffff"} 1"#)?.contains("e2 (https://b:2379),") == true)
        #expect(try missing(#"Remote="b"} 1"#)?.contains("(https://c:2380),") == true)
    }

    @Test func `names neither a member that was removed, nor those that a proxy hides`() throws {
        #expect(try missing(#"Remote="b"} 1"#, #"Remote="c"} 0"#, #"Remote="ffffffffffffffff"} 1"#) == nil)
        #expect(try missing() == nil)
    }
}
