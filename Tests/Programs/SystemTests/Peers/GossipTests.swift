import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `Agents that gossip` {
        @Test func `find each other, a killed agent, and a goodbye`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.agent("a")
                var others: [RunningDetector] = []
                for name in ["b", "c", "d"] { others.append(try await bed.agent(name, joining: "a")) }
                // None of them was named to this one.
                let watch = try await bed.watch(others[0])
                for name in ["a", "c", "d"] { try await watch.transition(of: name, to: .trusted) }

                others[1].program.crash()
                let suspicion = try await watch.transition(of: "c", to: .suspected)
                #expect(suspicion.peers?.required == 1 && suspicion.explanation.contains("other agent"))
                try await bed.command("status", at: first.control).line("the cluster") {
                    $0 == "cluster test: 3 other agents, a heartbeat every 200 ms"
                }
                first.program.terminate()
                #expect(try await first.program.exit() == 0)
                try await watch.transition(of: "a", to: .left)
            }
        }

        @Test func `publish that two of them have one name, and log that too few can confirm`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.agent("a")
                let older = try await bed.watch(try await bed.agent("b", joining: "a"))
                _ = try await first.program.note("the warning") { $0.contains("too few agents for --confirm") }
                let newer = try await bed.watch(try await bed.agent("twin", named: "b", joining: "a"))
                try await eventually("one of the two reports the other") {
                    (older.events + newer.events).contains {
                        $0.notice?.code == "duplicate-node" && $0.notice?.node == "b"
                    }
                }
            }
        }

        @Test(.slow) func `keep their addresses, find a member that is dead, and say that none answers`()
            async throws
        {
            try await TestBed.run { bed in
                let options = ["--state", bed.path("state"), "--join-within", "2s"]
                let (seed, dead) = (try await bed.agent("a"), try await bed.agent("dead", joining: "a"))
                let survivor = try await bed.agent("b", joining: "a")
                let witness = try await bed.watch(survivor)
                try await witness.transition(of: "dead", to: .trusted)
                dead.program.crash()
                try await witness.transition(of: "dead", to: .suspected)

                let late = try await bed.agent("c", joining: "a", options: options)
                let watch = try await bed.watch(late)
                try await watch.transition(of: "dead", to: .suspected)
                for name in ["a", "b"] { try await watch.transition(of: name, to: .trusted) }
                for agent in [late, seed] {
                    agent.program.terminate()
                    #expect(try await agent.program.exit() == 0)
                }
                let back = try await bed.agent("c", joining: "a", options: options)
                try await bed.watch(back).transition(of: "a", to: .left)

                let alone = try await bed.agent("alone", joining: "none")
                _ = try await alone.program.note("the warning") { $0.contains("no other agent answers") }
                try await eventually("the status to say so") {
                    try await bed.command("status", at: alone.control).exit() == 1
                }
            }
        }

        @Test func `refuse a configuration that cannot work`() async throws {
            try await TestBed.run { bed in
                for (options, reason) in [
                    (["--bind", "tcp://*:7713"], "--insecure"),
                    (["--bind", "tcp://*:7713", "--insecure"], "--advertise"),
                    (["--join", "inproc://x"], "not an address"), (["--every", "1ms"], "100ms to 1h"),
                    (["--fanout", "0"], "1 to 16"), (["--confirm", "17"], "0 to 16"),
                    (["--max-bytes", "10"], "1000 to"),
                ] {
                    let agent = try bed.phi(["gossip", "--cluster", "test", "--group", "web", "--node", "a"] + options)
                    #expect(try await agent.exit() == 64)
                    #expect(agent.errors.contains { $0.contains(reason) }, "\(agent.errors)")
                }
            }
        }
    }
}

extension TestBed {
    /// Starts an agent and waits until it is ready.
    ///
    /// Its timeouts are little more than a second, so a test must allow for false suspicions.
    /// - Parameter other: The name of a running agent.
    func agent(_ name: String, named node: String? = nil, joining other: String? = nil, options: [String] = [])
        async throws
        -> RunningDetector
    {
        func endpoint(_ kind: String, of name: String = name) -> String { "ipc://\(path("\(name)-\(kind)"))" }
        let program = try phi(
            [
                "gossip", "--cluster", "test", "--group", "web", "--node", node ?? name, "--every", "200ms",
                "--confirm", "1",
                "--bind", endpoint("gossip"), "--heartbeats", endpoint("heartbeats"), "--events", endpoint("events"),
                "--control", endpoint("control"), "--detector", "normal,floor=1",
            ] + options + (other.map { ["--join", endpoint("gossip", of: $0)] } ?? []))
        _ = try await program.note("ready") { $0.contains("message=ready") }
        return RunningDetector(
            program: program, heartbeats: endpoint("heartbeats"), events: endpoint("events"),
            control: endpoint("control"))
    }
}
