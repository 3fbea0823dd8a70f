import PhiAccrual
import PhiDetectorService
import PhiEvents
import Testing

@testable import PhiDetectorCluster
@testable import WholeServiceTests

@Suite struct `A node that a cluster trusts` {
    var cluster = SimulatedCluster(["a", "b"])
    let node: NodeIdentity

    init() throws {
        node = try NodeIdentity(group: "g", name: "n")
        try cluster.publish(.trusted, by: "a", "b")
        cluster.settle()
    }

    @Test mutating func `is not suspected with the vote of a detector whose lease has ended`() throws {
        try cluster.publish(.suspected, by: "b")
        cluster.settle()
        try cluster.publish(.suspected, by: "a")
        let late = try #require(cluster.propose(by: "a") as Transaction?)
        cluster.kill("b")
        cluster.etcd.commit(late)
        cluster.settle()
        #expect(cluster.feed.dropFirst() == ["suspected 1, life 1, 1 vote"])
        #expect(cluster.view.nodes[node]?.opinions.count == 1)
    }

    @Test(arguments: [true, false])
    mutating func `is missed after its goodbye if it is expected, also by one that did not receive it`(isExpected: Bool)
        throws
    {
        try cluster.publish(.left, by: "a")
        try cluster.publish(.suspected, by: "b")
        cluster.settle()
        cluster.kill("a")
        cluster.settle()
        #expect(cluster.members["b"]?.dequeueRequests().contains(.reportSilence(node)) == true)
        var (detector, events) = (Detector(.init(levels: Level.standard, model: .adaptive())), [Event]())
        detector.announce(node, key: NodeKey(of: node), at: cluster.now, into: &events)
        let status = try #require(detector.status(of: NodeKey(of: node), at: cluster.now))
        let silence = ClusterLink.Silence(status, joinWithin: isExpected ? .seconds(60) : nil, at: cluster.now)
        cluster.members["b"]?.receive(.silence(node, silence), at: cluster.now)
        cluster.pass(.seconds(59))
        #expect(cluster.feed.last == "left 1, life 1, 2 votes")
        cluster.pass(.seconds(1))
        #expect(cluster.feed.last == (isExpected ? "suspected 1, life 1, 1 vote" : "left 1, life 1, 2 votes"))
    }
}

@Suite struct `A detector that no node knows` {
    @Test func `has no vote, says why, and gets one when no other detector is left`() throws {
        var life = ClusterLife(replicas: 2, minLease: .zero)
        try life.start("old")
        for _ in 0..<6 { try life.addNode(to: "g", knowing: ["old"]) }
        life.expectCalm(within: 20)
        for name in ["new-1", "new-2", "new-3"] { try life.start(name) }
        life.pass(seconds: 45)
        #expect(life.detectors["old"]?.shards.count == 256)
        #expect(
            life.detectors["new-1"]?.cluster?.part.status.warning?.contains(/new-1.* not hear g.n.*, which old hears/)
                == true)
        life.detectors["old"] = nil
        life.pass(seconds: 40)
        #expect(life.view.groups[GroupName("g")]?.present.count == 6)
        life.pass(seconds: 60)
        #expect(life.view.groups.isEmpty && life.broken.isEmpty)
    }
}

@Suite struct `The fencing tokens that a detector stored` {
    /// The token of each election is its revision.
    private func view(at revision: Int64, leaders: [String: (node: String, token: Int64)]) throws -> ClusterView {
        var view = ClusterView(ClusterKeys(cluster: "c"))
        for (group, leader) in leaders {
            let value = try WireJSON.encode(LeaderRecord(node: leader.node, since: 1, labels: [:]))
            view.apply(KeyVersion(key: view.keys.leader(GroupName(group)), value: value, revision: leader.token))
        }
        view.revision = revision
        return view
    }

    @Test func `tell a restored etcd from one that has gone on`() throws {
        let stored = #"{"highest":22,"holders":["x",{"node":"b","token":22},"y",{"node":"a","token":5}]}"#
        let tokens = try WireJSON.decode(SeenTokens.self, from: Array(stored.utf8))
        #expect(try !tokens.areAhead(of: view(at: 22, leaders: ["x": ("b", 22), "y": ("a", 5)])))
        #expect(try !tokens.areAhead(of: view(at: 90, leaders: ["x": ("c", 23)])))
        #expect(try tokens.areAhead(of: view(at: 21, leaders: [:])))
        #expect(try tokens.areAhead(of: view(at: 90, leaders: ["x": ("a", 10), "y": ("a", 5)])))
        #expect(try tokens.areAhead(of: view(at: 90, leaders: ["x": ("a", 22)])))
        #expect(try tokens.areAhead(of: view(at: 90, leaders: ["z": ("a", 7)])))
    }
}

@Suite struct `The limit of a batch` {
    @Test func `halves while etcd is slow, but goes below ten only for failures`() {
        var limit = WriteLimits()
        let slow = (0..<5).map { _ in
            limit.noteSuccess(after: .milliseconds(1500))
            return limit.count
        }
        #expect(slow == [50, 25, 12, 10, 10])
        let retries = [
            limit.noteFailure(.unreachable("refused"), after: .zero),
            limit.noteFailure(.unreachable("timeout"), after: .seconds(2)),
            limit.noteFailure(.tooLarge(limit: ""), after: .zero),
        ]
        #expect(retries == [false, false, true] && limit.count == 2)
        limit.noteSuccess(after: .milliseconds(5))
        #expect(limit.count == 3)
    }
}
