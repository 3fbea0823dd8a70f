import Incidents
import PhiAccrual
import Testing

@Suite struct `The incident of a node` {
    var watch = Watch(unlabelled("db", 9))

    @Test mutating func `opens after a lasting suspicion, and ends when the node is heard`() throws {
        watch.set(["db/db-2"], .suspected, at: 0)
        watch.set(["db/db-3"], .suspected, at: 0, level: "evict")
        watch.set(["db/db-1"], .suspected, at: 1, cause: "connection-closed")
        let began = watch.time
        watch.set(["db/db-2"], .trusted, at: 9)
        watch.run(to: 20)
        let incident = try #require(watch.tracker.incident(of: identity("db/db-1")))
        #expect(incident.began == began && incident.nodes == ["db/db-1"] && watch.tracker.open == [incident])
        watch.set(["db/db-1"], .learning, at: 61)
        watch.run(to: 999)
        #expect(
            watch.lines == [
                "11 opened: db/db-1 is down: its connection closed", "61 closed: db/db-1 is back after 1 min",
            ])
        #expect(watch.tracker.recentlyClosed.map(\.id) == [incident.id] && watch.tracker.nextDeadline == nil)
    }

    @Test(arguments: [(Verdict.left, Incident.EndReason.left), (.forgotten, .forgotten)])
    mutating func `is no recovery if the node goes`(verdict: Verdict, reason: Incident.EndReason) {
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.set(["db/db-1"], verdict, at: 50)
        watch.run(to: 99)
        #expect(watch.messages.map(\.incident.endReason) == [nil, reason])
    }

    @Test mutating func `is silenced by a pause, but its end is not suppressed`() {
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.pause(["db/db-1"], at: 20, for: 100)
        watch.pause(["db/db-1"], at: 200, for: 100)
        watch.set(["db/db-1"], .trusted, at: 210)
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [10, 20, 120, 200, 210])
        #expect(watch.messages.map(\.incident.isSilenced) == [false, true, false, true, true])
        #expect(watch.messages.map(\.incident.revision) == [1, 2, 3, 4, 5])
    }

    @Test func `has the same id for every observer, whatever the labels`() {
        var watches = [Watch(["db/db-1": ["a": "1"]]), Watch(["db/db-1": ["a": "2"], "db/other": [:]])]
        for index in watches.indices {
            watches[index].set(["db/db-1"], .suspected, at: 5)
            watches[index].run(to: 99)
        }
        var late = Watch([:])
        late.tracker.apply(snapshot: watches[0].snapshot, epoch: 1, at: late.now)
        late.run(to: 99)
        let ids = (watches + [late]).flatMap(\.opened).map(\.id)
        #expect(ids.count == 3 && Set(ids).count == 1)
    }

    @Test mutating func `follows new settings`() {
        _ = watch.change { $0.after = .seconds(3600) }
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.run(to: 100)
        _ = watch.change { $0.after = .seconds(120) }
        watch.run(to: 200)
        let needsSnapshot = watch.change { $0.level = "evict" }
        let verdict = NodeVerdict(identity("db/db-1"), .trusted, since: watch.time)
        watch.tracker.apply(snapshot: [verdict], epoch: 1, at: watch.now)
        watch.run(to: 300)
        #expect(needsSnapshot && watch.messages.map(\.at) == [120, 200])
        #expect(watch.messages.last?.incident.endReason == .reconfigured)
    }

    @Test(arguments: [(1 as UInt64, 20.0), (2, 920)])
    mutating func `waits for a missing node only in a new log`(epoch: UInt64, end: Double) {
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.run(to: 20)
        watch.tracker.apply(snapshot: [], epoch: epoch, at: watch.now)
        watch.run(to: 9999)
        #expect(watch.messages.map(\.at) == [10, end] && watch.messages.last?.incident.endReason == .forgotten)
    }
}

@Suite struct `Nodes with a parent` {
    var watch = Watch(
        ["net/switch": [:], "app/a": ["parent": "net/switch"], "app/b": ["parent": "net/switch"]]
            .merging(["app/c": ["parent": "net/switch"], "app/d": ["parent": "app/c"]]) { a, _ in a })
    let children = ["app/a", "app/b", "app/c", "app/d"]
    let summary = "net/switch is down: its heartbeats stopped; 4 dependent nodes are down"

    @Test(arguments: [true, false]) mutating func `join its incident`(isParentFirst: Bool) {
        let all = isParentFirst ? ["net/switch"] + children : children + ["net/switch"]
        watch.set(all, .suspected, at: 0, apart: 1)
        watch.set(["net/switch"] + children, .trusted, at: 60, apart: 2)
        watch.run(to: 999)
        #expect(watch.lines == ["10 opened: \(summary)", "68 closed: net/switch is back after 1 min"])
        #expect(watch.opened.first?.nodes.first == "net/switch")
    }

    @Test mutating func `bring their incident along if the parent is suspected much later`() {
        watch.set(children, .suspected, at: 0)
        watch.set(["net/switch"], .suspected, at: 100)
        watch.run(to: 999)
        #expect(watch.tracker.open.map(\.summary) == [summary])
        #expect(watch.tracker.recentlyClosed.map(\.endReason) == [.merged])
    }

    @Test mutating func `get their own if they stay down`() {
        watch.set(["net/switch", "app/a"], .suspected, at: 0)
        watch.set(["net/switch"], .trusted, at: 20)
        watch.run(to: 999)
        #expect(
            watch.lines.dropFirst() == [
                "30 opened: app/a is down: its heartbeats stopped",
                "30 closed: net/switch is back after 30 s; 1 dependent node is still down, in another incident",
            ])
    }

    @Test(arguments: [1, 2, 5000]) func `in a cycle make one incident`(length: Int) {
        let nodes = (0..<length).map { ("g/n\($0)", ["parent": "g/n\(($0 + 1) % length)"]) }
        var watch = Watch(Dictionary(uniqueKeysWithValues: nodes))
        watch.set(nodes.map(\.0), .suspected, at: 0)
        watch.run(to: 999)
        #expect(watch.messages.map(\.incident.count) == [length])
    }
}
