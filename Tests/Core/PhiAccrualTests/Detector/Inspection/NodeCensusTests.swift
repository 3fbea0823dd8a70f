import PhiAccrual
import PhiTestSupport
import Testing

struct `A census of nodes` {
    private var watch = Watch()
    private let now = Int64.seconds(4)

    /// 1,200 nodes in four groups. The last three fell silent.
    init() {
        for number in 0..<1200 {
            watch.trust(
                "\(number)", afterHeartbeats: number < 1197 ? 5 : 3, every: .seconds(1),
                group: ["a", "other", "c", "d"][number % 4])
        }
        watch.advance(to: now)
    }

    private func names(_ census: NodeCensus) -> Set<String> { Set(census.nodes.compactMap { $0.identity?.name }) }

    @Test func `counts each node once, and groups beyond the limit together`() {
        let groups = watch.census(maxGroups: 3, at: now).groups
        #expect(groups.map(\.name) == ["other", "a", "c"])
        #expect(groups.map { $0.levels[0][.trusted] + $0.levels[0][.suspected] } == [600, 300, 300])
    }

    @Test func `describes all nodes up to the limit, and else the worst, always beside the same healthy ones`() {
        #expect(names(watch.census(maxNodes: 1200, at: now)).count == 1200)
        #expect(watch.census(maxNodes: 0, at: now).nodes.isEmpty)
        for later in [1, Int64.milliseconds(900)] {
            #expect(names(watch.census(at: now + later)) == Set((Array(0..<97) + [1197, 1198, 1199]).map { "\($0)" }))
        }
    }

    @Test func `has the lateness of heartbeats, which a lost one does not add to`() {
        var watch = Watch.trusting("a")
        watch.receive("a", 101, at: watch.lastArrival + .milliseconds(220))
        let lateness = watch.census(at: watch.lastArrival).groups[1].lateness
        #expect(lateness.counts[0] == 99 && lateness.counts[3] == 1)
    }

    @Test func `adds up the budgets in force`() throws {
        let levels = [
            Level.suspect(try Policy(parsing: "mistakes=1/1d")),
            try Level(name: "evict", policy: Policy(parsing: "mistakes=1/1d,initially=stated")),
        ]
        var (detector, events) = (Detector(.init(levels: levels, model: .adaptive())), [Event]())
        let start = Instant(nanoseconds: 0)
        for name in ["a", "b"] {
            detector.receive(
                Heartbeat(key: .named(name), sequence: 0, announcedInterval: .seconds(2)), at: start, into: &events)
        }
        var census = NodeCensus(maxGroups: 1, maxNodes: 1)
        _ = detector.inspector.proceed(with: &census, at: start)
        let budgets = census.groups[0].levels.map(\.budget)
        #expect(abs(budgets[0] * 2000 - 2) < 0.05 && abs(budgets[1] * 86_400 - 2) < 0.05)
    }
}
