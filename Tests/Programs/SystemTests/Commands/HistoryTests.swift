import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `The history` {
        @Test func `has what happened, across restarts of the detector, and joins as numbers`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.detector("--state", bed.path("state"))
                let watch = try await bed.watch(first)
                let start = ContinuousClock.now
                _ = try await bed.swarm("web", of: 50, every: "250ms", to: first, seenBy: watch)
                let seconds = Int((.now - start).components.seconds)
                let node = try bed.failingNode("n", to: first)
                try await watch.transition(of: "n", to: .trusted)
                node.signal(SIGUSR1)
                try await watch.transition(of: "n", to: .suspected)
                first.program.terminate()
                #expect(try await first.program.exit() == 0)
                let second = try await bed.detector("--state", bed.path("state"))

                func history(_ arguments: String..., exit: Int32 = 0) async throws -> [String] {
                    let program = try bed.command(["history"] + arguments, at: second.control)
                    #expect(try await program.exit() == exit, "\(program.errors)")
                    return program.output
                }
                let all = try await history()
                // First heartbeats are counted by the second, which may begin before the start.
                #expect(all.first { !$0.contains("first heartbeats") }?.contains("detector-started") == true, "\(all)")
                #expect(all.contains { $0.contains("lab/n") && $0.contains("trusted → suspected") })
                #expect(all.contains { $0.contains("detector-started") && $0.contains("it was away for") }, "\(all)")
                #expect(all.count { $0.contains("detector-stopped") } == 1)
                // Two events for each of 50 nodes, in some seconds.
                let joins = all.filter { $0.contains("group web") && $0.contains("first heartbeats") }
                #expect((1...seconds + 2).contains(joins.count))
                #expect(!all.contains { $0.contains("web/") })

                #expect(try await history("--node", "lab/*", "--level", "suspect").count == 1)
                #expect(try await history("--group", "other") == [])
                #expect(try await history("--until", "2020-01-01", "--since", "2019-12-31 23:00") == [])
                #expect(try await history("--since", "soon", exit: 64) == [])
            }
        }

        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `gives availability and past incidents, with and without a state store`() async throws {
            try await TestBed.run("web/availability", parts: ["kill", "memory", "silence"])
        }

        @Test func `comes from memory without a state store, and says so`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector("--state", "none")
                let watch = try await bed.watch(detector)
                _ = try bed.beat("n", to: detector)
                try await watch.transition(of: "n", to: .trusted)
                let program = try bed.command("history", "--json", at: detector.control)
                #expect(try await program.exit() == 0)
                let joins = program.output.filter { $0.contains("first_heartbeats") && $0.contains("lab") }
                #expect(!joins.isEmpty && program.output.contains { $0.contains("detector-started") })
                #expect(program.errors.contains { $0.contains("runs with --state none") })
            }
        }
    }
}
