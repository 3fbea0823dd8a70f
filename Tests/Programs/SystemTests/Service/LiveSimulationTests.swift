import Foundation
import HeartbeatProtocol
import NetworkProfiles
import PhiAccrual
import Recordings
import Simulation
import TestSupport
import Testing
import ZeroMQ

extension SystemTests {
    /// A simulated world drives a real detector: the same heartbeats at the same times, through real sockets.
    @Suite(.slowTestsOnRequest) struct `A live detector decides like a simulated one` {
        /// A tenth of the size, and ten heartbeats a second. All nodes share a connection, as behind a relay.
        private static let head = "nodes 16 group=web every=100ms relay=r\nlearn 8s\nrun 8s\n"
        static let scenarios = [
            "ordinary": "network delay=10ms jitter=3ms loss=1%\nat 1s crash 2 apart=1s", "cut": "at 1s cut all for=1s",
            "detector stopped": "at 1s pause-detector for=1s\nat 500ms crash 1",
            "30 % loss": "network loss=30%\nat 1s crash 2 apart=1s",
            "crash loop":
                "nodes 4 group=broken every=100ms relay=r\nat 500ms crash-loop all group=broken up=500ms down=2500ms apart=200ms\nat 2s crash 1 group=web",
        ]

        private struct Change: Hashable, CustomStringConvertible {
            var node: String
            var level: String
            var verdict: Verdict
            var at: Double  // s
            var description: String { "\(at.formattedDuration) \(node) \(level) \(verdict.rawValue)" }
        }

        /// All at the same time: they wait most of it.
        @Test(.tags(.slow)) func `in its main scenarios`() async throws {
            try await withThrowingTaskGroup { group in
                for (name, text) in Self.scenarios {
                    group.addTask {
                        // A machine that is too busy changes what a detector hears. A difference between the two stays.
                        var differences = try await Self.differences(name, Self.head + text)
                        for _ in 0..<3 where !differences.isEmpty {
                            differences = try await Self.differences(name, Self.head + text)
                        }
                        #expect(differences == [], "\(name)")
                    }
                }
                try await group.waitForAll()
            }
        }

        private static func differences(_ name: String, _ text: String) async throws -> [String] {
            var differences: [String] = []
            let simulation = Simulation(try Scenario(parsing: text, file: name), seed: 1)
            try await TestBed.run { bed in
                let detector = try await bed.detector(["--record", bed.path("recording")], model: nil)
                let watch = try await bed.watch(detector)
                let stops = simulation.scenario.detectorFaults.map { ($0.at, $0.at + $0.duration) }
                let deliveries = try simulation.deliveries().map(Sent.init)
                let start = try await send(
                    deliveries, until: simulation.scenario.time, to: detector, stoppedIn: stops)
                let events = try await detector.eventsUpToNow(in: watch)
                detector.program.terminate()
                #expect(try await detector.program.exit() == 0)
                // What a busy machine delays changes what a detector learns, and so its timeouts.
                let arrivals = try arrivals(in: bed.path("recording"))
                let lateness = deliveries.map { sent in (arrivals[sent.heartbeat] ?? sent.at + start) - start - sent.at
                }
                #expect(arrivals.count == deliveries.count)
                var expected = try simulated(simulation, lateness: lateness)
                let pauses = events.compactMap(\.notice).filter { $0.code == "detector-paused" }
                    .reduce(0) { $0 + ($1.numbers["seconds"] ?? 0) }
                // The stop of the scenario is in both.
                let stopped = stops.reduce(0) { $0 + ($1.1 - $1.0).seconds }
                let tolerance = 0.1 + max(0, pauses - stopped)
                // No node sends after the end, and what happens shortly before it may happen after it in the other run.
                let end = simulation.scenario.time.seconds - tolerance - 0.5
                for (change, timeout) in changes(events, since: start) {
                    // On a busy machine the detector's own timestamps are uncertain, and it gives its nodes more time. How much depends
                    // on the machine, so only the verdicts must be the same, and each within a timeout of the simulated one.
                    let tolerance = tolerance + timeout
                    let match = expected.firstIndex {
                        ($0.node, $0.level, $0.verdict) == (change.node, change.level, change.verdict)
                            && abs($0.at - change.at) <= tolerance
                    }
                    if let match {
                        expected.remove(at: match)
                    } else if change.at < end {
                        differences.append("only live, ± \(tolerance) s: \(change)")
                    }
                }
                differences += expected.filter { $0.at < end }.map { "only simulated: \($0)" }
            }
            return differences
        }

        /// The Unix time in nanoseconds at which a detector received each heartbeat.
        private static func arrivals(in recording: String) throws -> [Heartbeat: Int64] {
            var reader = try RecordingReader([recording])
            var (arrivals, offset): ([Heartbeat: Int64], Int64) = ([:], 0)
            while let item = try reader.next() {
                switch item {
                case .beginning(let header, _): offset = header.wallOffset
                case .clock(let wallOffset): offset = wallOffset
                case .input(.heartbeats(let heartbeats, let now)):
                    for heartbeat in heartbeats { arrivals[heartbeat] = now.nanoseconds + offset }
                default: break
                }
            }
            return arrivals
        }

        private static func simulated(_ simulation: Simulation, lateness: [Int64]) throws -> [Change] {
            let detector = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
            let settings = Simulation.Settings(
                detector: detector, levels: Level.standard(for: detector), hold: HoldRule(), onClose: .intervals(2))
            var changes: [Change] = []
            _ = try simulation.run(settings, lateness: lateness) { event, time in
                guard case .transition(let change) = event, time >= 0,
                    change.to == .suspected || change.from == .suspected
                else {
                    return
                }
                changes.append(
                    Change(
                        node: change.node.name, level: settings.levels[change.level].name, verdict: change.to,
                        at: time.seconds))
            }
            return changes
        }

        /// Suspicions and their ends, with the timeout of the level in seconds.
        private static func changes(_ events: [EventMessage], since start: Int64) -> [(Change, timeout: Double)] {
            events.compactMap(\.transition).filter { $0.to == .suspected || $0.from == .suspected }.map {
                let at = ($0.place.at.unixNanoseconds - start).seconds
                return (
                    Change(node: $0.node, level: $0.level, verdict: $0.to, at: at), $0.threshold.seconds ?? 0
                )
            }.filter { $0.0.at >= 0 }
        }

        /// A delivery of the simulation, as it is sent through a socket.
        private struct Sent {
            var at: Int64
            var announcement: NodeAnnouncement
            var heartbeat: Heartbeat

            init(_ delivery: Simulation.Delivery) throws {
                (at, announcement) = (delivery.at, try NodeAnnouncement(identity: delivery.node))
                let simulated = delivery.heartbeat
                heartbeat = Heartbeat(
                    key: announcement.key, incarnation: simulated.incarnation, sequence: simulated.sequence,
                    sent: simulated.sent, announcedInterval: simulated.announcedInterval,
                    isLeaving: simulated.isLeaving)
            }
        }

        /// Sends each heartbeat at its time, and stops the detector when the scenario does.
        ///
        /// - Returns: The Unix time in nanoseconds at which learning ended.
        private static func send(
            _ deliveries: [Sent], until end: Int64, to detector: RunningDetector, stoppedIn stops: [(Int64, Int64)]
        ) async throws -> Int64 {
            let program = detector.program
            let endpoint = Endpoint(detector.heartbeats)
            let first = deliveries.first?.at ?? 0
            return try await Task.detached {
                let context = try Context()
                let socket = try Socket.bestEffortPublisher(queue: 10_000, in: context)
                // A sender that is late closes the socket right after the last heartbeats.
                try socket.set(.linger, to: 10_000)
                try socket.connect(to: endpoint)
                try await eventually("the detector has subscribed") { try socket.receiveMultipart() != nil }
                let clock = ContinuousClock()
                let start = clock.now
                let unix = Int64(Date().timeIntervalSince1970 * 1e9) - first
                var signals = stops.flatMap { [($0.0, SIGSTOP), ($0.1, SIGCONT)] }[...]
                for delivery in deliveries {
                    while let signal = signals.first, signal.0 <= delivery.at {
                        try await clock.sleep(until: start + .nanoseconds(signal.0 - first), tolerance: .zero)
                        program.signal(signal.1)
                        signals.removeFirst()
                    }
                    try await clock.sleep(until: start + .nanoseconds(delivery.at - first), tolerance: .zero)
                    _ = try socket.send(HeartbeatFrame.encode(delivery.heartbeat, announcing: delivery.announcement))
                }
                try await clock.sleep(until: start + .nanoseconds(end - first), tolerance: .zero)
                return unix
            }.value
        }
    }
}
