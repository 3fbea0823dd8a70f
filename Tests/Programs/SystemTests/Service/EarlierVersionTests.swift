import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `Files of earlier versions` {
        /// Node, sequence, and arrival of each row of a file of deadlines.
        private func arrivals(_ rows: some Collection<UInt8>) -> [String] {
            String(decoding: rows, as: UTF8.self).split(separator: "\n").map { row in
                row.split(separator: ",", omittingEmptySubsequences: false).prefix(3).joined(separator: ",")
            }
        }

        /// What each event of a file says, without its times and figures. Each hold is checked at its own pace, so two of them may
        /// end in either order. The events of each hold therefore have their own list.
        private func summaries(_ events: some Collection<UInt8>) throws -> [String: [String]] {
            try events.split(separator: UInt8(ascii: "\n")).reduce(into: [:]) { lists, line in
                let event = try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any] ?? [:]
                // A replay applies the present model. Only the silence of the node that died must outlast any first timeout.
                let isTimed = event["cause"] as? String == "timeout" || event["from"] as? String == "suspected"
                let isDeath = event["node"] as? String == "node-2" && event["level"] as? String == "suspect"
                if isTimed, !isDeath { return }
                // These releases had no notice about the connection of a node that is suspected already.
                if event["code"] as? String == "connection-closed" { return }
                let keys = ["kind", "code", "group", "node", "level", "from", "to", "cause", "life"]
                let subject = event["kind"] as? String == "hold" ? "hold of \(event["group"] ?? "")" : "nodes"
                lists[subject, default: []].append(keys.map { "\(event[$0] ?? "")" }.joined(separator: " "))
            }
        }

        /// The transitions of a file of events that no timeout decides.
        private func undisputed(_ events: some Collection<UInt8>) throws -> [String] {
            try events.split(separator: UInt8(ascii: "\n")).compactMap { line in
                let event = try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any] ?? [:]
                guard ["learning", "left"].contains(event["to"] as? String) else { return nil }
                return ["group", "node", "level", "to", "at"].map { "\(event[$0] ?? "")" }.joined(separator: " ")
            }
        }

        @Test
        func `a recording of format 3 replays its heartbeats under the present rules, and exports the same trace`()
            async throws
        {
            try await TestBed.run { bed in
                try Fixture.unpack("0.1.0/recording", to: bed.path("recording"))
                let replay = try bed.phi(
                    "replay", "recording", "--json", "--events", "events", "--deadlines", "deadlines")
                #expect(try await replay.exit() == 0, "\(replay.errors)")
                #expect(replay.errors.count == 1 && replay.errors[0].contains("no node because of a closed connection"))
                let rows = try arrivals(bed.contents("deadlines").utf8)
                #expect(rows == (try arrivals(Fixture.bytes("0.1.0/recording.deadlines"))))
                // The default bounds of timeouts are younger than the recording, so only suspicions differ.
                let before = try undisputed(Fixture.bytes("0.1.0/recording.events"))
                #expect(!before.isEmpty)
                #expect(try undisputed(bed.contents("events").utf8) == before)
                let export = try bed.phi("record", "--csv", "trace", "recording")
                #expect(try await export.exit() == 0, "\(export.errors)")
                // Version 0.1.0 exported the sender's clock, too.
                let trace = String(decoding: try Fixture.bytes("0.1.0/recording.trace"), as: UTF8.self)
                let expected = trace.split(separator: "\n").dropFirst().map { row in
                    let fields = row.split(separator: ",", omittingEmptySubsequences: false)
                    return "\(fields[0]),\(fields[1]),,\(fields[3])\n"
                }
                #expect(try bed.contents("trace") == "node,seq,sent_ns,arrival_ns\n" + expected.joined())
            }
        }

        @Test(arguments: ["0.2.0", "0.3.0", "0.4.0", "0.5.0"])
        func `a recording of a release replays its heartbeats with the same verdicts`(version: String) async throws {
            try await TestBed.run { bed in
                try Fixture.unpack("\(version)/recording", to: bed.path("recording"))
                let replay = try bed.phi("replay", "recording", "--events", "events", "--deadlines", "deadlines")
                #expect(try await replay.exit() == 0 && replay.errors.isEmpty, "\(replay.errors)")
                let rows = try arrivals(bed.contents("deadlines").utf8)
                #expect(rows == (try arrivals(Fixture.bytes("\(version)/recording.deadlines"))))
                let before = try summaries(Fixture.bytes("\(version)/recording.events"))
                #expect(before.values.joined().count > 40)
                #expect(try summaries(bed.contents("events").utf8) == before)
            }
        }

        /// A service with the levels of the earlier one. It keeps nodes for centuries, so that the fixture never becomes
        /// too old. What depends on the date, such as pauses, is tested with a set clock in `DetectorServiceTests`.
        private func service(_ state: String, in bed: TestBed) async throws -> RunningDetector {
            try await bed.detector(
                [
                    "--level", "suspect=mistakes=1/1m,within=1500ms", "--level", "evict=mistakes=1/1h,within=4s",
                    "--retention", "100000d", "--state", bed.path(state),
                ], model: "adaptive")
        }
        private func expectTunedPolicies(_ detector: RunningDetector, in bed: TestBed) async throws {
            let show = try bed.command("tune", "--json", at: detector.control)
            #expect(try await show.exit() == 0, "\(show.errors)")
            let shown = show.output.joined()
            for tuned in ["\"phi=9\"", "\"phi=5\"", "\"price=2000\"", "tune, group edge", "tune, node lab/dead"] {
                #expect(shown.contains(tuned), "\(shown)")
            }
        }

        @Test(arguments: ["0.1.0", "0.2.0"])
        func `a state folder that was closed continues with its events, learned states, and operator changes`(
            version: String
        )
            async throws
        {
            try await TestBed.run { bed in
                try Fixture.unpack("\(version)/stopped", to: bed.path("state"))
                let detector = try await service("state", in: bed)
                let published = try Fixture.lines("\(version)/stopped.events")
                let watch = try await bed.watch(detector, from: "beginning")
                #expect(Array(try await watch.lines(published.count).prefix(published.count)) == published)
                // Other warnings are possible: a loaded machine may pause the detector.
                for loss in ["cannot read from the state store", "dropped", "started a new event log", "was damaged"] {
                    #expect(!detector.program.errors.contains { $0.contains(loss) }, "\(detector.program.errors)")
                }
                try await expectTunedPolicies(detector, in: bed)

                // Learned states were persisted at most a pass before the service stopped.
                let before = try JSONDecoder().decode(
                    Samples.self, from: Data(try Fixture.bytes("\(version)/stopped.status")))
                let now = try await samples(of: detector, in: bed)
                #expect(Set(now.nodes.map(\.node)) == Set(before.nodes.map(\.node)))
                for node in before.nodes {
                    let present = try #require(now.nodes.first { $0.node == node.node })
                    #expect(present.samples >= node.samples - 60 && present.samples >= 20, "\(node.node)")
                }
            }
        }
        private func samples(of detector: RunningDetector, in bed: TestBed) async throws -> Samples {
            let status = try bed.command("status", "--json", at: detector.control)
            _ = try await status.exit()  // 1: a node is suspected
            return try JSONDecoder().decode(Samples.self, from: Data(status.output.joined().utf8))
        }
        private struct Samples: Decodable {
            struct Node: Decodable {
                var node: String
                var samples: Int
            }
            var nodes: [Node]
        }

        @Test func `a state folder that was killed before a reboot begins a new log, and keeps operator changes`()
            async throws
        {
            try await TestBed.run { bed in
                try Fixture.unpack("0.1.0/killed", to: bed.path("state"))
                let detector = try await service("state", in: bed)
                try await expectTunedPolicies(detector, in: bed)
                let status = try await samples(of: detector, in: bed)
                #expect(status.nodes.count == 6 && status.nodes.allSatisfy { $0.samples >= 20 })
            }
        }
    }
}
