import Incidents
import PhiAccrual
import Testing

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
        #expect(seen.map { "\($0.at.notation) \($0.change.step)" } == ["10 opened", "20 changed", "20 closed"])
    }

    @Test mutating func `learn at once that their node has joined`() {
        watch.labels[rack[5]]?["team"] = "storage"
        watch.set(Array(rack[..<5]), .suspected, at: 0)
        watch.set([rack[5]], .suspected, at: 100)
        watch.run(to: 999)
        #expect(watch.messages.filter { $0.incident.concerns(labels: ["team": "storage"]) }.map(\.at) == [100])
    }

    @Test mutating func `get few messages if each node brings another label`() {
        watch.set(rack, .suspected, at: 0)
        for index in 0..<60 {
            watch.labels["g0/late\(index)"] = ["rack": "1", "own\(index)": "x"]
            watch.set(["g0/late\(index)"], .suspected, at: 20 + Double(index))
        }
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [10, 20, 21, 23, 27, 35, 51, 81])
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
        let needsSnapshot = watch.change { $0.minTrusted["bare"] = 1 }
        #expect(needsSnapshot)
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

    @Test(arguments: ["retention", "displaced"], [true, false])
    mutating func `keeps its incident until it is back, or for 30 days`(cause: String, returns: Bool) throws {
        watch.set(["db/db-1"], .forgotten, at: day, cause: cause)
        watch.set(["db/db-2"], .trusted, at: 2 * day)
        try watch.restart(at: 2 * day)
        if returns { watch.set(["db/db-1"], .learning, at: 3 * day) }
        watch.run(to: 99 * day)
        #expect(watch.messages.map(\.at) == [10, (returns ? 3 : 31) * day])
        #expect(watch.messages.last?.incident.endReason == (returns ? .recovered : .forgotten))
    }

    @Test mutating func `is one of at most 10,000`() {
        let names = (0..<10_005).map { "many/n\($0)" }
        watch.set(names, .suspected, at: 100)
        watch.set(names, .forgotten, at: 200, cause: "displaced")
        watch.run(to: 999)
        #expect(watch.tracker.open.map(\.count) == [1, 10_000])
    }

    @Test(arguments: [true, false], [true, false])
    mutating func `keeps its incident when the level is renamed`(isInSnapshot: Bool, isDead: Bool) throws {
        watch.run(to: 100)
        watch.tracker = try IncidentTracker(
            watch.tracker.settings, firstLevel: "other", restoring: watch.tracker.saved, at: watch.now)
        let assumed = NodeVerdict(identity("db/db-1"), .trusted, since: watch.time, cause: "restored")
        watch.tracker.apply(snapshot: isInSnapshot ? [assumed] : [], epoch: 1, at: watch.now)
        if !isInSnapshot { watch.set(["db/db-1"], .trusted, at: 101, cause: "restored", level: "other") }
        if isDead { watch.set(["db/db-1"], .suspected, at: 110, level: "other") }
        watch.run(to: 9999)
        #expect(watch.messages.map(\.incident.endReason) == (isDead ? [nil] : [nil, .reconfigured]))
    }
}
