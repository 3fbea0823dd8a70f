import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `The same lives by HTTP and by ZeroMQ` {
    private enum Door {
        case http
        /// A sender that numbers what it sends, and states no send times. It says as much as a call does.
        case plainZeroMQ
        /// A sender like `phi beat`, which states its send times, and skips the numbers that it misses in a stall.
        case fullZeroMQ
    }
    /// What a subscriber sees of one event. The incarnation is left out, because only its changes mean something.
    private struct Seen: Equatable, CustomStringConvertible {
        let text: String
        let milliseconds: Int64
        var description: String { "\(text) at \(milliseconds) ms" }
    }

    private func play(_ lives: GeneratedLives, through door: Door) throws -> [Seen] {
        let folder = try Folder()
        let world = try VirtualStage { $0.state = "\(folder.path)/state" }
        let start = world.clock.now
        let wallStart = start.nanoseconds + world.clocks.civilOffset
        // A connection with several nodes would be that of a relay.
        let connect = {
            try Dictionary(uniqueKeysWithValues: ["a", "b", "c"].map { ($0, try world.connect()) })
        }
        var connections = try connect()
        var sequences: [UInt32: UInt32] = [:]
        for (time, deed) in lives.deeds {
            try world.run(for: start + time - world.clock.now)
            guard case .send(let report, let life, let labels) = deed else {
                try world.restart()
                connections = try connect()
                continue
            }
            let node = try NodeAnnouncement(identity: NodeIdentity(group: "edge", name: life.node), labels: labels)
            let interval = life.announcesInterval ? life.interval.nanoseconds : 0
            guard door != .http else {
                let call = HeartbeatCall(report, of: node, interval: interval, life: life.name)
                try #require(try world.call(call).outcome == .accepted)
                continue
            }
            var heartbeat = Heartbeat(
                key: node.key, incarnation: life.number, sequence: sequences[life.number] ?? 0,
                announcedInterval: interval)
            heartbeat.report = report
            if door == .fullZeroMQ {
                heartbeat.sent = world.clock.now.nanoseconds
                if interval > 0 {
                    heartbeat.sequence = max(heartbeat.sequence, UInt32((time - life.start) / life.interval))
                }
            }
            sequences[life.number] = heartbeat.sequence + 1
            try world.send(heartbeat, of: node, through: try #require(connections[life.node]))
        }
        try world.run(for: .seconds(20))
        return try world.newEvents().compactMap { Self.seen(in: $0, since: wallStart) }
    }

    private static func seen(in event: EventMessage, since start: Int64) -> Seen? {
        guard let node = event.node else { return nil }
        let labels = event.labels.sorted { $0.key < $1.key }
        switch event {
        case .transition(let change):
            let text =
                "\(node) \(change.level): \(change.to), \(change.cause ?? "-"), life \(change.life ?? 0), \(labels)"
            return Seen(text: text, milliseconds: (change.place.at.unixNanoseconds - start) / 1_000_000)
        case .notice(let notice):
            return Seen(
                text: "\(node) \(notice.code), \(labels)",
                milliseconds: (notice.place.at.unixNanoseconds - start) / 1_000_000
            )
        }
    }

    @Test(arguments: historySeeds(12, quickly: 3)) func `cause the same events at the same times`(seed: UInt64) throws {
        let lives = GeneratedLives(seed: seed, stalls: [0.1...2, 2...8, 8...30])
        let byHTTP = try play(lives, through: .http)
        let byZeroMQ = try play(lives, through: .plainZeroMQ)
        #expect(byHTTP.contains { $0.text.contains("suspected") } && byHTTP.contains { $0.text.contains("restarted") })
        #expect(zip(byHTTP, byZeroMQ).first { $0 != $1 } == nil)
        #expect(byHTTP.count == byZeroMQ.count)
    }

    @Test func `cause the same events if the detector restarts beside two lives`() throws {
        let lives = GeneratedLives(seed: 0, stalls: [0.1...2, 2...8, 8...30], restartsInOverlaps: true)
        let byHTTP = try play(lives, through: .http)
        let byZeroMQ = try play(lives, through: .plainZeroMQ)
        let suspicions = [byHTTP, byZeroMQ].map { $0.filter { $0.text.contains("suspected") }.map(\.milliseconds) }
        #expect(suspicions[0] == suspicions[1])
        knownLoss(
            "The names of lives have no order, so a restarted detector publishes restarts that did not happen, and miscounts later lives.",
            measured: byHTTP.count { !byZeroMQ.contains($0) }, known: 6, acceptable: 0)
    }

    /// A sender that says more about itself gets slightly other timeouts, so a stall close to a timeout could go either way.
    @Test(arguments: historySeeds(12, quickly: 3)) func `get the same verdicts as those of phi beat`(seed: UInt64)
        throws
    {
        let lives = GeneratedLives(seed: seed, stalls: [0.1...1.9, 20...30])
        let byHTTP = try play(lives, through: .http)
        let byZeroMQ = try play(lives, through: .fullZeroMQ)
        for node in ["a", "b", "c"] {
            let verdicts = [byHTTP, byZeroMQ].map { $0.filter { $0.text.hasPrefix("edge/\(node) suspect:") } }
            let isSame = verdicts[0].map(\.text) == verdicts[1].map(\.text)
            #expect(isSame && !verdicts[0].isEmpty, "\(verdicts[0]) and \(verdicts[1]) after \(lives.story(of: node))")
        }
    }
}
