import Foundation
import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

extension SystemTests {
    /// Changes settings of a real detector, and checks the effect on its nodes.
    @Suite struct `A detector whose settings change at run time` {
        @Test func `moves a silent node's deadline when it is tuned, but trusts it only when it is heard`() async throws
        {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let node = try bed.beat("n", to: detector)
                try await watch.transition(of: "n", to: .trusted)
                node.signal(SIGSTOP)
                func effectivePolicy() async throws -> (LevelPolicyStatus, silence: Double) {
                    let answer: ExplainAnswer = try await bed.request(detector, "explain", "lab/n")
                    return (try #require(answer.levels.first), try #require(answer.node.silenceSeconds))
                }
                let (before, silenceBefore) = try await effectivePolicy()
                let tuned: TuneAnswer = try await bed.request(detector, "tune", "suspect=timeout=4h", "--node", "lab/n")
                #expect(tuned.policy == "timeout=4h" && tuned.origin == "tune, node lab/n")
                let (after, silenceAfter) = try await effectivePolicy()
                let (old, new) = (try #require(before.thresholdSeconds), try #require(after.thresholdSeconds))
                #expect(new > 1.5 * old, "\(old) s, \(new) s")
                #expect(after.origin == "tune, node lab/n" && before.origin == "option")
                // The change applies to the deadline of the current silence, not only to the next one. The deadline is
                // later only if the detector was paused itself and extended it, which `PolicyChangeTests` checks exactly.
                let wasStopped = try await detector.wasStopped(seenBy: watch)
                for (left, expected) in [
                    (try #require(before.secondsLeft), old - silenceBefore),
                    (try #require(after.secondsLeft), new - silenceAfter),
                ] {
                    #expect(left > expected - 1e-6)
                    if TestRun.judgesRealTime { #expect(left < expected + 1e-6 || wasStopped) }
                }
                let notice = try await watch.notice("set")
                #expect(notice.kind == .tune && notice.group == "lab" && notice.node == "n")
                #expect(watch.suspicions.isEmpty)

                _ = try await bed.request(detector, "tune", "suspect=timeout=1s", "--node", "lab/n") as TuneAnswer
                let suspicion = try await watch.transition(of: "n", to: .suspected)
                #expect(suspicion.threshold.policy == "timeout=1s" && suspicion.threshold.origin == "tune, node lab/n")
                _ = try await bed.request(detector, "tune", "--unset", "suspect", "--node", "lab/n") as TuneAnswer
                node.signal(SIGCONT)
                let trust = try await watch.transition(of: "n", to: .trusted, after: suspicion)
                #expect(trust.threshold.policy == "timeout=1h" && trust.silenceSeconds > suspicion.silenceSeconds)
                #expect(trust.explanation.hasPrefix("Heartbeat received"), "\(trust.explanation)")
            }
        }

        @Test func `suspects expected nodes that never appear, and follows its configuration file`() async throws {
            try await TestBed.run { bed in
                func configure(_ group: String) throws {
                    try bed.write(
                        "join_within: 2s\nhold: off\ngroups:\n  lab: {\(group)}\n", to: "phi.yaml")
                }
                try configure("expect: [ghost, n]")
                let detector = try await bed.detector("--config", "phi.yaml")
                let watch = try await bed.watch(detector)
                _ = try bed.beat("n", to: detector)
                try await watch.transition(of: "n", to: .trusted)
                let ghost = try await watch.transition(of: "ghost", to: .suspected)
                #expect(ghost.from == .new && ghost.silenceSeconds >= 2)
                if TestRun.judgesRealTime {
                    let wasStopped = try await detector.wasStopped(seenBy: watch)
                    #expect(ghost.silenceSeconds < 2.01 || wasStopped)
                }
                func threshold() async throws -> Double {
                    let answer: ExplainAnswer = try await bed.request(detector, "explain", "lab/n")
                    return try #require(answer.levels.first?.thresholdSeconds)
                }
                let before = try await threshold()

                try configure("expect: [phantom, n], levels: {suspect: timeout=4h}")
                detector.program.signal(SIGHUP)
                let reload = try await watch.notice("reloaded")
                #expect(reload.node == nil && reload.explanation.count > 20)
                try await watch.transition(of: "ghost", to: .forgotten)
                try await watch.transition(of: "phantom", to: .suspected)
                #expect(try await threshold() > 1.5 * before)

                try configure("expect: [phantom, n], levels: {suspect: phi=none}")
                detector.program.signal(SIGHUP)
                _ = try await detector.program.note("that it stays") { $0.contains("configuration not reloaded") }
                #expect(detector.program.errors.contains { $0.contains("phi.yaml:4") })
                #expect(try await threshold() > 1.5 * before)
                #expect(watch.events.compactMap(\.notice).filter { $0.code == "reloaded" }.count == 1)
                // On a busy machine, `n` needs more than its two seconds to start.
                #expect(
                    watch.suspicions.filter { $0.node != "n" || $0.from != .new }.map(\.node) == ["ghost", "phantom"])
            }
        }

        @Test(.slow) func `trusts a flapping node only after a quiet period, and ends with the right verdict`()
            async throws
        {
            try await TestBed.run { bed in
                try bed.write(
                    "trust_again_after: 3\ndamping: {flaps: 2, within: 5m, quiet_period: 3s}\nincidents: {after: 5m}\n",
                    to: "phi.yaml")
                let detector = try await bed.detector("--config", "phi.yaml")
                let watch = try await bed.watch(detector)
                let node = try bed.beat("n", to: detector, every: "200ms")
                var trust = try await watch.transition(of: "n", to: .trusted)
                for round in 1...3 {
                    node.signal(SIGSTOP)
                    let suspicion = try await detector.suspicion(of: "n", seenBy: watch, after: trust)
                    node.signal(SIGCONT)
                    trust = try await watch.transition(of: "n", to: .trusted, after: suspicion)
                    #expect(trust.explanation.contains("consecutive heartbeats"), "\(trust.explanation)")
                    // Until the node flaps, three heartbeats in time are enough.
                    let took = trust.place.at.unixNanoseconds - suspicion.place.at.unixNanoseconds
                    #expect(round == 1 || took > 3_000_000_000, "round \(round): \(took) ns")
                }
                let flaps = watch.events.compactMap(\.notice).filter { $0.code == "flapping" }
                #expect(flaps.count >= 1 && flaps.allSatisfy { $0.node == "n" })
                #expect(try await bed.status(of: detector).nodes.first?.levels["suspect"]?.state == "trusted")
            }
        }
    }
}

extension TestBed {
    /// Runs a control command with `--json` and decodes its output.
    func request<Answer: Decodable>(_ detector: RunningDetector, _ line: String...) async throws -> Answer {
        let program = try command(line + ["--json"], at: detector.control)
        #expect(try await program.exit() == 0, "\(program.output) \(program.errors)")
        return try WireJSON.decode(Answer.self, from: program.output.joined().utf8)
    }
}
