import PhiAccrual
import PhiAlertTiming
import PhiEvents
import PhiIncidents
import PhiTestSupport
import Testing

private let day = 86_400.0

extension Watch {
    /// The last heartbeat of a node that sends every second came at this time, and the node is now suspected.
    fileprivate mutating func fallSilent(_ names: String..., at start: Double, cause: String = "timeout") {
        let silence = cause == "timeout" ? 3.2 : 2.5
        set(names, .suspected, at: start + silence, cause: cause) {
            $0.silenceSeconds = silence
            $0.threshold.seconds = 3.2
        }
    }

    fileprivate mutating func hear(
        _ names: String..., at time: Double, _ edit: (inout TransitionMessage) -> Void = { _ in }
    ) {
        set(names, .trusted, at: time) {
            $0.from = .suspected
            edit(&$0)
        }
    }

    fileprivate mutating func stall(_ name: String, at start: Double, for length: Double) {
        fallSilent(name, at: start)
        hear(name, at: start + length)
    }

    fileprivate var pageTimes: [Double] { messages.filter { $0.change.step == .opened }.map { $0.at.rounded() } }
}

@Suite struct `Two months with 200 nodes that each stall once a week` {
    private enum Step { case fallsSilent, isKilled, isBack, isRestarted }

    @Test(arguments: historySeeds(10, quickly: 2)) func `page once for each group, and for each death in time`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        let nodes = (1...20).map { unlabelled("g\($0)", 10) }.reduce([:]) { $0.merging($1) { first, _ in first } }
        var steps: [(at: Double, step: Step, node: String)] = []
        var deaths: [(at: Double, node: String, limit: Double)] = []
        for node in nodes.keys.sorted() {
            var time = 7 * day * random.exponential()
            while time < 60 * day {
                if random.chance(0.02) {
                    let isKilled = random.chance(0.5)
                    deaths.append((time, node, isKilled ? 15 : 65))
                    steps += [(time, isKilled ? .isKilled : .fallsSilent, node), (time + 600, .isRestarted, node)]
                } else {
                    steps += [(time, .fallsSilent, node), (time + .random(in: 5...20, using: &random), .isBack, node)]
                }
                time += 1000 + 7 * day * random.exponential()
            }
        }
        var watch = Watch(nodes)
        var nextRestart = day
        for (time, step, node) in steps.sorted(by: { $0.at < $1.at }) {
            if time > nextRestart + 1000 {
                try watch.restart(at: time - 1)
                nextRestart = time + 10 * day * random.exponential()
            }
            switch step {
            case .fallsSilent: watch.fallSilent(node, at: time)
            case .isKilled: watch.fallSilent(node, at: time, cause: "connection-closed")
            case .isBack: watch.hear(node, at: time)
            case .isRestarted: watch.hear(node, at: time) { $0.incarnation = 1 }
            }
        }
        var pages = watch.messages.filter { $0.change.step == .opened }
        try #require(deaths.count > 10)
        for death in deaths {
            let page = pages.firstIndex { $0.incident.nodes == [death.node] && $0.at > death.at }
            #expect(try pages.remove(at: #require(page)).at - death.at <= death.limit)
        }
        let first = pages.count { $0.at < 30 * day }
        print(
            "seed \(seed): \(steps.count / 2 - deaths.count) stalls gave \(first) and then \(pages.count - first) pages"
        )
        #expect(first <= 20 && pages.count - first <= 2)
    }
}

@Suite struct `A group in which a node has come back from a stall` {
    var watch = Watch(
        unlabelled("web", 9).merging([
            "net/switch": [:], "web/a": ["parent": "net/switch"], "web/b": ["parent": "net/switch"],
        ]) { a, _ in a })

    init() {
        watch.stall("web/web-1", at: 0, for: 15)
        watch.run(to: 16)
        watch.messages = []
    }

    @Test(arguments: [(29.9, 60.0), (30.1, 13.0)]) mutating func `waits a minute for 30 days`(
        days: Double, wait: Double
    ) {
        watch.fallSilent("web/web-2", at: days * day)
        watch.run(to: 99 * day)
        #expect(watch.pageTimes == [(days * day + wait).rounded()])
    }

    @Test mutating func `tells of a crash that ended within the minute`() {
        watch.fallSilent("web/web-2", at: 100)
        watch.hear("web/web-2", at: 130) { $0.incarnation = 1 }
        watch.run(to: 999)
        #expect(watch.pageTimes == [130])
        #expect(watch.opened.first?.summary == "web/web-2 was down: its heartbeats stopped, and it has restarted")
        #expect(watch.tracker.recentlyClosed.map(\.endReason) == [.recovered, .recovered])
    }

    @Test mutating func `names the evidence that has ended the minute`() {
        watch.fallSilent("web/web-2", at: 100)
        watch.notice("failure-reported", about: "web/web-2", at: 120) { $0.reason = "status 503" }
        watch.run(to: 999)
        #expect(watch.lines == ["120 opened: web/web-2 is down: status 503"])
    }

    @Test mutating func `pages for a node that keeps stalling`() {
        for round in 1...5 { watch.stall("web/web-2", at: 100 * Double(round), for: 30) }
        watch.run(to: 600)
        #expect(watch.opened.map(\.kind) == [.unstable])
    }

    @Test mutating func `keeps the usual wait for a job, and for too few nodes`() {
        watch.change { $0.minTrusted = ["web": 11] }
        watch.fallSilent("web/web-2", at: 100)
        watch.set(["web/job"], .suspected, at: 200, cause: "timeout") { $0.threshold.origin = "job" }
        watch.run(to: 999)
        #expect(watch.opened.map(\.kind) == [.group, .node, .node] && watch.pageTimes == [113, 160, 210])
    }

    @Test(arguments: [(["web/a"], 160.0), (["web/a", "web/b"], 113.0)])
    mutating func `keeps the usual wait for a parent with two children`(children: [String], page: Double) {
        watch.stall("net/switch", at: 20, for: 15)
        watch.messages = []
        for name in ["net/switch"] + children { watch.fallSilent(name, at: 100) }
        watch.run(to: 999)
        #expect(watch.pageTimes == [page] && watch.opened.map(\.subject) == ["net/switch"])
    }

    @Test mutating func `follows a wait that is stated during the minute`() {
        watch.fallSilent("web/web-2", at: 100)
        watch.run(to: 120)
        watch.change { $0.after = .seconds(10) }
        watch.run(to: 999)
        #expect(watch.pageTimes == [120])
    }

    @Test(arguments: [("timeout", 160.0), ("connection-closed", 130.0)])
    mutating func `has the evidence of the first level if a later one counts`(cause: String, page: Double) {
        watch.change { $0.level = "evict" }
        watch.apply(snapshot: watch.snapshot, others: watch.snapshot)
        watch.fallSilent("web/web-2", at: 100, cause: cause)
        watch.set(["web/web-2"], .suspected, at: 120, cause: "timeout", level: "evict") { $0.silenceSeconds = 20 }
        watch.run(to: 999)
        #expect(watch.pageTimes == [page])
    }

    @Test mutating func `is known to an observer that joins later`() {
        var other = Watch(unlabelled("web", 9))
        other.apply(.incidentsOfOthers(watch.tracker.savedForOthers(at: watch.now, time: watch.time), watch.time))
        other.fallSilent("web/web-2", at: 100)
        other.run(to: 999)
        #expect(other.pageTimes == [160])
    }

    @Test func `is not learned by a detector that has lost its cluster`() {
        var alone = Watch(unlabelled("web", 9))
        alone.fallSilent("web/web-1", at: 0)
        alone.hear("web/web-1", at: 15) { $0.scope = .local }
        alone.fallSilent("web/web-2", at: 100)
        alone.run(to: 999)
        #expect(alone.pageTimes == [13, 113])
    }

    @Test func `is not learned from a suspicion that was too short to alert`() {
        var other = Watch(unlabelled("web", 9))
        other.stall("web/web-1", at: 0, for: 12)
        other.fallSilent("web/web-2", at: 100)
        other.run(to: 999)
        #expect(other.pageTimes == [113])
    }

    @Test(arguments: [(0.001, AlertClock.Reason.usual), (5, .justLearned)])
    func `names the delay of an event only if it is long`(delay: Double, reason: AlertClock.Reason) {
        let began = Instant(nanoseconds: 0)
        let clock = AlertClock(began: began, knownAt: began + .seconds(delay), lastHeard: began)
        #expect(clock.opening(AlertWaits().rules(for: identity("web/web-2"), sinceStall: nil)).reason == reason)
    }

    @Test mutating func `adds up the silences of a node`() {
        watch.stall("web/web-2", at: 100, for: 40)
        watch.fallSilent("web/web-2", at: 145)
        watch.run(to: 999)
        #expect(watch.pageTimes == [170])
    }
}
