import Foundation
import PhiAccrual
import PhiHeartbeatFormat
import PhiProbes
import PhiTestSupport
import Testing

struct `A prober with its detector` {
    @Test(.slow, arguments: historySeeds(32, quickly: 6))
    func `shows each dead target, blames no living one, and invents no recovery`(seed: UInt64) throws {
        var life = try ProberLife(seed: seed)
        try life.run(episodes: 14)
        #expect(life.faults == [])
    }

    private func world(_ urls: [String] = [], names: [String] = []) throws -> ProbedWorld {
        var plan = ProbePlan()
        plan.targets = try urls.map { try ProbeTarget(url: $0, group: "g") }
        let template = try ProbeTarget(url: "http://h:80", group: "g")
        plan.discoveries = names.map { ProbeDiscovery(query: .addresses($0), template: template) }
        var world = ProbedWorld(plan)
        for address in ["10.0.0.1", "10.0.0.2"] { world.servers[address] = .init() }
        return world
    }
    private func node(_ name: String) throws -> NodeIdentity { try NodeIdentity(group: "g", name: name) }

    /// Servers 1 to 3 can be in the plan by their address, and 4 to 6 by a name each. Every second one is dead.
    @Test(.slow, arguments: 0..<10 as Range<UInt64>) func `follows each new plan, and invents no recovery`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        var world = try world()
        for number in 1...6 {
            world.servers["10.0.0.\(number)"] = .init(health: number % 2 == 0 ? .closed : .up)
            world.zone[.addresses("name\(number)")] = [.init(host: "10.0.0.\(number)")]
        }
        try world.startProber()
        for _ in 0..<8 {
            let numbers = (1...6).filter { _ in Bool.random(using: &random) }
            world.plan = try self.world(
                numbers.filter { $0 <= 3 }.map { "http://10.0.0.\($0):80" },
                names: numbers.filter { $0 > 3 }.map { "name\($0)" }
            ).plan
            for index in world.plan.targets.indices {
                world.plan.targets[index].probe.period = .seconds(Int.random(in: 1...2, using: &random))
            }
            let before = try (1...6).map { world.verdict(try node("10.0.0.\($0):80")) }
            let earlier = world.transitions.count
            try world.reloadProber()
            world.run(for: .seconds(60))
            for number in 1...6 {
                let name = try node("10.0.0.\(number):80")
                let verdict = world.verdict(name)
                guard numbers.contains(number) else {
                    #expect(verdict == nil || verdict == .left)
                    continue
                }
                #expect(verdict == (number % 2 == 0 ? .suspected : .trusted))
                let changes = world.transitions.dropFirst(earlier).filter { $0.node == name && $0.level == 0 }
                #expect(changes.isEmpty || before[number - 1] != verdict)
            }
        }
    }

    /// The judge is the kubelet: it acts when the probe that reaches `failureThreshold` has ended.
    @Test(arguments: seeds(60, quickly: 8))
    func `suspects each outage as soon as the kubelet acts, and never for fewer errors`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var world = try world(["http://10.0.0.1"])
        let period = Int64.seconds(Int64.random(in: 2...20, using: &random))
        let threshold = Int64.random(in: 2...6, using: &random)
        world.plan.targets[0].probe.period = .nanoseconds(period)
        world.plan.targets[0].probe.timeout = .seconds(1)
        world.plan.targets[0].probe.failureThreshold = Int(threshold)
        try world.startProber()
        // A new target has a longer timeout, because little is known about its link.
        world.run(for: 50 * period)
        for outage in 0..<25 {
            let earlier = world.transitions.count
            for _ in 0..<Int.random(in: 0...4, using: &random) {
                world.servers["10.0.0.1"]?.blips = .random(in: 1..<Int(threshold), using: &random)
                world.run(for: (threshold + 1) * period)
            }
            #expect(world.transitions.count == earlier)
            let health = [ProbedWorld.Health.sick, .closed, .silent].randomElement(using: &random) ?? .sick
            // The timeout of a steady target is less than four periods.
            let limit = (health == .silent ? max(threshold, 4) : threshold) * period + .milliseconds(10)
            world.servers["10.0.0.1"]?.health = health
            world.run(for: limit)
            #expect(world.verdict(try node("10.0.0.1:80")) == .suspected, "outage \(outage): \(health)")
            world.run(for: .random(in: 0...8 * period, using: &random))
            world.servers["10.0.0.1"]?.health = .up
            world.run(for: .random(in: 2 * period...10 * period, using: &random))
            #expect(world.verdict(try node("10.0.0.1:80")) == .trusted)
        }
    }

    /// Such a hang is shorter than the detector's timeout. The kubelet would act on it, so it is an outage and no lateness.
    @Test(arguments: [1, 2], [1, 10])
    func `learns no short hang that reaches the threshold`(threshold: Int, timeout: Int) throws {
        var world = try world(["http://10.0.0.1"])
        world.plan.targets[0].probe.timeout = .seconds(timeout)
        let period = Int64.seconds(10)
        world.plan.targets[0].probe.failureThreshold = threshold
        try world.startProber()
        world.run(for: 50 * period)
        for _ in 0..<20 {
            world.servers["10.0.0.1"]?.health = .silent
            world.run(for: 2 * period)
            world.servers["10.0.0.1"]?.health = .up
            world.run(for: 5 * period)
        }
        world.servers["10.0.0.1"]?.health = .silent
        world.run(for: 4 * period)
        #expect(world.verdict(try node("10.0.0.1:80")) == .suspected)
    }

    @Test func `says goodbye for a target that was removed while both were away`() throws {
        var world = try world(["http://10.0.0.1", "http://10.0.0.2"])
        try world.startProber()
        world.run(for: .seconds(60))
        world.stopDetector()
        world.stopProber(gracefully: true)
        let saved = SavedTarget.bytes(of: world.plan.savedTargets)
        world.plan.targets.removeLast()
        world.plan.formerTargets = try SavedTarget.list(in: saved)
        world.run(for: .seconds(5))
        world.startDetector(restoring: true)
        try world.startProber()
        world.run(for: .seconds(100))
        #expect(try [world.verdict(node("10.0.0.1:80")), world.verdict(node("10.0.0.2:80"))] == [.trusted, .left])
        #expect(!world.transitions.contains { $0.to == .suspected })
    }

    /// After a long absence, a detector accepts only the third one.
    @Test(arguments: 0..<6) func `says three goodbyes to a detector that subscribes late`(latePeriods: Int) throws {
        var plan = try world(["http://10.0.0.1"]).plan
        let period = plan.targets[0].probe.period.nanoseconds
        plan.formerTargets = plan.savedTargets
        plan.targets = []
        var fleet = try ProbedFleet(plan, maxTargets: 1, at: 0, civilOffset: .days(1))
        var heard = 0
        for step in 0..<12 {
            let isHeard = step >= latePeriods
            while fleet.beginNext(at: Int64(step) * period, isHeard: { _ in isHeard }) {}
            for case .send(_, .leaving, _, _) in fleet.dequeueActions() where isHeard { heard += 1 }
        }
        #expect(heard == 3)
    }

    @Test func `hears a target at once, and not after a period`() throws {
        var world = try world(["http://10.0.0.1"])
        world.plan.targets[0].probe.period = .seconds(3600)
        try world.startProber()
        world.run(for: .seconds(1))
        #expect(world.verdict(try node("10.0.0.1:80")) == .learning)
    }

    @Test func `moves on from an address that falls silent before the target has failed`() throws {
        var world = try world(["http://shop"])
        world.plan.mode = .fixed
        world.plan.targets[0].probe.timeout = .seconds(1)
        world.zone[.addresses("shop")] = [.init(host: "10.0.0.1"), .init(host: "10.0.0.2")]
        try world.startProber()
        world.run(for: .seconds(60))
        world.servers["10.0.0.1"]?.health = .silent
        world.run(for: .seconds(120))
        #expect(world.transitions.map(\.to).filter { $0 != .learning } == [.trusted, .trusted])
    }

    @Test func `says once that two names list one target, which stays when the first drops it`() throws {
        var world = try world(names: ["blue", "green"])
        world.zone = [.addresses("blue"): [.init(host: "10.0.0.1")], .addresses("green"): [.init(host: "10.0.0.1")]]
        try world.startProber()
        world.run(for: .seconds(60))
        #expect(world.notes == [.nameInUse(try node("10.0.0.1:80"))])
        world.zone[.addresses("blue")] = [.init(host: "10.0.0.2")]
        world.run(for: .seconds(180))
        #expect(world.verdict(try node("10.0.0.1:80")) == .trusted)
        #expect(!world.transitions.contains { $0.to == .left || $0.to == .suspected })
    }

    @Test func `keeps a target that some answers leave out`() throws {
        var world = try world(names: ["web"])
        try world.startProber()
        for turn in 0..<20 {
            world.zone[.addresses("web")] = [.init(host: "10.0.0.\(1 + turn % 2)")]
            world.run(for: .seconds(20))
        }
        #expect(Set(world.transitions.map(\.to)) == [.learning, .trusted])
    }

    @Test func `keeps no more nodes than its limit while addresses come and go, and none for long`() throws {
        var world = try world(names: ["web"])
        world.maxTargets = 6
        try world.startProber()
        for number in 1...20 {
            world.servers["10.0.1.\(number)"] = .init()
            world.zone[.addresses("web")] = [.init(host: "10.0.1.\(number)")]
            world.run(for: .seconds(40))
            #expect(try world.nodeCount <= 6 && world.verdict(node("10.0.1.\(number):80")) == .trusted)
        }
        world.run(for: .seconds(720))
        #expect(world.nodeCount == 2, "the last target, and the name")
    }

    @Test func `gives a probe the time for which the prober was paused`() throws {
        var fleet = try ProbedFleet(world(["http://10.0.0.1"]).plan, maxTargets: 1, at: 0, civilOffset: .days(1))
        func reasons(at now: Int64) -> [String] {
            fleet.expire(at: now)
            return fleet.dequeueActions().compactMap {
                if case .explain(_, let reason) = $0 { reason.text } else { nil }
            }
        }
        let began = fleet.beginNext(at: 0)
        fleet.notePause(.seconds(2))
        #expect(began && reasons(at: .seconds(11)) == [])
        #expect(reasons(at: .seconds(13)) == ["no answer within 10 s (probe of http://10.0.0.1:80/)"])
    }
}
