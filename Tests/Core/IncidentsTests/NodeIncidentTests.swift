import PhiAccrual
import PhiIncidents
import Testing

@testable import PhiEvents

@Suite struct `The incident of a node` {
    var watch = Watch(unlabelled("db", 9))

    @Test mutating func `opens after a lasting suspicion, and ends when the node is heard`() throws {
        watch.set(["db/db-2"], .suspected, at: 0)
        watch.set(["db/db-3"], .suspected, at: 0, level: "evict")
        watch.set(["db/db-1"], .suspected, at: 1, cause: "connection-closed")
        let began = watch.time
        watch.set(["db/db-2"], .trusted, at: 9)
        watch.run(to: 20)
        let incident = try #require(watch.incident(of: "db/db-1"))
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
        late.apply(snapshot: watches[0].snapshot)
        late.run(to: 99)
        let ids = (watches + [late]).flatMap(\.opened).map(\.id)
        #expect(ids.count == 3 && Set(ids).count == 1)
    }

    @Test mutating func `follows new settings`() {
        watch.change { $0.after = .seconds(3600) }
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.run(to: 100)
        watch.change { $0.after = .seconds(120) }
        watch.run(to: 200)
        #expect(watch.messages.map(\.at) == [120] && !watch.tracker.needsSnapshot)
    }

    @Test mutating func `lasts until the node is heard, also if a later level counts from now on`() {
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.run(to: 100)
        watch.change { $0.level = "evict" }
        #expect(watch.tracker.needsSnapshot)
        watch.apply(snapshot: watch.snapshot, others: [NodeVerdict(identity("db/db-1"), .trusted, since: watch.time)])
        watch.set(["db/db-1"], .trusted, at: 300)
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [10, 300] && watch.messages.last?.incident.endReason == .recovered)
    }

    @Test(arguments: [true, false]) mutating func `of a job opens at any level`(restarts: Bool) throws {
        watch.change { $0.level = "evict" }
        watch.apply(snapshot: watch.snapshot, others: watch.snapshot)
        watch.set(["db/db-1"], .suspected, at: 0, cause: "failure-reported") { $0.threshold.origin = "job" }
        watch.set(["db/db-2"], .suspected, at: 0)
        if restarts { try watch.restart(at: 50) }
        watch.set(["db/db-1"], .trusted, at: 100) { $0.threshold.origin = "job" }
        watch.run(to: 999)
        #expect(
            watch.lines == [
                "10 opened: db/db-1 is down: a run has failed", "100 closed: db/db-1 is back after 2 min",
            ])
    }

    @Test mutating func `began when a hold spared the node its suspicion`() {
        let began = watch.time
        watch.set(["db/db-1"], .suspected, at: 30) {
            $0.hold = .init(began: began, reason: "group-silent", heldSeconds: 30)
        }
        watch.run(to: 999)
        #expect(watch.opened.map(\.began) == [began])
    }

    @Test mutating func `has the present labels of its node, also after a restart`() throws {
        watch.labels["db/db-1"] = ["team": "old"]
        watch.set(["db/db-1"], .suspected, at: 0)
        watch.labels["db/db-1"] = ["team": "new"]
        watch.notice("relabelled", about: "db/db-1", at: 20)
        try watch.restart(at: 30)
        watch.run(to: 999)
        #expect(watch.tracker.open.map(\.labels) == [["team": "new"]])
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

    @Test mutating func `have a common cause, which the parent has not`() {
        watch.set(["net/switch"] + children, .suspected, at: 0)
        watch.run(to: 20)
        #expect(watch.tracker.downNodes.count == 5 && watch.tracker.nodesWithCommonCause.count == 4)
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

    @Test(arguments: [true, false]) mutating func `get their own timeout from its repair`(isSuspectedInTime: Bool) {
        watch.set(["net/switch"], .suspected, at: 0)
        if !isSuspectedInTime { watch.set(["net/switch"], .trusted, at: 50) }
        // It runs each minute, and its run at 30 s was lost.
        watch.set(["app/a"], .suspected, at: isSuspectedInTime ? 35 : 55) { transition in
            transition.silenceSeconds = isSuspectedInTime ? 65 : 85
            transition.expectedSeconds = 60
            transition.threshold.seconds = transition.silenceSeconds
        }
        if isSuspectedInTime { watch.set(["net/switch"], .trusted, at: 50) }
        watch.set(["app/a"], .trusted, at: 90)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["net/switch"] && watch.tracker.open.isEmpty)
    }

    @Test mutating func `are not excused by an outage between two of their heartbeats`() {
        watch.set(["net/switch"], .suspected, at: 0)
        watch.set(["net/switch"], .trusted, at: 50)
        watch.set(["app/a"], .suspected, at: 4000) { transition in
            transition.silenceSeconds = 4100
            transition.expectedSeconds = 3600
            transition.threshold.seconds = 4100
        }
        watch.run(to: 9999)
        #expect(watch.lines.last == "4010 opened: app/a is down: its heartbeats stopped")
    }

    @Test mutating func `do not hide its next outage while they are awaited`() {
        watch.set(["net/switch", "app/a"], .suspected, at: 0) { $0.threshold.seconds = 86400 }
        watch.set(["net/switch"], .trusted, at: 50)
        watch.set(["net/switch"], .suspected, at: 3600)
        watch.run(to: 9999)
        #expect(watch.opened.map(\.subject) == ["net/switch", "net/switch"] && watch.tracker.open.map(\.count) == [2])
    }

    @Test mutating func `are not silenced by its pause`() {
        watch.set(["net/switch", "app/a"], .suspected, at: 0)
        watch.pause(["net/switch"], at: 20, for: 9999)
        watch.pause(["app/a"], at: 200, for: 9999)
        watch.run(to: 999)
        #expect(watch.messages.filter(\.incident.isSilenced).map(\.at) == [200])
    }

    @Test(arguments: [1, 2, 5000]) func `in a cycle make one incident`(length: Int) {
        let nodes = (0..<length).map { ("g/n\($0)", ["parent": "g/n\(($0 + 1) % length)"]) }
        var watch = Watch(Dictionary(uniqueKeysWithValues: nodes))
        watch.set(nodes.map(\.0), .suspected, at: 0)
        watch.run(to: 999)
        #expect(watch.messages.map(\.incident.count) == [length])
    }
}
