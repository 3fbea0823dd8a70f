import PhiAccrual
import PhiIncidents
import Testing

@Suite struct `A replaceable group` {
    private var watch = Watch(unlabelled("api", 6)) { $0.members["api"] = .replaceable }

    @Test(arguments: [70.0, 100, 108]) mutating func `pages no one for a quick replacement, also after a restart`(
        arrival: Double
    ) throws {
        if arrival < 100 { watch.set(["api/new"], .learning, at: arrival) }
        watch.set(["api/api-1"], .suspected, at: 100) {
            $0.samples = 100
            $0.expectedSeconds = 1
        }
        if arrival >= 100 { watch.set(["api/new"], .learning, at: arrival) }
        try watch.restart(at: 120)
        watch.run(to: 1000)
        #expect(watch.lines == [] && watch.tracker.replacedNodes == [identity("api/api-1")])
    }

    @Test mutating func `pages for each place that stays empty`() throws {
        watch.set(["api/api-1", "api/api-2"], .suspected, at: 100, apart: 100)
        watch.set(["api/new"], .learning, at: 300)
        watch.set(["api/api-2"], .forgotten, at: 310)
        try watch.restart(at: 320)
        watch.run(to: 400)
        #expect(watch.tracker.open.map(\.subject) == ["api/api-1"])
        watch.set(["api/newer"], .learning, at: 400)
        watch.run(to: 401)
        #expect(watch.lines.last == "400 closed: api/api-1 was replaced after 5 min")
    }

    @Test(arguments: [-1.0, 1]) mutating func `has no spare after a clean deploy`(lead: Double) {
        for number in 1...6 {
            let time = 100 + 10 * Double(number)
            if lead > 0 { watch.set(["api/new-\(number)"], .learning, at: time - lead) }
            watch.set(["api/api-\(number)"], .left, at: time)
            if lead < 0 { watch.set(["api/new-\(number)"], .learning, at: time - lead) }
        }
        watch.set(["api/new-1"], .suspected, at: 165)
        watch.run(to: 200)
        #expect(watch.opened.map(\.subject) == ["api/new-1"])
    }

    @Test(arguments: [["api/api-1", "api/a"], ["api/a", "api/api-1"]])
    mutating func `counts two replacements whose suspicions a pause has delayed`(order: [String]) {
        watch.set(["api/a", "api/b"], .learning, at: 100, apart: 20)
        watch.set(order, .suspected, at: 500, apart: 1) { $0.silenceSeconds = $0.node == "a" ? 382 : 402 }
        watch.run(to: 600)
        #expect(watch.lines == [])
    }

    @Test mutating func `keeps a hole while another node is exchanged`() {
        watch.set(["api/api-1"], .suspected, at: 100)
        watch.set(["api/api-2"], .left, at: 200)
        watch.set(["api/a"], .learning, at: 202)
        watch.run(to: 300)
        #expect(watch.tracker.open.count == 1)
    }

    @Test mutating func `has no spare among nodes that start together`() {
        watch.set(["api/a", "api/b", "api/c"], .learning, at: 100, apart: 1)
        watch.set(["api/a"], .suspected, at: 106)
        watch.run(to: 200)
        #expect(watch.opened.map(\.subject) == ["api/a"])
    }

    @Test mutating func `pages once for a crash loop with a back-off`() {
        var time = 100.0
        for pause in [1.0, 9, 20, 40, 80] {
            watch.set(["api/api-1"], .suspected, at: time)
            watch.set(["api/api-1"], .trusted, at: time + pause)
            time += pause + 5
        }
        watch.run(to: 1000)
        #expect(watch.opened.count == 1 && watch.tracker.open.isEmpty)
    }

    @Test mutating func `is suggested, and the key then ends the old alerts`() throws {
        watch.change { $0.members = [:] }
        watch.set(["api/api-1", "api/api-2"], .suspected, at: 100)
        watch.set(["api/a", "api/b"], .learning, at: 101)
        watch.run(to: 200)
        #expect(
            watch.tracker.open.count == 2 && watch.tracker.issues.count == 1
                && watch.tracker.replacedNodes.isEmpty)
        try watch.restart(at: 200)
        watch.change { $0.members["api"] = .replaceable }
        watch.run(to: 201)
        #expect(watch.tracker.open.isEmpty && watch.tracker.issues.isEmpty)
    }
}

@Suite struct `A minority that fails` {
    private var watch = Watch(datacenter)

    @Test mutating func `shares one incident until its last node is back, and a later failure gets its own`() throws {
        let nodes = (1...12).map { "api/api-\($0)" }
        watch.set(nodes + ["db/db-1"], .suspected, at: 0)
        try watch.restart(at: 50)
        watch.set(["api/api-30"], .suspected, at: 100)
        watch.set(nodes, .trusted, at: 200, apart: 60)
        watch.run(to: 2000)
        #expect(watch.opened.map(\.subject) == ["api", "db/db-1", "api/api-30"])
        #expect(watch.messages.first?.at == 10 && watch.tracker.open.count == 2)
    }

    @Test mutating func `is not joined by a label that most nodes have`() {
        watch.set(["api/api-2", "db/db-3", "web/web-4"], .suspected, at: 0)
        watch.run(to: 100)
        #expect(watch.opened.map(\.subject) == ["all"])
    }

    @Test mutating func `leaves out the nodes that wait longer`() throws {
        watch.change { $0.waits.stated = [.group("web"): .seconds(600), .node(identity("web/web-5")): .seconds(10)] }
        watch.set(watch.nodes(with: "rack", "1"), .suspected, at: 0)
        try watch.restart(at: 300)
        watch.run(to: 599)
        #expect(watch.tracker.open.map(\.count) == [31])
        watch.run(to: 601)
        #expect(watch.tracker.open.map(\.count) == [40] && watch.opened.count == 1)
    }
}
