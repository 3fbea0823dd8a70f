import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster
@testable import WholeServiceTests

@Suite struct `Two detectors of a cluster that trust a node` {
    var cluster = SimulatedCluster(["a", "b"])
    /// What was published after that trust.
    var feed: [String] {
        mutating get {
            cluster.settle()
            return Array(cluster.feed.dropFirst())
        }
    }

    init() throws {
        try cluster.publish(.trusted, by: "a", "b")
        cluster.settle()
    }

    @Test mutating func `suspect it only together, and end its presence in the same revision`() throws {
        try cluster.publish(.suspected, by: "a")
        #expect(feed == [] && cluster.present == ["n"])
        try cluster.publish(.suspected, by: "b")
        #expect(feed == ["suspected 1, life 1, 2 votes"])
        #expect(cluster.etcd.history.last { $0.key.contains("/present/") }?.revision == cluster.events.last?.revision)
        #expect(cluster.present == [] && !cluster.leader.exists)
    }

    @Test(arguments: ["dies", "stops listening", "holds"])
    mutating func `let one decide if the other`(_ fate: String) throws {
        try cluster.publish(.suspected, by: "a")
        if fate == "dies" { cluster.kill("b") }
        for _ in 0..<2 {
            #expect(feed.count <= (fate == "stops listening" ? 0 : 1), "a moment without listening costs no vote")
            cluster.members["b"]?.note(
                isListening: fate == "holds", holds: fate == "holds" ? [GroupName("g")] : [], at: cluster.now)
            cluster.now = cluster.now + .seconds(1)
        }
        #expect(feed == ["suspected 1, life 1, 1 vote"])
    }

    @Test mutating func `write a verdict once if both see the quorum`() throws {
        try cluster.publish(.suspected, by: "a", "b")
        for transaction in ["a", "b"].compactMap({ cluster.propose(by: $0) }) { cluster.etcd.commit(transaction) }
        for name in ["a", "b"] { cluster.deliver(to: name) }
        let both = ["a", "b"].compactMap { cluster.propose(by: $0) }
        #expect(both.count == 2)
        for transaction in both { cluster.etcd.commit(transaction) }
        #expect(feed == ["suspected 1, life 1, 2 votes"])
    }

    @Test(arguments: ["its lease ended", "the other changed its opinion", "the other holds"])
    mutating func `refuse a late write after`(_ change: String) throws {
        try cluster.publish(.suspected, by: "b")
        cluster.settle()
        try cluster.publish(.suspected, by: "a")
        let late = try #require(cluster.propose(by: "a") as Transaction?)
        switch change {
        case "its lease ended": cluster.expire("a")
        case "the other holds": cluster.members["b"]?.note(isListening: true, holds: [.all], at: cluster.now)
        default: try cluster.publish(.trusted, by: "b")
        }
        if change != "its lease ended" { cluster.settle(["b"]) }
        let known = cluster.etcd.history.count
        cluster.etcd.commit(late)
        #expect(cluster.etcd.history[known...].allSatisfy { $0.key == cluster.keys.lastWriter })
    }

    @Test(arguments: [2, 0xFFFF_FFF0] as [UInt32])
    mutating func `accept a restart together, whatever its number, and never go back`(first: UInt32) throws {
        try cluster.publish(.trusted, start: first, by: "a")
        #expect(feed == [])
        try cluster.publish(.trusted, start: first, by: "b")
        try cluster.publish(.trusted, start: first, by: "a", "b")
        #expect(feed == ["restarted"])
        try cluster.publish(.trusted, start: 3, by: "a", "b")
        #expect(feed == ["restarted", "restarted"])
        // b is behind, and a loses its vote.
        try cluster.publish(.trusted, start: first, by: "b")
        cluster.members["a"]?.note(isListening: true, holds: [.all], at: cluster.now)
        #expect(feed.count == 2)
        #expect(cluster.view.nodes.first?.value.record.value?.life == 3)
    }

    @Test mutating func `take a goodbye that one missed for a goodbye`() throws {
        try cluster.publish(.left, by: "a")
        try cluster.publish(.suspected, by: "b")
        #expect(feed == ["left 1, life 1, 2 votes"])
        cluster.kill("a")
        #expect(feed.count == 1)
    }

    @Test(arguments: ["not-back", "failure-reported"])
    mutating func `suspect it if it is missed after its goodbye`(cause: String) throws {
        try cluster.publish(.left, by: "a", "b")
        try cluster.publish(.suspected, by: "a", cause: cause)
        #expect(feed == ["left 1, life 1, 2 votes"])
        try cluster.publish(.suspected, by: "b", cause: cause)
        #expect(feed == ["left 1, life 1, 2 votes", "suspected 1, life 1, 2 votes"])
    }

    @Test mutating func `are replaced by one that expects it, and misses it after its goodbye`() throws {
        try cluster.publish(.left, by: "a", "b")
        #expect(feed == ["left 1, life 1, 2 votes"])
        for name in ["a", "b"] { cluster.kill(name) }
        cluster.start("c")
        try cluster.publish(.suspected, start: 0, by: "c", isHeard: false, cause: "join-timeout")
        #expect(feed.dropFirst() == ["suspected 1, life 1, 1 vote"])
    }

    @Test mutating func `are replaced by two that find its death, though they never heard it`() throws {
        for name in ["a", "b"] { cluster.kill(name) }
        for name in ["c", "d"] { cluster.start(name) }
        #expect(feed == [] && cluster.present == ["n"])
        let node = try NodeIdentity(group: "g", name: "n")
        #expect(cluster.members["c"]?.dequeueRequests().contains(.expect(node, within: .seconds(8))) == true)
        cluster.pass(.seconds(8))
        try cluster.publish(.suspected, start: 0, by: "c", isHeard: false)
        #expect(feed == [])
        try cluster.publish(.suspected, start: 0, by: "d", isHeard: false)
        #expect(feed == ["suspected 1, life 1, 2 votes"])
        #expect(cluster.view.nodes[node]?.record.value?.verdicts == [.suspected, .trusted])
        cluster.pass(.seconds(27))
        #expect(cluster.view.nodes[node]?.record.value?.verdicts == [.suspected, .suspected])
        #expect(cluster.members["c"]?.dequeueRequests() == [.expectNoLonger(node)])
        try cluster.publish(.forgotten, start: 0, by: "c", "d", isHeard: false)
        #expect(feed.count == 1)
        cluster.now = cluster.now + .seconds(3600)
        #expect(feed.last == "forgotten 1, life 1, 0 votes" && cluster.view.nodes.isEmpty)
    }

    @Test mutating func `are replaced by one that expects it again if its detector dropped that`() throws {
        for name in ["a", "b"] { cluster.kill(name) }
        cluster.start("c")
        cluster.pass(.seconds(13))
        let request = ClusterLink.Request.expect(try NodeIdentity(group: "g", name: "n"), within: .seconds(8))
        #expect(cluster.members["c"]?.dequeueRequests().count { $0 == request } == 2)
    }

    @Test mutating func `keep back what they suspected while they were cut off, until nodes have reconnected`() throws {
        for name in ["a", "b"] { cluster.expire(name) }
        try cluster.publish(.suspected, by: "a", "b")
        for name in ["a", "b"] { cluster.register(name) }
        cluster.pass(.seconds(7))
        #expect(feed == [])
        cluster.pass(.seconds(1))
        #expect(feed == ["suspected 1, life 1, 1 vote"])
    }

    @Test mutating func `revive it only after a heartbeat, and not with the trust of an earlier run`() throws {
        try cluster.publish(.suspected, by: "a", "b")
        cluster.settle()
        for name in ["a", "b"] { cluster.kill(name) }
        cluster.start("a", trusting: 1)
        // A node whose statistics were not stored has a minute to connect.
        cluster.pass(.seconds(59))
        let node = try NodeIdentity(group: "g", name: "n")
        cluster.members["a"]?.noteHeartbeat(of: node, at: cluster.now - .seconds(60))
        #expect(feed == ["suspected 1, life 1, 2 votes"] && cluster.present == [])
        #expect(cluster.members["a"]?.dequeueRequests().last == .reportSilence(node))
        cluster.members["a"]?.noteHeartbeat(of: node, at: cluster.now)
        #expect(feed.last == "trusted 1, life 1, 1 vote" && cluster.present == ["n"])
    }

    @Test mutating func `do not revive it because one is slower, and the other goes away`() throws {
        cluster.members["b"]?.note(isListening: true, holds: [.all], at: cluster.now)
        try cluster.publish(.suspected, by: "a")
        cluster.pass(.seconds(1))
        cluster.members["b"]?.note(isListening: true, holds: [], at: cluster.now)
        cluster.kill("a")
        cluster.pass(.seconds(20))
        #expect(feed.filter { $0.contains("life") } == ["suspected 1, life 1, 1 vote"])
    }

    @Test mutating func `agree on its goodbye while both hold, but let neither suspect it alone`() throws {
        for name in ["a", "b"] { cluster.members[name]?.note(isListening: true, holds: [.all], at: cluster.now) }
        cluster.settle()
        try cluster.publish(.suspected, by: "a")
        #expect(feed == ["begins"])
        try cluster.publish(.left, by: "a", "b")
        #expect(feed == ["begins", "left 1, life 1, 2 votes"])
    }

    @Test mutating func `are not outvoted by detectors that never heard it`() throws {
        for name in ["c", "d", "e"] { cluster.start(name) }
        try cluster.publish(.suspected, start: 0, by: "c", "d", "e", isHeard: false)
        cluster.pass(.seconds(60))
        #expect(feed == [])
    }

    @Test mutating func `do not take a start from an old state store for a restart`() throws {
        try cluster.publish(.trusted, start: 2, by: "a", "b")
        cluster.settle()
        for name in ["a", "b"] { cluster.kill(name) }
        cluster.start("a", trusting: 1)
        #expect(feed == ["restarted"])
        try cluster.publish(.suspected, start: 1, by: "a")
        cluster.pass(.seconds(8))
        #expect(feed == ["restarted", "suspected 2, life 2, 1 vote"])
    }

    @Test mutating func `delete its keys when both forget it, and give it a higher life if it returns`() throws {
        try cluster.publish(.forgotten, by: "a")
        #expect(feed == [])
        try cluster.publish(.forgotten, by: "b")
        #expect(feed == ["forgotten 1, life 1, 2 votes"])
        #expect(!cluster.etcd.keys.keys.contains { $0.contains("/g") })
        try cluster.publish(.trusted, by: "a")
        #expect(feed.last == "trusted 1, life 2, 1 vote")
    }

    @Test(.slow) mutating func `have one hold, and then write many deaths in batches`() throws {
        for node in 0..<250 { try cluster.publish(.trusted, of: "\(node)", by: "a", "b") }
        cluster.members["a"]?.note(isListening: true, holds: [GroupName("g")], at: cluster.now)
        #expect(!feed.contains("begins"))
        cluster.members["b"]?.note(isListening: true, holds: [.all], at: cluster.now)
        #expect(feed.last == "begins" && cluster.view.holds.count == 1)

        let revision = cluster.etcd.revision
        for name in ["a", "b"] { cluster.members[name]?.note(isListening: true, holds: [], at: cluster.now) }
        for node in 0..<250 { try cluster.publish(.suspected, of: "\(node)", by: "a", "b") }
        #expect(feed.suffix(251) == ["released"] + Array(repeating: "suspected 1, life 1, 2 votes", count: 250))
        #expect(cluster.etcd.revision - revision < 10)
    }

    @Test mutating func `give the lead to the node that is present longest, with a higher token each time`() throws {
        var tokens = [cluster.leader.revision]
        for node in ["z", "m"] {
            try cluster.publish(.trusted, of: node, by: "a", "b")
            cluster.settle()
        }
        cluster.kill("a")
        cluster.settle()
        #expect(cluster.leader.revision == tokens[0] && cluster.present == ["m", "n", "z"])
        for (node, verdict, start, next) in [
            ("n", Verdict.trusted, 2, "z"), ("z", .suspected, 1, "m"), ("m", .left, 1, "n"),
        ] {
            try cluster.publish(verdict, of: node, start: UInt32(start), by: "b")
            cluster.settle()
            #expect(cluster.leader.value?.node == next)
            tokens.append(cluster.leader.revision)
        }
        #expect(tokens == Set(tokens).sorted() && cluster.leader.value?.labels == ["address": "n:2"])
    }

    @Test mutating func `restore presence after its lease ended, unless the node died meanwhile`() throws {
        try cluster.publish(.trusted, of: "m", by: "a", "b")
        cluster.settle()
        cluster.etcd.end(lease: SimulatedCluster.presenceLease)
        cluster.etcd.leases.insert(SimulatedCluster.presenceLease)
        try cluster.publish(.suspected, by: "a")
        cluster.settle(["a"])
        #expect(cluster.present == ["m"] && cluster.leader.value?.node == "m")
    }

    @Test(arguments: [
        "", "null", #"{"incarnation":1,"former":[],"life":4294967295,"verdicts":[],"timeout_seconds":[1e300]}"#,
    ])
    mutating func `overwrite values that make no sense`(_ text: String) throws {
        let names = ["nodes/g/n", "opinions/g/n/a", "leader/g", "life", "nodes/g", "other"]
        cluster.etcd.commit(Transaction(operations: names.map { .put(cluster.keys.prefix + $0, Array(text.utf8)) }))
        try cluster.publish(.suspected, start: 2, by: "a", "b")
        #expect(feed.last?.hasPrefix("suspected 2") == true && !cluster.leader.exists)
    }
}

@Suite struct `The shards of a cluster` {
    @Test(arguments: [1, 2, 3, 5, 12, 40]) func `are shared evenly, and few move when a detector joins`(count: Int) {
        let names = Set((0..<count).map { "detector-\($0)" })
        let (before, after) = (
            ShardOwners(among: names, replicas: 2), ShardOwners(among: names.union(["new"]), replicas: 2)
        )
        #expect((UInt8.min ... .max).allSatisfy { Set(before[$0]).count == min(2, count) })
        #expect(names.allSatisfy { Double(before.shards(of: $0).count) <= 512 / Double(count) * 1.15 + 1 })
        let moved = names.reduce(0) { $0 + before.shards(of: $1).subtracting(after.shards(of: $1)).count }
        #expect(moved <= 3 * 512 / (count + 1))
    }

    @Test func `stay with their former owner until the new one hears their nodes`() throws {
        var cluster = SimulatedCluster(["a"], replicas: 1)
        for node in 0..<20 { try cluster.publish(.trusted, of: "\(node)", by: "a") }
        cluster.start("b")
        cluster.settle()
        #expect(cluster.members["a"]?.dequeueRequests() == [.watch(Set(UInt8.min ... .max))])
        let kept = ShardOwners(among: ["a", "b"], replicas: 1).shards(of: "a")
        let moved = Set(cluster.view.nodes.keys.map { NodeKey(of: $0).firstByte }).subtracting(kept)
        cluster.pass(WatchedShards.handover)
        #expect(cluster.members["a"]?.dequeueRequests() == [.watch(kept.union(moved))], "b has not heard them yet")
        for node in 0..<20 { try cluster.publish(.trusted, of: "\(node)", by: "b") }
        cluster.pass(.seconds(1))
        #expect(cluster.members["a"]?.dequeueRequests() == [.watch(kept)])
        #expect(cluster.view.nodes.allSatisfy { ($1.opinions["a"] != nil) == kept.contains(NodeKey(of: $0).firstByte) })
        #expect(cluster.present.count == 20)
    }
}

@Suite struct `Three detectors whose transactions are late or lost` {
    @Test(.slow, arguments: seeds(60, quickly: 15)) func `publish no verdict without a majority, and agree in the end`(
        seed: UInt64
    ) throws {
        var (random, cluster) = (SplitMix64(seed: seed), SimulatedCluster(["a", "b", "c"]))
        var (starts, late) = (["x": 1, "y": 1] as [String: UInt32], [Transaction]())
        for _ in 0..<150 {
            let (name, node) = (
                ["a", "b", "c"][Int.random(in: 0..<3, using: &random)], Bool.random(using: &random) ? "x" : "y"
            )
            switch Int.random(in: 0..<20, using: &random) {
            case 0: starts[node, default: 0] += 1
            case 1:
                cluster.expire(name)
                cluster.register(name)
            case 2: cluster.now = cluster.now + .seconds(10)
            case 3..<7:
                try cluster.publish(
                    Bool.random(using: &random) ? .trusted : .suspected, of: node, start: starts[node] ?? 0, by: name)
            case 7..<11: cluster.deliver(to: name)
            case 11..<15: late += [cluster.propose(by: name)].compactMap(\.self)
            default:
                guard let index = late.indices.randomElement(using: &random) else { continue }
                let known = cluster.events.count
                cluster.etcd.commit(late.remove(at: index))
                for event in cluster.events[known...] { try expectMajority(for: event, in: cluster.view) }
            }
        }
        try cluster.publish(.trusted, of: "x", start: starts["x"] ?? 0, by: "a", "b", "c")
        try cluster.publish(.suspected, of: "y", start: starts["y"] ?? 0, by: "a", "b", "c")
        for _ in 0..<3 {
            cluster.pass(.seconds(10))
            for name in ["a", "b", "c"] {
                cluster.members[name]?.noteHeartbeat(of: try NodeIdentity(group: "g", name: "x"), at: cluster.now)
            }
        }
        cluster.settle()
        var last: [FeedTopic: TransitionMessage] = [:]
        for case .transition(let change) in cluster.events.map(\.message) {
            let before = last.updateValue(change, forKey: change.topic)
            #expect(change.from == before?.to ?? .new && change.life ?? 0 >= before?.life ?? 0)
        }
        #expect(last.count == 4 && last.values.allSatisfy { $0.to == ($0.node == "x" ? .trusted : .suspected) })
        #expect(cluster.present == ["x"] && cluster.leader.value?.node == "x")
    }

    /// Counts the opinions that etcd has in the revision of the verdict.
    private func expectMajority(for event: ClusterEvent, in view: ClusterView) throws {
        guard case .transition(let change) = event.message else { return }
        let opinions =
            view.nodes[try NodeIdentity(group: "g", name: change.node)]?.opinions.values.compactMap(\.value) ?? []
        let cast = opinions.filter { $0.incarnation == change.incarnation || $0[0].verdict == .trusted }
        #expect(2 * cast.count { $0.incarnation == change.incarnation && $0[0].verdict == change.to } > cast.count)
    }
}
