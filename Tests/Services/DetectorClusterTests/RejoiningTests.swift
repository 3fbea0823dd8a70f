import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorCluster

/// The node's timeout is 3 s, so the detector keeps back for 8 s what it concludes from silence.
@Suite struct `A detector that has just joined its cluster again` {
    var cluster = SimulatedCluster(["a"])

    private mutating func cutOff(fromNodeWithStart start: UInt32 = 1) throws {
        try cluster.publish(.trusted, start: start, by: "a")
        cluster.settle()
        cluster.expire("a")
    }

    private mutating func rejoin(andPass time: Duration) {
        cluster.now = cluster.now + .seconds(1)
        cluster.register("a")
        cluster.pass(time)
    }

    @Test(
        arguments: [(Verdict.left, nil), (.forgotten, nil), (.suspected, "failure-reported")] as [(Verdict, String?)])
    mutating func `ends a lead at once for news of the node`(verdict: Verdict, cause: String?) throws {
        try cutOff(fromNodeWithStart: 0)
        rejoin(andPass: .seconds(1))
        try cluster.publish(verdict, start: 0, by: "a", cause: cause)
        cluster.settle()
        #expect(cluster.feed.last == "\(verdict) 0, life 1, 1 vote" && !cluster.leader.exists)
    }

    @Test(arguments: [1, 6])
    mutating func `believes a closed connection once nodes have had time to reconnect`(seconds: Int) throws {
        try cutOff()
        rejoin(andPass: .seconds(seconds))
        try cluster.publish(.suspected, by: "a", cause: "connection-closed")
        cluster.settle()
        #expect(cluster.leader.exists == (seconds == 1))
    }

    @Test(arguments: [0, 1] as [UInt32])
    mutating func `passes on an earlier goodbye, unless the node is probed and may be back`(start: UInt32) throws {
        try cutOff(fromNodeWithStart: start)
        try cluster.publish(.left, start: start, by: "a")
        rejoin(andPass: .seconds(1))
        #expect(cluster.leader.exists == (start == 0))
    }

    @Test(arguments: [true, false])
    mutating func `keeps back a failure that was reported before`(isRestored: Bool) throws {
        try cutOff()
        var message = TransitionMessage(about: try NodeIdentity(group: "g", name: "n"), level: "suspect")
        (message.from, message.to, message.incarnation, message.cause) = (.trusted, .suspected, 1, "failure-reported")
        let events = [EventMessage.transition(message)]
        if !isRestored { cluster.members["a"]?.receive(.published(events), at: cluster.now) }
        rejoin(andPass: .seconds(1))
        if isRestored { cluster.members["a"]?.receive(.restored(events), at: cluster.now) }
        cluster.settle()
        #expect(cluster.leader.exists)
        cluster.pass(.seconds(7))
        #expect(!cluster.leader.exists)
    }

    @Test mutating func `passes on the goodbye of a node that it only expects`() throws {
        try cutOff()
        cluster.start("a")
        cluster.pass(.seconds(1))
        try cluster.publish(.left, by: "a", isHeard: false)
        cluster.settle()
        #expect(cluster.feed.last == "left 1, life 1, 1 vote" && !cluster.leader.exists)
    }
}
