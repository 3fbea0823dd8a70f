import PhiTestSupport
import Testing

@testable import PhiNotifications

/// The promise: whatever is away for most of the time gets one critical alert, which stays open while that lasts.
/// The converse: what is planned, or happens once, tells no one.
@Suite(.slow) struct `Whatever is away most of the time is down` {
    private static let troubles: [[Fault]] = [
        [Fault(part: .node(0), kind: .crash, start: 100, down: 9, up: 1, times: 70)],
        [Fault(part: .node(0), kind: .stop, start: 100, down: 45, up: 5, times: 14)],
        [Fault(part: .node(13), kind: .crash, start: 100, down: 3, up: 1, times: 170)],
        [Fault(part: .group("db"), kind: .hang, start: 100, down: 12, up: 8, times: 35)],
        [Fault(part: .relay, kind: .crash, start: 100, down: 13, up: 3, times: 44)],
        [Fault(part: .group("db"), kind: .stop, start: 100)],
        [Fault(part: .prober, kind: .stop, start: 100)],
    ]

    private static func firing(in world: StoryWorld, _ severity: String) -> Set<String> {
        let firing = world.messages.map(\.message).filter { $0.phase == .firing && $0.incident.severity == severity }
        return Set(firing.map(\.incident.id))
    }

    @Test(arguments: troubles, [1, 3]) func `with one alert`(faults: [Fault], detectors: Int) throws {
        let world = try StoryWorld(Story(faults: faults), detectors: detectors)
        #expect(try world.play(until: 750) == [])
        let pages = Self.firing(in: world, "critical")
        #expect(pages.count == 1, "\(world.summaries)")
        #expect(!world.messages.contains { $0.message.phase == .ended && pages.contains($0.message.incident.id) })
    }

    @Test func `also if each node of a group lives only once`() throws {
        // The ten nodes are stopped, and then start in turn for two seconds each.
        let faults = (0..<10).flatMap { index in
            [
                Fault(part: .node(index), kind: .stop, start: 100, down: 20 + 20 * index),
                Fault(part: .node(index), kind: .stop, start: 122 + 20 * index, down: index == 9 ? 18 : nil),
            ]
        }
        let world = try StoryWorld(Story(faults: faults))
        _ = try world.play(until: 500)
        #expect(world.messages.map(\.message.incident.kind).allSatisfy { $0 == .group }, "\(world.summaries)")
        #expect(Self.firing(in: world, "critical").count == 1, "\(world.summaries)")
        #expect(world.messages.first?.second ?? .max < 200 && world.messages.last?.second ?? 0 > 320)
        #expect(world.messages.last?.message.incident.endReason == .recovered)
    }

    @Test func `also if the detector stops holding the nodes`() throws {
        let loop = Fault(part: .group("db"), kind: .hang, start: 100, down: 20, up: 4, times: 29)
        let world = try StoryWorld(Story(faults: [loop]))
        #expect(try world.play(until: 750) == [])
        #expect(Self.firing(in: world, "critical").count <= 2, "\(world.summaries)")
        #expect(!world.messages.contains { $0.message.incident.endReason == .recovered }, "\(world.summaries)")
    }

    @Test func `also if a relay is back just after each hold has expired`() throws {
        let loop = Fault(part: .relay, kind: .stop, start: 100, down: 33, up: 2, times: 20)
        let world = try StoryWorld(Story(faults: [loop]))
        #expect(try world.play(until: 750) == [])
        #expect(Self.firing(in: world, "critical").count == 1, "\(world.summaries)")
    }

    @Test(arguments: [(33, 39), (690, 32)])
    func `also if the detector restarts during most holds`(relayDown: Int, detectorUp: Int) throws {
        let loop = Fault(part: .relay, kind: .stop, start: 100, down: relayDown, up: 2, times: 700 / (relayDown + 2))
        let restarts = Fault(part: .detector, kind: .crash, start: 120, down: 1, up: detectorUp, times: 15)
        #expect(try StoryWorld(Story(faults: [loop, restarts])).play(until: 750) == [])
    }

    @Test func `but a hold does not last for the detector's whole downtime`() throws {
        let blips = Fault(part: .relay, kind: .crash, start: 100, down: 8, up: 52, times: 5)
        let downtime = Fault(part: .detector, kind: .crash, start: 346, down: 270)
        let world = try StoryWorld(Story(faults: [blips, downtime]))
        #expect(try world.play(until: 750) == [])
        #expect(Self.firing(in: world, "critical") == [], "\(world.summaries)")
    }

    @Test(arguments: troubles) func `also if the detector keeps restarting`(faults: [Fault]) throws {
        let restarts = Fault(part: .detector, kind: .crash, start: 120, down: 1, up: 39, times: 15)
        #expect(try StoryWorld(Story(faults: faults + [restarts])).play(until: 750) == [])
    }

    @Test(arguments: [Fault.Kind.crash, .stop], [2, 4, 8])
    func `also if no run of the detector can suspect a node`(kind: Fault.Kind, up: Int) throws {
        let death = Fault(part: .node(0), kind: .crash, start: 100, down: 900)
        let restarts = Fault(part: .detector, kind: kind, start: 100, down: 1, up: up, times: 300)
        #expect(try StoryWorld(Story(faults: [death, restarts])).play(until: 750) == [])
    }

    @Test(
        arguments: [
            Fault(part: .node(0), kind: .crash, start: 100, down: 4, up: 20, times: 10),
            Fault(part: .node(0), kind: .stop, start: 100, down: 20, up: 40, times: 6),
            Fault(part: .relay, kind: .crash, start: 100, down: 10, up: 40, times: 7),
        ])
    func `but what is mostly up gets a warning`(fault: Fault) throws {
        let world = try StoryWorld(Story(faults: [fault]))
        #expect(try world.play(until: 800) == [])
        #expect(Self.firing(in: world, "critical") == [], "\(world.summaries)")
        #expect(Self.firing(in: world, "warning").count == 1, "\(world.summaries)")
        #expect(world.messages.last?.message.phase == .ended)
    }

    @Test(
        arguments: [
            // A rolling deploy, a scale-down, a reboot of a whole group, and finished work.
            (10..<13).map { Fault(part: .node($0), kind: .stop, start: 20 * $0, down: 15) },
            (0..<9).map { Fault(part: .node($0), kind: .stop, start: 100 + $0) },
            [Fault(part: .group("db"), kind: .stop, start: 100, down: 55)],
            [Fault(part: .node(10), kind: .stop, start: 100), Fault(part: .group("db"), kind: .finish, start: 130)],
            // A scale-down after four deploys.
            [
                Fault(part: .node(0), kind: .stop, start: 100, down: 2, up: 30, times: 4),
                Fault(part: .node(0), kind: .stop, start: 240),
            ],
            // A script that finishes every minute.
            [Fault(part: .group("db"), kind: .finish, start: 100, down: 55, up: 5, times: 8)],
            // One restart of a carrier.
            [Fault(part: .relay, kind: .stop, start: 100, down: 13)],
            [Fault(part: .prober, kind: .stop, start: 100, down: 20)],
        ], [1, 3])
    func `but planned work tells no one`(faults: [Fault], detectors: Int) throws {
        let world = try StoryWorld(Story(faults: faults), detectors: detectors)
        _ = try world.play(until: 600)
        #expect(world.summaries == [])
    }

    @Test func `but restarts of a detector that hears its nodes tell no one`() throws {
        let restarts = Fault(part: .detector, kind: .stop, start: 100, down: 1, up: 4, times: 12)
        let world = try StoryWorld(Story(faults: [restarts]))
        #expect(try world.play(until: 400) == [])
        #expect(Self.firing(in: world, "critical") == [], "\(world.summaries)")
    }
}
