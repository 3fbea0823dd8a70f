import PhiAccrual
import PhiTestSupport
import Testing

/// The detector was killed before it had saved the node's statistics, or it now has another model.
@Suite struct `A node that is restored from its verdict alone` {
    private struct Timeouts {
        let announced: Int64
        let configured: Int64?

        /// The timeouts after one heartbeat: of a new node, and of a restored one.
        func run(_ model: DetectorSpec) throws -> [Int64?] {
            let node = try NodeIdentity(group: "lab", name: "a")
            let start = Instant(nanoseconds: 0)
            let now = Instant(nanoseconds: .seconds(1))
            var configuration = Detector.Configuration(levels: [.suspect()], model: model)
            configuration.rules.all.interval = configured
            return [false, true].map { isRestored in
                var detector = Detector(configuration)
                var events: [Event] = []
                if isRestored {
                    detector.restore(
                        node, key: .named("a"), bytes: nil, verdicts: [.learning], incarnation: 1, soonest: now,
                        latest: Instant(nanoseconds: .seconds(60)), at: start, into: &events)
                }
                detector.announce(node, key: .named("a"), at: now, into: &events)
                let heartbeat = Heartbeat(key: .named("a"), incarnation: 1, sequence: 2, announcedInterval: announced)
                detector.receive(heartbeat, at: now, into: &events)
                return detector.status(of: .named("a"), at: now)?.levels[0].timeout
            }
        }
    }

    @Test(arguments: DetectorRegistry.all.map(\.name), [.seconds(1), .hours(1)] as [Int64])
    func `has the timeout of a new node once it is heard`(model: String, interval: Int64) throws {
        let spec = try #require(DetectorRegistry.all.first { $0.name == model }).spec
        for (announced, configured) in [(interval, nil), (0, interval), (0, nil)] as [(Int64, Int64?)] {
            let nodes = Timeouts(announced: announced, configured: configured)
            let timeouts = try nodes.run(spec)
            #expect(timeouts[1] == timeouts[0], "announced \(announced), configured \(configured ?? 0)")
        }
    }
}
