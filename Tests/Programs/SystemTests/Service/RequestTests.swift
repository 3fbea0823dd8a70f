import Foundation
import PhiAccrual
import PhiEvents
import Testing

extension SystemTests {
    @Suite struct `A request to a running detector` {
        @Test func `changes the deadline of a node that is already silent`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let node = try bed.beat("n", to: detector)
                try await watch.transition(of: "n", to: .trusted)
                node.crash()
                let tuned = try await bed.run("tune suspect=phi=0.5 --node lab/n", to: detector)
                #expect(tuned.first?.hasPrefix("At level suspect, the timeout of lab/n is now ") == true, "\(tuned)")
                #expect(tuned.last?.hasPrefix("To undo: phi tune --unset suspect --node lab/n") == true, "\(tuned)")
                let suspicion = try await watch.transition(of: "n", to: .suspected)
                #expect(suspicion.threshold.policy == "phi=0.5")
                #expect(suspicion.threshold.origin == "tune, node lab/n")
                #expect(suspicion.silenceSeconds < 200)

                let shown = try await bed.run("tune --node lab/n --json", to: detector)
                #expect(shown.last?.contains("tune, node lab/n") == true, "\(shown)")
                let unset = try await bed.run("tune --unset suspect --node lab/n", to: detector)
                #expect(unset.last?.hasPrefix("To undo: phi tune suspect=phi=0.5 --node lab/n") == true, "\(unset)")
                // Setting and unsetting the policy are published too.
                try await watch.notice("unset")
                let codes = watch.events.compactMap { event in
                    if case .notice(let notice) = event { notice.kind == .tune ? notice.code : nil } else { nil }
                }
                #expect(codes == ["set", "unset"])
            }
        }

        @Test func `pauses a node, and resumes it`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let nodes = try ["absent", "other"].map { try bed.beat($0, to: detector) }
                for name in ["absent", "other"] { try await watch.transition(of: name, to: .trusted) }
                let start = ContinuousClock.now
                let paused = try await bed.run("pause lab/absent --for 1h --reason upgrade --by ops", to: detector)
                #expect(paused.first?.hasPrefix("lab/absent is not suspected until ") == true)
                for node in nodes { node.crash() }
                try detector.setTimeout(.seconds(1), for: .everyone)
                try await watch.transition(of: "other", to: .suspected)
                let explained = try await bed.run("explain lab/absent", to: detector)
                let sentence = /Paused for another ([0-9.]+) min; reason: upgrade, by ops \(unverified\)\./
                let minutes = explained.compactMap { $0.wholeMatch(of: sentence).flatMap { Double($0.1) } }
                // The sentence rounds to a tenth of a minute.
                let minutesLeft = 59.9 - (.now - start) / .seconds(60)...60
                #expect(minutes.count == 1 && minutes.allSatisfy(minutesLeft.contains), "\(explained)")
                #expect(explained.contains { $0.contains("learning → trusted") })
                #expect(
                    explained.contains { $0.contains("paused") && $0.hasSuffix("Reason: upgrade, by ops (unverified)") }
                )
                #expect(!watch.transitions.contains { $0.node == "absent" && $0.to == .suspected })
                #expect(try await bed.run("resume lab/absent", to: detector) == ["lab/absent is watched again"])
                try await watch.transition(of: "absent", to: .suspected)
                #expect(
                    try await bed.run("resume lab/absent", to: detector)
                        == ["lab/absent was not paused; it is watched"])
            }
        }

        @Test func `makes the detector forget a node`() async throws {
            try await TestBed.run { bed in
                // This detector refuses a price. With its floor, the timeout is minutes.
                let detector = try await bed.detector([], model: "normal,floor=100")
                let watch = try await bed.watch(detector)
                let node = try bed.beat("n", to: detector)
                try await watch.transition(of: "n", to: .trusted)
                node.terminate()
                try await watch.transition(of: "n", to: .left)
                #expect(try await bed.run("forget lab/n", to: detector) == ["lab/n was removed"])
                try await watch.transition(of: "n", to: .forgotten)
                for line in ["forget lab/n", "explain lab/n", "pause lab/n --for 1s", "resume lab/n"] {
                    try await bed.refuse(line, to: detector, because: "unknown node lab/n", status: 1)
                }
                try await bed.refuse(
                    "tune certain=phi=9", to: detector, because: "unknown level \"certain\": expected one of suspect")
                try await bed.refuse("tune suspect=price=9", to: detector, because: "invalid policy \"price=9\"")
            }
        }
    }
}

extension TestBed {
    /// The output of a command that the detector accepts.
    fileprivate func run(_ line: String, to detector: RunningDetector) async throws -> [String] {
        let program = try command(line.split(separator: " ").map(String.init), at: detector.control)
        #expect(try await program.exit() == 0, "\(program.errors)")
        return program.output
    }

    fileprivate func refuse(
        _ line: String, to detector: RunningDetector, because reason: String, status: Int32 = 2
    ) async throws {
        let program = try command(line.split(separator: " ").map(String.init), at: detector.control)
        #expect(try await program.exit() == status)
        #expect(program.output == [])
        #expect(program.errorsWithoutDelay.first?.hasPrefix("phi: \(reason)") == true, "\(program.errors)")
    }
}
