import PhiAccrual
import PhiEvents
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

@testable import PhiDetectorService

/// A simulated world drives the real service: the same heartbeats at the same times, through real sockets.
@Suite struct `A live detector decides like a simulated one` {
    /// All nodes share a connection, as behind a relay.
    private static let head = "nodes 16 group=web every=100ms relay=r\nlearn 8s\nrun 8s\n"
    private static let scenarios = [
        "network delay=10ms jitter=3ms loss=1%\nat 1s crash 2 apart=1s",
        "at 1s cut all for=1s\nat 4s crash 1",
        "at 1s pause-detector for=1s\nat 500ms crash 1",
        "network loss=30%\nat 1s crash 2 apart=1s",
        """
        nodes 4 group=broken every=100ms relay=r
        at 500ms crash-loop all group=broken up=500ms down=2500ms apart=200ms
        at 2s crash 1 group=web
        """,
    ]

    /// A suspicion, or its end.
    private struct Change {
        var words: String
        /// Nanoseconds since the end of the time for learning.
        var at: Int64
    }

    @Test(.slow, arguments: scenarios) func `in its main scenarios`(scenario: String) throws {
        let simulation = Simulation(try Scenario(parsing: Self.head + scenario, file: "scenario"), seed: 1)
        let simulated = try simulatedChanges(in: simulation).sorted { $0.words < $1.words }
        let live = try liveChanges(in: simulation).sorted { $0.words < $1.words }
        #expect(!simulated.isEmpty)
        try #require(live.map(\.words) == simulated.map(\.words))
        #expect(zip(live, simulated).map { abs($0.at - $1.at) }.max() == 0)
    }

    private func simulatedChanges(in simulation: Simulation) throws -> [Change] {
        let detector = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
        let settings = Simulation.Settings(
            detector: detector, levels: Level.standard(for: detector), hold: HoldRule(), onClose: .intervals(2))
        var changes: [Change] = []
        _ = try simulation.run(settings) { event, time in
            guard case .transition(let change) = event, [change.from, change.to].contains(.suspected) else { return }
            let level = settings.levels[change.level].name
            changes.append(Change(words: "\(change.node.name) \(level) \(change.to)", at: time))
        }
        return changes
    }

    private func liveChanges(in simulation: Simulation) throws -> [Change] {
        let world = try VirtualStage()
        let relay = try world.connect()
        let start = world.clock.now + .nanoseconds(simulation.scenario.learning)
        var stops = simulation.scenario.detectorFaults[...]
        for delivery in try simulation.deliveries() {
            if let stop = stops.first, stop.at <= delivery.at {
                try world.clock.advance(to: start + .nanoseconds(stop.at - 1))
                try world.clock.jump(to: start + .nanoseconds(stop.at + stop.duration))
                stops.removeFirst()
            }
            try world.clock.advance(to: start + .nanoseconds(delivery.at))
            let node = try NodeAnnouncement(identity: delivery.node)
            var heartbeat = delivery.heartbeat
            heartbeat.key = node.key
            try world.send(heartbeat, of: node, through: relay)
        }
        try world.clock.advance(to: start + .nanoseconds(simulation.scenario.time))

        let startTime = world.clocks.civilTime(of: start).unixNanoseconds
        return try world.newEvents().transitions
            .filter { [$0.from, $0.to].contains(.suspected) }
            .map { Change(words: "\($0.node) \($0.level) \($0.to)", at: $0.place.at.unixNanoseconds - startTime) }
            .filter { $0.at >= 0 }
    }
}
