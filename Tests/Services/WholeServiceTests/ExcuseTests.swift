import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiNotifications

/// The promise: whatever has delayed an alert once does not delay it again. The converse: the first excuse counts in full.
@Suite(.slow) struct `An excuse does not renew itself` {
    private final class Site {
        let service: SimulatedService
        var random: SplitMix64
        /// By the kind of incident, when the first page came.
        private(set) var pages: [Incident.Kind: Instant] = [:]
        let node: NodeAnnouncement

        init(seed: UInt64, minTrusted: Int? = nil) throws {
            var configuration = ServiceConfiguration()
            var receiver = Receiver(.webhook, "http://receiver.invalid")
            try receiver.complete()
            configuration.notify = [receiver]
            configuration.incidents.minTrusted["db"] = minTrusted
            random = SplitMix64(seed: seed)
            node = try NodeAnnouncement(identity: NodeIdentity(group: "db", name: "a"), labels: [:])
            service = try SimulatedService(
                configuration, clock: SimulatedClock(at: Instant(nanoseconds: 0)), seed: seed)
            service.machine.deliver = { [unowned self] delivery in
                for message in delivery.messages where message.phase == .firing {
                    pages[message.incident.kind] = pages[message.incident.kind] ?? service.now
                }
                return .accepted
            }
        }

        func time(_ seconds: ClosedRange<Int>) -> Duration { .seconds(Int.random(in: seconds, using: &random)) }
        func pass(_ time: Duration) { service.run(until: service.now + time) }

        func beat(times: Int) {
            for _ in 0..<times {
                let sequence = UInt32(service.now.nanoseconds / 1_000_000_000)
                let heartbeat = Heartbeat(
                    key: node.key, incarnation: 1, sequence: sequence, announcedInterval: 1_000_000_000)
                service.send(heartbeat, from: node)
                pass(.seconds(1))
            }
        }

        func restart(after downtime: Duration) throws {
            if random.chance(0.5) { service.kill() } else { service.stop() }
            pass(downtime)
            try service.start()
        }
    }

    @Test(arguments: historySeeds(40, quickly: 4)) func `in a loop of restarts`(seed: UInt64) throws {
        let site = try Site(seed: seed, minTrusted: 1)
        site.beat(times: 30)
        site.pass(site.time(5...9))
        try site.restart(after: site.time(1...100))
        let firstStart = site.service.now
        while site.service.now < firstStart + .seconds(30) {
            site.pass(site.time(2...7))
            try site.restart(after: site.time(0...3))
        }
        for kind in [Incident.Kind.node, .group] {
            let wait = try #require(site.pages[kind]) - firstStart
            #expect((.seconds(10)...Duration.seconds(25)).contains(wait), "\(kind)")
        }
    }

    @Test(arguments: historySeeds(10, quickly: 2)) func `but a start after a long stop has its wait`(seed: UInt64)
        throws
    {
        let site = try Site(seed: seed, minTrusted: 1)
        site.beat(times: 30)
        site.pass(site.time(5...9))
        try site.restart(after: site.time(1...100))
        site.pass(site.time(1...8))
        try site.restart(after: site.time(301...900))
        site.pass(site.time(1...8))
        site.beat(times: 30)
        #expect(site.pages == [:])
    }

    @Test(arguments: historySeeds(10, quickly: 2)) func `but a node that is back has time to connect`(seed: UInt64)
        throws
    {
        let site = try Site(seed: seed, minTrusted: 1)
        site.beat(times: 30)
        site.pass(site.time(5...9))
        try site.restart(after: site.time(1...100))
        site.pass(site.time(1...8))
        try site.restart(after: site.time(10...200))
        site.pass(site.time(0...4))
        site.beat(times: 30)
        #expect(site.pages == [:])
    }

    @Test(arguments: historySeeds(10, quickly: 2), [false, true])
    func `for a job that is missed while no run lasts long enough to judge it`(seed: UInt64, isMissed: Bool) throws {
        let site = try Site(seed: seed)
        site.service.send(Ping(.alive, of: site.node, interval: 60_000_000_000, reason: nil))
        site.pass(.seconds(1))
        let end = site.service.now + .seconds(isMissed ? 300 : 50)
        while site.service.now < end {
            try site.restart(after: site.time(0...3))
            site.pass(site.time(1...4))
        }
        #expect(site.pages.isEmpty != isMissed)
    }

    @Test(arguments: [1, 2, 5]) func `for a node that joins an open alert`(upSeconds: Int) throws {
        let loop = Fault(part: .detector, kind: .crash, start: 145, down: 2, up: upSeconds, times: 40)
        let deaths = [(0, 100), (1, 100), (2, 100), (3, 125)].map { Fault(part: .node($0), kind: .crash, start: $1) }
        let world = try StoryWorld(Story(faults: deaths + [loop]))
        _ = try world.play(until: 180)
        #expect(world.messages.contains { $0.message.incident.nodes.contains("web/n4") })
    }

    @Test(arguments: historySeeds(40, quickly: 4)) func `for a job that fails after its pause`(seed: UInt64) throws {
        let site = try Site(seed: seed)
        func run(_ report: Ping.Report) {
            let reason = [nil, "exit status 1", "exit status 2"].randomElement(using: &site.random) ?? nil
            site.service.send(Ping(report, of: site.node, interval: 600_000_000_000, reason: reason))
            site.pass(.seconds(1))
        }
        run(.alive)
        let pause = site.time(10...60)
        try site.service.command(.pause(PauseRequest(site.node.identity, for: pause)))
        for _ in 0..<Int.random(in: 1...3, using: &site.random) { run(.failed) }
        site.pass(pause + site.time(1...300))
        #expect(site.pages == [:])
        run(.failed)
        site.pass(.seconds(10))
        #expect(site.pages[.node] != nil)
    }
}
