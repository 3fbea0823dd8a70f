import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

struct `The line about the machine of a node` {
    private let node = "web/web-1"

    private func tell(_ watch: inout Watch, _ code: String, about name: String, at seconds: Double) {
        watch.notice(code, about: name, at: seconds) { $0.explanation = "\(code) of \(name)" }
    }

    private func suspect(_ watch: inout Watch, _ names: [String], at seconds: Double) {
        watch.set(names, .suspected, at: seconds, cause: "timeout") { $0.silenceSeconds = 3 }
    }

    @Test(.slow, arguments: 0..<60 as Range<UInt64>) func `changes no message and no time of an incident`(seed: UInt64)
    {
        var random = SplitMix64(seed: seed)
        var plain = Watch(datacenter)
        var told = plain
        let rack = plain.nodes(with: "rack", "2")
        var now = 100.0
        for _ in 0..<30 {
            now += Double.random(in: 0..<40, using: &random)
            let names = Array(rack.shuffled(using: &random).prefix(random.chance(0.2) ? 40 : 1))
            if random.chance(0.5) {
                plain.run(to: now)
                let code = random.chance(0.5) ? "host-answers" : "host-silent"
                for name in names { tell(&told, code, about: name, at: now) }
            } else {
                let verdict: Verdict = random.chance(0.6) ? .suspected : .trusted
                plain.set(names, verdict, at: now)
                told.set(names, verdict, at: now)
            }
        }
        plain.run(to: now + 1000)
        told.run(to: now + 1000)
        #expect(told.lines == plain.lines)
    }

    @Test func `is in the opening, even if its notice comes before the suspicion`() {
        var watch = Watch(unlabelled("web", 1))
        tell(&watch, "host-answers", about: node, at: 99)
        suspect(&watch, [node], at: 100)
        watch.run(to: 200)
        #expect(watch.opened.map(\.host) == ["host-answers of web/web-1"])
        #expect(watch.opened.map(\.summary) == ["web/web-1 is down: its heartbeats stopped"])
    }

    @Test func `is not taken from an earlier silence`() {
        var watch = Watch(unlabelled("web", 1))
        tell(&watch, "host-answers", about: node, at: 90)
        suspect(&watch, [node], at: 100)
        watch.run(to: 200)
        #expect(watch.opened.map(\.host) == [nil])
    }

    @Test(arguments: ["host-answers", "host-silent"]) func `outlasts the connection only if it is silence`(code: String)
    {
        var watch = Watch(unlabelled("web", 1))
        suspect(&watch, [node], at: 100)
        tell(&watch, code, about: node, at: 150)
        watch.run(to: 160)
        #expect(watch.incident(of: node)?.host != nil)
        watch.notice("connection-closed", about: node, at: 160)
        watch.run(to: 300)
        #expect((watch.incident(of: node)?.host != nil) == (code == "host-silent"))
        watch.set([node], .trusted, at: 300)
        watch.run(to: 900)
        #expect(watch.messages.map(\.change.step) == [.opened, .closed] && watch.messages.last?.incident.host == nil)
    }

    @Test func `counts the answers in an incident of many nodes`() {
        var watch = Watch(datacenter)
        let rack = watch.nodes(with: "rack", "2")
        suspect(&watch, rack, at: 100)
        tell(&watch, "host-answers", about: rack[0], at: 101)
        for name in rack[1...3] { tell(&watch, "host-silent", about: name, at: 106) }
        watch.run(to: 200)
        #expect(
            watch.incident(of: rack[0])?.host
                == "Phi asked the machines of 4 nodes, or their proxies: 1 answered, and 3 did not.")
    }
}
