import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

@testable import PhiEvents

/// Six nodes in rack 1, and ten in rack 2.
private func racks() -> Watch {
    Watch(Dictionary(uniqueKeysWithValues: (0..<16).map { ("g\($0 % 2)/n\($0)", ["rack": $0 < 6 ? "1" : "2"]) }))
}

@Suite struct `The receivers of an incident` {
    var watch = racks()
    var rack: [String] { watch.nodes(with: "rack", "1") }

    @Test mutating func `learn of it before the one that it takes over ends`() {
        watch.labels["db/a"] = ["team": "storage", "parent": rack[5]]
        watch.set(["db/a"] + rack[..<5], .suspected, at: 0)
        watch.set([rack[5]], .suspected, at: 20)
        watch.run(to: 999)
        let seen = watch.messages.filter { $0.incident.concerns(labels: ["team": "storage"]) }
        #expect(seen.map { "\($0.at.notation) \($0.change.step)" } == ["10 opened", "30 changed", "30 closed"])
    }

    @Test mutating func `get a node that fails later after its own wait`() {
        watch.set(Array(rack[..<5]), .suspected, at: 0)
        watch.set([rack[5]], .suspected, at: 60)
        watch.run(to: 69)
        #expect(watch.incident(of: rack[5]) == nil)
        watch.run(to: 71)
        #expect(watch.incident(of: rack[5])?.subject == "rack=1")
    }

    @Test mutating func `get a new page for a node that outlived most of the fleet`() {
        let most = watch.nodes(with: "rack", "2")
        watch.set(Array(most[1...]), .suspected, at: 0)
        watch.set([most[0]], .suspected, at: 40)
        watch.run(to: 51)
        #expect(watch.opened.map(\.subject) == ["rack=2", most[0]])
    }

    @Test mutating func `get a new page for a run that is missed long after other jobs failed`() {
        for (jobs, time) in [(Array(rack[1...]), 0.0), ([rack[0]], 3600)] {
            watch.set(jobs, .suspected, at: time) {
                $0.run = TransitionMessage.Run()
                $0.silenceSeconds = 86_400
            }
        }
        watch.run(to: 3611)
        #expect(watch.opened.map(\.subject) == ["rack=1", rack[0]])
    }

    @Test mutating func `get a notice of changes at most every 30 seconds`() {
        watch.set(rack, .suspected, at: 0)
        for index in 0..<60 {
            watch.labels["g0/late\(index)"] = ["rack": "1", "own\(index)": "x"]
            watch.set(["g0/late\(index)"], .suspected, at: 20.5 + Double(index)) { $0.silenceSeconds = 20 }
        }
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [10, 60.5, 91.5])
    }

    @Test func `are those of the whole group, and all if no node was heard`() {
        var watch = Watch(["api/1": ["team": "a"], "bare/1": [:]]) { $0.minTrusted = ["api": 3, "none": 1] }
        watch.set(["db/x"], .suspected, at: 1, cause: "join-timeout")
        watch.set(["bare/1"], .suspected, at: 2)
        watch.labels["api/2"] = ["team": "b"]
        watch.set(["api/2"], .trusted, at: 50)
        watch.run(to: 51)
        func subjects(_ team: String) -> [String] {
            watch.tracker.open.filter { $0.concerns(labels: ["team": team]) }.map(\.subject)
        }
        #expect(subjects("a") == ["api", "none", "db/x"] && subjects("b") == subjects("a"))
        #expect(subjects("c") == ["none", "db/x"] && watch.tracker.open.count == 4)
        #expect(watch.lines.contains("11 opened: db/x is down: it was not heard in time"))
    }

    @Test mutating func `get no page of a rack that came back in its pause`() {
        watch.set(rack, .suspected, at: 0)
        watch.pause(rack, at: 20, for: 100)
        watch.set(Array(rack[1...]), .trusted, at: 30)
        watch.run(to: 999)
        let pages = watch.messages.filter { !$0.incident.isSilenced }.dropFirst()
        #expect(pages.map(\.line) == ["120 changed: \(rack[0]) is down: its heartbeats stopped"])
    }

    @Test(arguments: [true, false]) mutating func `hear of no recovery if a dead node was forgotten`(restarts: Bool)
        throws
    {
        watch.set(rack, .suspected, at: 0)
        watch.set([rack[0]], .forgotten, at: 20)
        if restarts { try watch.restart(at: 25) }
        watch.set(Array(rack[1...]), .trusted, at: 30)
        watch.run(to: 999)
        #expect(watch.messages.compactMap(\.incident.endReason) == [.forgotten])
    }
}

@Suite struct `A dead node without a verdict` {
    var watch = Watch(unlabelled("db", 9))
    let day = 86400.0

    init() { watch.set(["db/db-1"], .suspected, at: 0) }

    @Test(arguments: ["retention", "displaced", "state-lost", nil], [true, false])
    mutating func `keeps its incident until it is back, or an operator forgets it`(cause: String?, returns: Bool) throws
    {
        watch.run(to: day)
        if let cause { watch.set(["db/db-1"], .forgotten, at: day, cause: cause) } else { watch.apply(snapshot: []) }
        watch.run(to: 2 * day)
        try watch.restore(watch.saved)
        watch.apply(snapshot: [])
        watch.run(to: 99 * day)
        #expect(watch.tracker.droppedNodes(at: watch.now, time: watch.time).map(\.node) == ["db-1"])
        if returns {
            watch.set(["db/db-1"], .learning, at: 100 * day)
        } else {
            watch.notice("forgotten", about: "db/db-1", at: 100 * day)
        }
        watch.run(to: 101 * day)
        #expect(watch.messages.map(\.at) == [10, 100 * day] && !watch.tracker.hasDroppedNodes)
        #expect(watch.messages.last?.incident.endReason == (returns ? .recovered : .forgotten))
    }

    @Test mutating func `keeps its pause over a restart, although the detector knows none`() throws {
        watch.set(["db/db-1"], .forgotten, at: 100, cause: "retention")
        watch.pause(["db/db-1"], at: 200, for: 1000)
        try watch.restart(at: 300)
        watch.apply(.pauses([:], Timestamp(unixNanoseconds: 0)))
        watch.run(to: 9999)
        #expect(
            watch.messages.map(\.at) == [10, 200, 1200]
                && watch.messages.map(\.incident.isSilenced) == [false, true, false])
    }

    @Test(arguments: [-5.0, 50]) mutating func `ends if it was forgotten meanwhile, and not in an earlier life`(
        forgottenAt: Double
    ) {
        var forgetting = TransitionMessage(about: identity("db/db-1"), level: "suspect")
        forgetting.to = .forgotten
        forgetting.place.at = Timestamp(unixNanoseconds: watch.time.unixNanoseconds + Int64(forgottenAt * 1e9))
        watch.run(to: 100)
        watch.apply(snapshot: [])
        watch.apply(.missedEvents([.transition(forgetting)]))
        watch.run(to: 999)
        #expect(watch.tracker.open.isEmpty == (forgottenAt > 0))
    }

    @Test(.slow, arguments: [1, 12_000], [101.0, 200])
    mutating func `keeps its incident in a flood of names, which takes bounded memory`(groups: Int, droppedAt: Double) {
        watch.set(["db/db-1"], .forgotten, at: 50, cause: "displaced")
        let names = (0..<12_000).map { "many-\($0 % groups)/n\($0)" }
        watch.set(names, .suspected, at: 100)
        watch.set(names, .forgotten, at: droppedAt, cause: "displaced")
        watch.run(to: 999)
        #expect(watch.incident(of: "db/db-1")?.count == 1)
        #expect((10_000..<11_000).contains(watch.tracker.droppedNodes(at: watch.now, time: watch.time).count))
    }

    @Test(arguments: [true, false])
    mutating func `gets its incident although it was dropped before that was due`(restarts: Bool) throws {
        watch.set(["db/db-1"], .forgotten, at: 2, cause: "displaced")
        if restarts { try watch.restart(at: 5) }
        watch.run(to: 999)
        // An observer that has just started gives each suspected node the usual wait.
        #expect(watch.messages.map(\.at) == [restarts ? 15 : 10] && watch.opened.map(\.subject) == ["db/db-1"])
    }

    @Test mutating func `gets its incident if it is displaced before the level that counts suspects it`() {
        watch.set(["db/db-2"], .forgotten, at: 100, cause: "displaced")
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == ["db/db-1", "db/db-2"])
    }

    @Test(arguments: [true, false], [true, false])
    mutating func `keeps its incident when the level is renamed`(isInSnapshot: Bool, isDead: Bool) throws {
        watch.run(to: 100)
        try watch.restore(watch.saved)
        let assumed = NodeVerdict(identity("db/db-1"), .trusted, since: watch.time, cause: "restored")
        watch.apply(snapshot: isInSnapshot ? [assumed] : [], firstLevel: "other")
        if !isInSnapshot { watch.set(["db/db-1"], .trusted, at: 101, cause: "restored", level: "other") }
        if isDead { watch.set(["db/db-1"], .suspected, at: 110, level: "other") }
        watch.run(to: 9999)
        #expect(watch.messages.map(\.incident.endReason) == (isDead ? [nil] : [nil, .reconfigured]))
    }
}

extension Incident {
    func concerns(labels: [String: String]) -> Bool {
        kind == .blind || labels.allSatisfy { LabelPattern(name: $0, value: $1).concerns(self) }
    }
}
