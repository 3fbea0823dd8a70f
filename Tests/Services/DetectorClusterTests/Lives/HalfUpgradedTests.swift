import PhiAccrual
import PhiHeartbeatProtocol
import Testing

@testable import PhiDetectorCluster

@Suite struct `A cluster with a detector of the previous release` {
    private static let registration = Array(#"{"holds":[],"listening":false,"version":4,"settings":{}}"#.utf8)

    private func registerOlderDetector(in etcd: inout SimulatedEtcd) {
        etcd.leases.insert(999)
        etcd.commit(Transaction(operations: [.put(ClusterLife.keys.detector("old"), Self.registration, lease: 999)]))
    }

    @Test func `lets the majority decide until that one is gone`() throws {
        var life = ClusterLife(replicas: 4, minLease: .seconds(1))
        for name in ["a", "b", "c"] { try life.start(name) }
        try life.addNode(to: "g", knowing: ["a", "b", "c"])
        let node = life.nodes[0].identity
        life.pass(seconds: 20)
        _ = life.server.grant(999, for: .seconds(3600))
        registerOlderDetector(in: &life.server.data)
        life.nodes[0].knows = ["a"]
        life.nodes[0].excused = life.now
        life.pass(seconds: 10)
        #expect(life.view.nodes[node]?.record.value?[0] == .suspected)

        life.server.data.end(lease: 999)
        life.pass(seconds: 5)
        #expect(life.view.nodes[node]?.record.value?[0] == .trusted)
        #expect(life.broken == [])
    }

    @Test(arguments: [true, false]) func `publishes no domain that it does not know`(hasOlderDetector: Bool) throws {
        var cluster = SimulatedCluster(["a"])
        if hasOlderDetector { registerOlderDetector(in: &cluster.etcd) }
        try cluster.publish(.trusted, by: "a")
        cluster.settle()
        try cluster.publish(.suspected, by: "a", carrier: "relay-1")
        cluster.pass(.seconds(20))
        var carriers: Set<String?> = []
        for case .transition(let change) in cluster.events.map(\.message) where change.to == .suspected {
            carriers.insert(change.carrier)
        }
        #expect(carriers == [hasOlderDetector ? nil : "relay-1"])
    }
}
