import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `A dead node` {
        @Test func `that is expected and said goodbye needs attention, is suspected, and replays`() async throws {
            try await TestBed.run { bed in
                try bed.write("groups: {lab: {expect: [a], join_within: 1h}}\n", to: "phi.yaml")
                let detector = try await bed.detector("--config", "phi.yaml", "--record", "recording")
                let watch = try await bed.watch(detector)
                let nodes = try ["a", "b"].map { try bed.beat($0, to: detector) }
                for name in ["a", "b"] { try await watch.transition(of: name, to: .trusted) }
                for node in nodes { node.terminate() }
                let goodbye = try await watch.transition(of: "a", to: .left)
                try await watch.transition(of: "b", to: .left)
                let status = try bed.command("status", at: detector.control)
                #expect(try await status.exit() == 0)
                #expect(status.output.filter { $0.hasPrefix("lab/") }.map { $0.prefix(5) } == ["lab/a"])

                try bed.write("groups: {lab: {expect: [a], join_within: 1s}}\n", to: "phi.yaml")
                detector.program.signal(SIGHUP)
                _ = try await detector.program.note("the reload") { $0.contains("configuration:") }
                // An operator who forgets an expected node does not end the expectation for its next life.
                #expect(try await bed.command("forget", "lab/a", at: detector.control).exit() == 0)
                let nextLife = try bed.beat("a", to: detector)
                let trust = try await watch.transition(of: "a", to: .trusted, after: goodbye)
                nextLife.terminate()
                let missed = try await watch.transition(of: "a", to: .suspected, after: trust)
                #expect(missed.from == .left && missed.cause == "not-back")

                detector.program.terminate()
                _ = try await detector.program.exit()
                #expect(try await bed.phi("replay", "recording", "--events", "events").exit() == 0)
                #expect(try bed.contents("events").contains("The node is expected, but is not back"))
            }
        }

        @Test func `that is expected and said goodbye is suspected by other agents`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.agent("a", options: ["--expect", "web/b", "--join-within", "2s"])
                let watch = try await bed.watch(first)
                let second = try await bed.agent("b", joining: "a")
                try await watch.transition(of: "b", to: .trusted)
                second.program.terminate()
                let missed = try await watch.events("a suspicion") { $0.transition?.cause == "not-back" }
                #expect(missed.first?.transition?.node == "b")
            }
        }
    }
}
