import Foundation
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `A recording of a live run` {
        /// An event without its position in a log; nil for notices about the service itself.
        private struct Verdict: Hashable {
            var json: String
            init?(_ line: String) throws {
                var object = try #require(
                    JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
                // Codes of notices that the service adds to the events of the detector.
                let own = [
                    "detector-started", "detector-stopped", "detector-paused", "suspended", "overloaded", "caught-up",
                    "feed-behind", "feed-caught-up",
                    "clock-step", "reloaded", "set", "unset", "incident-opened", "incident-changed", "incident-closed",
                    "host-answers", "host-silent", "away", "back",
                ]
                if let code = object["code"] as? String, own.contains(code) { return nil }
                for key in ["epoch", "sequence", "prev", "published_late_seconds"] { object[key] = nil }
                json = String(
                    decoding: try JSONSerialization.data(withJSONObject: object, options: .sortedKeys), as: UTF8.self)
            }
        }

        @Test(.slow) func `replays to the same verdicts across files, tuning, and pauses`()
            async throws
        {
            try await TestBed.run { bed in
                try """
                levels: {suspect: "mistakes=1/20hb", evict: "phi=4"}
                damping: {flaps: 2, within: 1m, quiet_period: 1s}
                hold: {share: 0.5, min_excess: 3, max_duration: 2s}
                record: {folder: \(bed.path("recording")), file_size: 50KB, total_size: 100MB}
                """.write(toFile: bed.path("phi.yaml"), atomically: true, encoding: .utf8)
                let detector = try await bed.detector(["--config", bed.path("phi.yaml")], model: "adaptive")
                let watch = try await bed.watch(detector)
                let network = [
                    "--to", detector.heartbeats, "--every", "100ms", "--jitter", "60ms", "--loss", "0.02", "--seed",
                    "11",
                ]
                let swarm = try bed.phi(["swarm", "--nodes", "60", "--for", TestBed.lifetime] + network)
                for node in 1...4 { try await watch.transition(of: "node-\(node)", to: .trusted) }
                for command in [
                    ["tune", "suspect=phi=2", "--group", "swarm"], ["tune", "evict=phi=6", "--node", "swarm/node-2"],
                    ["pause", "swarm/node-3", "--for", "2s"], ["forget", "swarm/node-4"],
                    ["tune", "--unset", "suspect", "--group", "swarm"],
                ] {
                    let done = try bed.command(command, at: detector.control)
                    #expect(try await done.exit() == 0, "\(done.errors)")
                }
                // All nodes stop at once, which causes a hold, since they were heard ten times.
                try await detector.waitForHeartbeats(60 * 12)
                swarm.signal(SIGSTOP)
                _ = try await watch.line("a hold") { $0.contains(#""code":"begins""#) }
                swarm.signal(SIGCONT)
                let faults = ["--crash", "5", "--pause", "10", "--pause-for", "1s", "--for", "4s"]
                try await bed.phi(["swarm", "--group", "troubled", "--nodes", "15"] + faults + network).expectSuccess()
                try await eventually("the recording has several files") {
                    try FileManager.default.contentsOfDirectory(atPath: bed.path("recording")).count > 3
                }
                swarm.terminate()
                #expect(try await swarm.exit() == 0)
                try await watch.events("goodbye", count: 2 * 60) {
                    $0.transition?.group == "swarm" && $0.transition?.to == .left
                }
                _ = try await detector.eventsUpToNow(in: watch)
                detector.program.terminate()
                #expect(try await detector.program.exit() == 0)

                let replay = try bed.phi("replay", bed.path("recording"), "--events", bed.path("events.ndjson"))
                #expect(try await replay.exit() == 0, "\(replay.errors)")
                let emittedAgain = try bed.contents("events.ndjson").split(separator: "\n").map(String.init)
                    .compactMap(Verdict.init)
                try await eventually("the subscriber has printed as many events") {
                    try watch.output.compactMap(Verdict.init).count >= emittedAgain.count
                }
                watch.terminate()
                _ = try await watch.exit()
                let published = try watch.output.compactMap(Verdict.init)
                #expect(published.count > 300)
                #expect(published.count == emittedAgain.count)
                // Verdicts are published before notices, and in their own order.
                func isVerdict(_ event: Verdict) -> Bool { event.json.contains(#""kind":"transition""#) }
                #expect(published.filter(isVerdict) == emittedAgain.filter(isVerdict))
                for (one, other) in zip(published.map(\.json).sorted(), emittedAgain.map(\.json).sorted())
                where one != other {
                    Issue.record("told \(one), and in the replay \(other)")
                    return
                }
            }
        }

        @Test func `starts and stops on request, and is refused without a folder`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector("--record", bed.path("recording"))
                for (option, expected) in [("--off", "recording is off"), ("--on", ".phirec")] {
                    let command = try bed.command("record", option, at: detector.control)
                    #expect(try await command.exit() == 0, "\(command.errors)")
                    #expect(command.output.joined().contains(expected), "\(command.output)")
                }
                let other = try await bed.detector()
                let refused = try bed.command("record", "--on", at: other.control)
                #expect(try await refused.exit() == 2)
                #expect(refused.errors.joined().contains("--record DIR"))
            }
        }

        @Test(.enabled(if: SmallDisk.mayMount, "only root may make a small disk"))
        func `stops with an error when its disk is full, and detection continues`() async throws {
            try await TestBed.run { bed in
                let disk = try #require(SmallDisk(at: bed.path("disk"), mebibytes: 2))
                let detector = try await bed.detector("--record", bed.path("disk/recording"))
                let watch = try await bed.watch(detector)
                let first = try bed.beat("first", to: detector, every: "50ms")
                try await watch.transition(of: "first", to: .trusted)
                try await eventually("the trust is on the disk") {
                    _ = try await bed.phi("replay", bed.path("disk/recording"), "--events", "early.ndjson").exit()
                    return (try? bed.contents("early.ndjson"))?.contains(#""to":"trusted""#) == true
                }
                disk.fill()
                _ = try await detector.program.note("the end") {
                    $0.contains("level=error") && $0.contains("recording stopped")
                        && $0.contains("No space left")
                }
                let line = try await watch.line("the end") { $0.contains(#""code":"recording-stopped""#) }
                #expect(line.contains("No space left"))

                // Detection continues.
                let second = try bed.beat("second", to: detector, every: "50ms")
                try await watch.transition(of: "second", to: .trusted)
                for node in [first, second] { node.crash() }
                try await detector.suspicion(of: "second", seenBy: watch)
                // A new recording cannot start while the disk is full, and the request is refused.
                let refused = try bed.command("record", "--on", at: detector.control)
                #expect(try await refused.exit() == 2)
                #expect(refused.errors.joined().contains("No space left"), "\(refused.errors)")
                detector.program.terminate()
                #expect(try await detector.program.exit() == 0)

                // The part that was written before replays to the same events.
                let replay = try bed.phi(
                    "replay", bed.path("disk/recording"), "--events", bed.path("events.ndjson"))
                #expect(try await replay.exit() == 0, "\(replay.errors)")
                let published = try watch.output.compactMap(Verdict.init).filter {
                    $0.json.contains(#""node":"first""#)
                }
                let emittedAgain = try bed.contents("events.ndjson").split(separator: "\n").map(String.init)
                    .compactMap(Verdict.init)
                #expect(emittedAgain.count >= 2 && published.starts(with: emittedAgain))
            }
        }
    }

    @Suite struct `A what-if answer` {
        @Test(.realTime)
        func `equals a replay of the recording under each policy`() async throws {
            try await TestBed.run { bed in
                let folder = bed.path("recording")
                let detector = try await bed.detector(
                    ["--hold", "off", "--level", "suspect=phi=6", "--record", folder], model: "normal")
                let watch = try await bed.watch(detector)
                let swarm = try bed.phi(
                    "swarm", "--to", detector.heartbeats, "--nodes", "20", "--every", "100ms", "--jitter", "80ms",
                    "--loss", "0.03", "--for", "8s", "--seed", "3")
                #expect(try await swarm.exit() == 0)
                for node in 1...20 { try await watch.transition(of: "node-\(node)", to: .left) }
                func answer(_ policy: String) async throws -> WhatIfAnswer {
                    let command = try bed.command("tune", "--what-if", policy, "--json", at: detector.control)
                    #expect(try await command.exit() == 0, "\(command.errors)")
                    return try WireJSON.decode(WhatIfAnswer.self, from: Array(command.output.joined().utf8))
                }
                let (strict, same) = (try await answer("phi=1"), try await answer("phi=6"))
                detector.program.terminate()
                #expect(try await detector.program.exit() == 0)
                /// Number of suspicions in a replay. All were mistakes, since every node said goodbye in the end.
                func suspicions(_ options: String...) async throws -> Int {
                    let replay = try bed.phi(["replay", folder, "--events", bed.path("events.ndjson")] + options)
                    #expect(try await replay.exit() == 0, "\(replay.errors)")
                    return try bed.contents("events.ndjson").split(separator: "\n").map {
                        try WireJSON.decode(EventMessage.self, from: $0.utf8)
                    }.compactMap(\.transition).count { $0.to == .suspected }
                }
                let decidedAgain = try await suspicions("--policy", "phi=1")
                #expect(strict.after.mistakes == decidedAgain && decidedAgain > 20)
                // With a policy, a replay handles each deadline at its own instant. The live detector may handle one
                // later, when the heartbeat has come: only a replay without a policy equals the published events.
                let current = try await suspicions("--policy", "phi=6")
                #expect(strict.before.mistakes == current && same.before.mistakes == current)
                #expect(same.after.mistakes == current)
                #expect(try await suspicions() == watch.suspicions.count)
                // A silence that exceeds the lax policy's timeout also exceeds the strict policy's.
                #expect(strict.before.mistakes < strict.after.mistakes)
                #expect(strict.nodes == 20 && strict.before.heartbeats > 20)
                #expect(strict.after.meanDetectionSeconds ?? 9 < strict.before.meanDetectionSeconds ?? 0)
            }
        }
    }
}
