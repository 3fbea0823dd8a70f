import PhiAccrual
import PhiIncidents
import Testing

@Suite struct `The incident of a group` {
    var watch = Watch(unlabelled("api", 3)) { $0.minTrusted = ["api": 3] }
    let all = ["api/api-1", "api/api-2", "api/api-3"]

    @Test mutating func `counts goodbyes, but not a quick restart`() {
        watch.set([all[0]], .left, at: 20)
        watch.set([all[0]], .trusted, at: 25)
        watch.set(all, .left, at: 100, apart: 1)
        watch.set(all, .trusted, at: 200, apart: 1)
        watch.run(to: 999)
        #expect(watch.lines == ["110 opened: api has 0 nodes up, and needs 3", "202 closed: api has 3 nodes again"])
        #expect(watch.opened.first?.nodes.sorted() == all)
    }

    @Test func `opens for a group that never came, and counts a slow node that is still learning`() {
        var watch = Watch([:]) { $0.minTrusted = ["api": 1, "slow": 1] }
        watch.set(["slow/a"], .learning, at: 1)
        watch.set(["slow/a"], .trusted, at: 91)
        watch.run(to: 100)
        watch.change { $0.minTrusted = [:] }
        watch.run(to: 999)
        #expect(
            watch.messages.map(\.at) == [10, 100] && watch.lines.first == "10 opened: api has 0 nodes up, and needs 1")
        #expect(watch.tracker.recentlyClosed.map(\.endReason) == [.reconfigured])
    }

    @Test mutating func `that flaps with ever other nodes stays open from its fifth time`() {
        for cycle in 0..<30 {
            watch.set([all[cycle % 3]], .left, at: 20 + Double(cycle) * 40)
            watch.set([all[cycle % 3]], .trusted, at: 40 + Double(cycle) * 40)
        }
        watch.run(to: 9999)
        #expect(watch.opened.count == 5 && watch.tracker.open.isEmpty)
    }

    @Test mutating func `is silenced while pauses cover what is missing`() {
        watch.pause([all[0]], at: 20, for: 9999)
        watch.set([all[0]], .left, at: 21)
        watch.set([all[1]], .left, at: 100)
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [31, 100] && watch.messages.map(\.incident.isSilenced) == [true, false])
    }
}

@Suite struct `An unstable node` {
    var watch = Watch(unlabelled("web", 20))

    @Test mutating func `is one incident for a whole crash loop`() {
        for time in stride(from: 0.0, to: 3600, by: 1.5) { watch.notice("restarted", about: "web/web-5", at: time) }
        watch.run(to: 9999)
        #expect(
            watch.lines == [
                "16 opened: web/web-5 restarted 11 times in 15 s", "3658.5 closed: web/web-5 is stable again",
            ])
    }

    @Test mutating func `does not name the cause of an earlier failure`() {
        watch.set(["web/web-5"], .suspected, at: 0, cause: "failure-reported") { $0.failure = "exit status 9" }
        watch.set(["web/web-5"], .trusted, at: 1)
        for time in stride(from: 400.0, to: 430, by: 1.5) { watch.notice("restarted", about: "web/web-5", at: time) }
        #expect(watch.lines.first?.hasSuffix("web/web-5 restarted 11 times in 15 s") == true, "\(watch.lines)")
    }

    @Test mutating func `is not one that restarts now and then`() {
        for time in stride(from: 0.0, to: 3600, by: 310) { watch.notice("restarted", about: "web/web-5", at: time) }
        #expect(watch.messages.isEmpty)
    }

    @Test mutating func `stops paging for each flap, and says when it stays down`() {
        // Without a stated wait, the first flap would count as a stall.
        watch.change { $0.after = .seconds(10) }
        for time in stride(from: 0.0, to: 3600, by: 40) {
            watch.set(["web/web-1"], .suspected, at: time)
            watch.set(["web/web-1"], .trusted, at: time + 15)
        }
        #expect(
            watch.opened.count == 4
                && watch.lines.last
                    == "130 opened: web/web-1 is down: its heartbeats stopped; this has happened again and again"
        )
        watch.set(["web/web-1"], .suspected, at: 3600)
        watch.run(to: 9999)
        #expect(
            watch.lines.last == "3705 changed: web/web-1 is down: its heartbeats stopped"
                && watch.tracker.open.count == 1)
    }

    @Test mutating func `that dies alerts after the usual wait`() {
        for time in stride(from: 0.0, to: 20, by: 4) {
            watch.set(["web/web-1"], .suspected, at: time)
            watch.set(["web/web-1"], .trusted, at: time + 0.5)
        }
        watch.set(["web/web-1"], .suspected, at: 20)
        watch.run(to: 999)
        let steps = watch.messages.map { "\($0.at.notation) \($0.change.step) \($0.incident.kind)" }
        #expect(steps == ["26.5 opened unstable", "30 opened node", "30 closed unstable", "110 changed node"])
    }

    @Test(arguments: [true, false]) mutating func `is not one whose restarts are planned`(saysGoodbye: Bool) {
        if !saysGoodbye { watch.pause(["web/web-1"], at: 0, for: 30) }
        for time in stride(from: 0.0, to: 30, by: 3) {
            if saysGoodbye { watch.set(["web/web-1"], .left, at: time) }
            watch.notice("restarted", about: "web/web-1", at: time + 1)
            if saysGoodbye { watch.set(["web/web-1"], .trusted, at: time + 1) }
        }
        watch.run(to: 999)
        #expect(watch.lines == [])
    }

    @Test(arguments: [true, false]) mutating func `that is damped is down while it is silent`(isNoticeFirst: Bool) {
        if isNoticeFirst { watch.notice("flapping", about: "web/web-1", at: 0) }
        watch.set(["web/web-1"], .suspected, at: 0)
        if !isNoticeFirst { watch.notice("flapping", about: "web/web-1", at: 0) }
        watch.run(to: 20)
        #expect(watch.messages.map(\.incident.kind) == [.node] && watch.messages.map(\.at) == [10])
    }

    @Test mutating func `that is damped gets a warning while it is heard, and an alert when it dies`() {
        watch.set(["web/web-1"], .suspected, at: 0)
        watch.notice("flapping", about: "web/web-1", at: 0)
        for time in [2.0, 30, 60] {
            watch.notice("heard-again", about: "web/web-1", at: time) { $0.numbers["seconds"] = 90 }
        }
        watch.notice("silent-again", about: "web/web-1", at: 80)
        watch.run(to: 100)
        let steps = watch.messages.map { "\($0.at.notation) \($0.change.step) \($0.incident.kind)" }
        #expect(steps == ["10 opened unstable", "90 opened node", "90 closed unstable"])
    }

    @Test mutating func `whose trust is only withheld does not flap`() {
        watch.set(["web/web-1"], .suspected, at: 0)
        for time in [2.0, 30] {
            watch.notice("heard-again", about: "web/web-1", at: time) { $0.numbers["seconds"] = 90 }
        }
        watch.set(["web/web-1"], .trusted, at: 50)
        watch.set(["web/web-1"], .suspected, at: 60)
        watch.run(to: 100)
        #expect(
            watch.lines == [
                "40 opened: web/web-1 is heard, but is not trusted yet", "50 closed: web/web-1 is stable again",
                "70 opened: web/web-1 is down: its heartbeats stopped",
            ])
    }

    @Test mutating func `that is heard does not alert at the end of a long pause`() {
        watch.set(["web/web-1"], .suspected, at: 0)
        watch.notice("heard-again", about: "web/web-1", at: 2) { $0.numbers["seconds"] = 60 }
        watch.pause(["web/web-1"], at: 5, for: 100)
        watch.set(["web/web-1"], .trusted, at: 107)
        watch.run(to: 999)
        #expect(watch.lines == [])
    }

    @Test mutating func `shares an incident with many of its group`() {
        for time in stride(from: 0.0, to: 100, by: 2) {
            for name in watch.labels.keys.sorted() { watch.notice("restarted", about: name, at: time) }
        }
        watch.run(to: 999)
        #expect(watch.messages.count == 2)
        #expect(watch.lines.first == "18 opened: 20 nodes of group web restart or flap again and again")
    }
}

@Suite struct `A blind observer` {
    var watch = Watch(unlabelled("web", 20))

    mutating func hold(_ code: String, at time: Double) {
        watch.notice(code, at: time) { ($0.kind, $0.group) = (.hold, "web") }
    }

    @Test mutating func `reports only a long hold, until its nodes have an incident`() {
        hold("begins", at: 0)
        hold("released", at: 30)
        hold("begins", at: 100)
        hold("expired", at: 400)
        watch.set(watch.labels.keys.sorted(), .suspected, at: 400)
        watch.run(to: 999)
        #expect(
            watch.messages.map { "\($0.at.notation) \($0.incident.kind)" } == ["140 blind", "410 domain", "420 blind"])
    }

    @Test(arguments: [([], false), (["db"], false), (["web"], true), ([nil], true)] as [([String?], Bool)])
    mutating func `reports a hold only if its cluster has it too`(groups: [String?], isReported: Bool) {
        watch.apply(.holdsOfCluster([]))
        hold("begins", at: 0)
        watch.apply(.holdsOfCluster(groups))
        var beacon = Beacon(epoch: 1, sequence: 1, levels: [:])
        beacon.holds = ["web"]
        watch.apply(.beacon(beacon))
        watch.run(to: 99)
        #expect(watch.tracker.open.map(\.subject) == (isReported ? ["hold/web"] : []))
    }

    @Test mutating func `reports a lost store at once, and an overload later, until the next start`() {
        watch.notice("overloaded", at: 0)
        watch.notice("state-store-lost", at: 1) { $0.explanation = "Persistence disabled: the disk is full." }
        watch.notice("detector-started", at: 100)
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == [1, 40, 100, 100])
        #expect(watch.lines.first == "1 opened: Persistence disabled: the disk is full")
    }

    @Test mutating func `learns from a beacon what it missed`() {
        hold("begins", at: 0)
        watch.run(to: 100)
        var beacon = Beacon(epoch: 1, sequence: 1, levels: [:])
        (beacon.holds, beacon.listening) = ([], .stalled)
        watch.apply(.beacon(beacon))
        watch.run(to: 999)
        #expect(watch.tracker.open.map(\.subject) == ["stalled"] && watch.messages.count == 3)
    }

    @Test(arguments: [true, false]) mutating func `stays so over a restart only if it says it again`(says: Bool) throws
    {
        watch.apply(.health(.source, about: "a", "No beacons from a"))
        try watch.restart(at: 100)
        if says { watch.apply(.health(.source, about: "a", "No beacons from a")) }
        watch.run(to: 999)
        #expect(watch.messages.map(\.at) == (says ? [10] : [10, 110]))
    }
}
