import PhiAccrual
import PhiAlertTiming
import PhiTestSupport
import Testing

@testable import PhiIncidents

/// Nodes that are each alone in their group.
private func strangers(_ numbers: ClosedRange<Int>) -> [String] { numbers.map { "g\($0)/n" } }

private func watch(of count: Int, _ configure: (inout IncidentSettings) -> Void = { _ in }) -> Watch {
    Watch(Dictionary(uniqueKeysWithValues: strangers(1...count).map { ($0, [:]) }), configure)
}

extension Watch {
    /// Lets the nodes be heard from an address.
    fileprivate mutating func place(_ names: [String], at host: String, isProxy: Bool = false) {
        set(names, .trusted, at: 0) { $0.note(SharedAddress(host, isProxy: isProxy)) }
    }

    /// The subjects of all incidents, after these nodes have failed together.
    fileprivate mutating func subjects(losing names: [String]) -> [String] {
        set(names, .suspected, at: 100)
        run(to: 999)
        return opened.map(\.subject).sorted()
    }
}

@Suite struct `Nodes that share only a moment` {
    @Test(arguments: [(3, 3), (5, 3), (20, 3), (560, 3), (570, 4), (3300, 4), (3400, 5)])
    func `are one page unless chance explains them`(size: Int, needed: Int) {
        var enough = watch(of: size)
        #expect(enough.subjects(losing: strangers(1...needed)) == ["all"])
        var tooFew = watch(of: size)
        #expect(tooFew.subjects(losing: strangers(1...needed - 1)) == strangers(1...needed - 1))
    }

    @Test func `are not one page if they fail minutes apart`() {
        var watch = watch(of: 20)
        watch.set(strangers(1...4), .suspected, at: 0, apart: 120)
        watch.run(to: 999)
        #expect(watch.opened.map(\.subject) == strangers(1...4))
    }

    /// The promise: a death after a page is in a new incident, and in no earlier one. The converse: deaths before any page share one.
    @Test(.slow, arguments: 0..<200 as Range<UInt64>) func `are one page only if none of them has paged yet`(
        seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        var watch = watch(of: 40)
        var time = 100.0
        var bursts: [[String]] = []
        for _ in 0..<Int.random(in: 2...4, using: &random) {
            let first = bursts.joined().count + 1
            let burst = strangers(first...first + .random(in: 0...3, using: &random))
            watch.set(burst, .suspected, at: time, apart: .random(in: 0...0.9, using: &random))
            bursts.append(burst)
            time += .random(in: 25...70, using: &random)
        }
        watch.run(to: 999)
        var paged: Set<String> = []
        let news = watch.opened.map { Set($0.nodes).filter { paged.insert($0).inserted } }
        let wanted = bursts.flatMap { burst -> [Set<String>] in
            burst.count >= 3 ? [Set(burst)] : burst.map { Set([$0]) }
        }
        #expect(news == wanted, "\(watch.lines)")
        let updates = watch.messages.filter { $0.change.step == .changed }
        #expect(updates.allSatisfy { update in watch.opened.contains { $0.nodes == update.incident.nodes } })
    }

    @Test func `count a dead host once`() {
        var watch = watch(of: 30)
        watch.place(strangers(1...5), at: "10.0.0.5")
        #expect(watch.subjects(losing: strangers(1...6)) == ["address=10.0.0.5", "g6/n"])
    }

    @Test func `do not explain a run that a job misses hours later`() {
        var watch = watch(of: 20)
        watch.set(["jobs/backup"], .trusted, at: 0) { $0.threshold.origin = "job" }
        watch.set(strangers(1...3), .suspected, at: 100)
        watch.set(["jobs/backup"], .suspected, at: 20_000, cause: "timeout") {
            $0.threshold.origin = "job"
            $0.silenceSeconds = 20_000
        }
        watch.run(to: 30_000)
        #expect(watch.opened.map(\.subject) == ["all", "jobs/backup"], "\(watch.lines)")
    }

    @Test(arguments: [(2, 0), (3, 3), (4, 4)]) func `are joined only if their own alerts are due`(due: Int, joined: Int)
    {
        let now = Instant(nanoseconds: 0)
        let time = Timestamp(unixNanoseconds: 0)
        var fleet = Fleet(IncidentSettings(), at: Moment(now: now, time: time))
        for (index, name) in strangers(1...20).enumerated() {
            let verdict = NodeVerdict(identity(name), index < 4 ? .suspected : .trusted, since: time)
            let slot = fleet.slot(for: verdict.node)
            if index < 4 { fleet[clock: slot] = AlertClock(began: now, knownAt: now, lastHeard: now) }
            fleet.change(slot, at: now) { $0.adopt(verdict) }
        }
        let wave = Wave(time: time, now: now, due: Set(0..<Fleet.Slot(due)))
        #expect(wave.matches(among: [0, 1, 2, 3], mostlyDown: [], in: fleet).flatMap(\.nodes).count == joined)
    }
}

@Suite struct `A shared address` {
    @Test(arguments: [false, true]) func `is a failure domain`(isProxy: Bool) {
        var watch = watch(of: 20)
        watch.place(strangers(1...8), at: "10.0.0.5", isProxy: isProxy)
        watch.place(strangers(9...20), at: "10.0.0.5", isProxy: !isProxy)
        watch.set(strangers(1...8), .suspected, at: 0)
        watch.run(to: 999)
        #expect(watch.lines == ["10 opened: 8 of 8 nodes with \(isProxy ? "proxy" : "address")=10.0.0.5 are down"])
    }

    @Test func `is not blamed if most of the fleet lives behind it`() {
        var watch = watch(of: 30)
        watch.place(strangers(1...25), at: "10.0.0.5")
        #expect(watch.subjects(losing: strangers(1...3)) == ["all"])
    }

    @Test func `is left out if the labels of domains are stated`() {
        var watch = watch(of: 20) { $0.domains = ["rack"] }
        watch.place(strangers(1...4), at: "10.0.0.5")
        #expect(watch.subjects(losing: strangers(1...4)) == ["all"])
    }

    @Test(arguments: ["address", "host"]) func `yields to a label that fits as well`(name: String) {
        var watch = watch(of: 20)
        for node in strangers(1...4) { watch.labels[node] = [name: "one"] }
        watch.place(strangers(1...4), at: "10.0.0.5")
        watch.place(strangers(5...8), at: "10.0.0.6")
        #expect(watch.subjects(losing: strangers(1...4)) == ["\(name)=one"])
    }

    @Test func `is hidden by a real label of its name`() {
        var watch = watch(of: 20)
        for node in strangers(1...4) { watch.labels[node] = ["address": node] }
        watch.place(strangers(1...4), at: "10.0.0.5")
        #expect(watch.subjects(losing: strangers(1...4)) == ["all"])
    }

    @Test(arguments: [7, 50]) func `does not split the incident of a group`(size: Int) {
        var watch = Watch(unlabelled("web", size))
        let names = (1...6).map { "web/web-\($0)" }
        watch.place(Array(names[..<3]), at: "10.0.0.5")
        watch.place(Array(names[3...]), at: "10.0.0.6")
        #expect(watch.subjects(losing: names) == ["web"])
    }

    /// The suspicions have no address, like those of a detector that has not heard the nodes since its own start.
    @Test func `keeps its incident over a restart`() throws {
        var watch = watch(of: 20)
        watch.place(strangers(1...4), at: "fd00::5")
        watch.set(strangers(1...4), .suspected, at: 0)
        try watch.restart(at: 100)
        watch.set(strangers(1...4), .trusted, at: 500)
        watch.run(to: 999)
        #expect(
            watch.lines == [
                "10 opened: 4 of 4 nodes with address=fd00::5 are down",
                "500 closed: The nodes with address=fd00::5 are back after 8 min",
            ])
    }
}
