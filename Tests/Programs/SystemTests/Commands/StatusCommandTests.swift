import Foundation
import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `The state of a node` {
        /// Walks one node through its states, and compares all answers with the published events.
        @Test func `is the same in all answers, and begins with its event`() async throws {
            try await TestBed.run { bed in
                // An open incident would change the exit status.
                try bed.write("incidents: {after: 1h}", to: "phi.yaml")
                func detector() async throws -> RunningDetector {
                    try await bed.detector("--state", bed.path("state"), "--config", "phi.yaml")
                }
                let first = try await detector()
                let watch = try await bed.watch(first)
                let node = try bed.beat("n", to: first)
                let trust = try await watch.transition(of: "n", to: .trusted)
                try await bed.expect("trusted", since: trust, of: first)

                node.signal(SIGSTOP)
                let suspicion = try await first.suspicion(of: "n", seenBy: watch)
                let suspected = try await bed.expect("suspected", since: suspicion, of: first, exit: 1)
                #expect(suspected.cause == "timeout" && suspected.missing > 0 && suspected.late == false)
                _ = try await bed.request(first, "tune", "suspect=phi=5") as TuneAnswer
                try await bed.expect("suspected", since: suspicion, of: first, exit: 1)

                let pause: PauseAnswer = try await bed.request(first, "pause", "lab/n", "--for", "1h")
                let paused = try await bed.expect("paused", since: nil, of: first)
                #expect(
                    paused.levels["suspect"]?.verdict == "suspected" && paused.levels["suspect"]?.secondsLeft == nil)
                #expect(try #require(paused.since) < pause.until && #require(paused.since) > suspicion.place.at)
                _ = try await bed.request(first, "resume", "lab/n") as ResumeAnswer
                try await bed.expect("suspected", since: suspicion, of: first, exit: 1)

                first.program.terminate()
                #expect(try await first.program.exit() == 0)
                let second = try await detector()
                let later = try await bed.expect("suspected", since: suspicion, of: second, exit: 1)
                // Silence counts from the last heartbeat, and no heartbeat is missing while the detector was away.
                #expect(later.silenceIsMinimum == nil)
                #expect(try #require(later.silenceSeconds) > #require(suspected.silenceSeconds))
                #expect(later.lost == suspected.lost)
            }
        }

        @Test func `is held while its whole group is silent`() async throws {
            try await TestBed.run { bed in
                try bed.write("hold: {max_duration: 1h}", to: "phi.yaml")
                let detector = try await bed.detector("--config", "phi.yaml")
                let watch = try await bed.watch(detector)
                let nodes = try bed.phi(
                    "swarm", "--to", detector.heartbeats, "--group", "lab", "--nodes", "20", "--every", "200ms",
                    "--for", TestBed.lifetime)
                let last = try await watch.transition(of: "node-20", to: .trusted)
                // Each node is heard ten times before its silence is evidence.
                try await detector.waitForHeartbeats(20 * 13)
                nodes.signal(SIGSTOP)
                try detector.setTimeout(.seconds(1), for: .everyone)
                _ = try await watch.notice("begins")
                try await eventually("all nodes are overdue") {
                    let answer: NodesAnswer = try detector.request(.nodes(from: 0, limit: 100))
                    return answer.nodes.allSatisfy { $0.state == "held" }
                }
                let held = try await bed.expect("held", since: nil, of: detector, node: "node-20", exit: 1)
                #expect(held.levels["suspect"]?.verdict == "trusted" && (held.since ?? last.place.at) > last.place.at)
                nodes.signal(SIGCONT)
                try await watch.notice("released")
                try detector.setTimeout(nil, for: .everyone)
                try await eventually("trusted again") {
                    let answer: NodesAnswer = try detector.request(.nodes(from: 0, limit: 100))
                    return answer.nodes.allSatisfy { $0.state == "trusted" }
                }
            }
        }

        @Test func `counts silence from the restart if a kill lost the last heartbeat`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.detector("--state", bed.path("state"))
                let watch = try await bed.watch(first)
                let node = try bed.beat("n", to: first)
                try await watch.transition(of: "n", to: .trusted)
                first.program.crash()
                node.crash()
                _ = try await (first.program.exit(), node.exit())
                let second = try await bed.detector("--state", bed.path("state"))
                let (status, uptime) = (try await bed.status(of: second).nodes.first, try second.status.uptimeSeconds)
                #expect(status?.silenceIsMinimum == true && (status?.silenceSeconds ?? .infinity) <= uptime + 1)
            }
        }

        @Test func `is printed with totals per group, and healthy nodes only when asked for`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let nodes = try ["db-2", "db-10"].map { try bed.beat($0, to: detector) }
                for name in ["db-2", "db-10"] { try await watch.transition(of: name, to: .trusted) }
                func lines(_ arguments: String..., exit: Int32 = 0) async throws -> [String] {
                    let status = try bed.command(["status"] + arguments, at: detector.control)
                    #expect(try await status.exit() == exit, "\(status.errors)")
                    return status.output
                }
                #expect(try await lines().last == "group lab: 2 nodes, 2 trusted")
                #expect(try await lines().contains { $0.hasPrefix("lab/") } == false)
                let names = try await lines("--all").filter { $0.hasPrefix("lab/") }.map { $0.split(separator: " ")[0] }
                #expect(names == ["lab/db-2", "lab/db-10"])  // numbers sort by value
                #expect(try await lines("--node", "db-1*").filter { $0.hasPrefix("lab/") }.count == 1)
                #expect(try await lines("--group", "other", exit: 1).contains { $0.hasPrefix("group ") } == false)

                nodes[1].signal(SIGSTOP)
                try await detector.suspicion(of: "db-10", seenBy: watch)
                let suspected = try await lines(exit: 1)
                #expect(suspected.contains { $0.hasPrefix("lab/db-10 ") && $0.contains("suspected, since ") })
                #expect(suspected.last == "group lab: 2 nodes, 1 suspected, 1 trusted")
                #expect(try await lines("--node", "db-2").last == "group lab: 1 node, 1 trusted")
            }
        }

        @Test(arguments: [
            (["status", "--state", "dead"], "- paused"), (["status", "--node", "a/b/c"], "not a pattern"),
            (["watch", "--kind", "holds"], "expected transition, notice, hold, tune"),
            (["watch", "--retry", "2"], "add --exec"), (["watch", "--label", "="], "is not a label"),
        ])
        func `is not asked for with a mistake`(arguments: [String], words: String) async throws {
            try await TestBed.run { bed in
                let program = try bed.phi(arguments)
                #expect(try await program.exit() == 64)
                #expect(program.errors.joined(separator: " ").contains(words), "\(program.errors)")
            }
        }
    }
}

extension TestBed {
    /// Compares `status`, `nodes`, and `explain` with each other and with the event that began the state.
    @discardableResult
    fileprivate func expect(
        _ state: String, since event: TransitionMessage?, of detector: RunningDetector, node name: String = "n",
        exit: Int32 = 0
    ) async throws -> NodesAnswer.Node {
        let status = try command("status", "--json", at: detector.control)
        #expect(try await status.exit() == exit, "\(status.output) \(status.errors)")
        let report = try JSONDecoder().decode(StatusReport.self, from: Data(status.output.joined().utf8))
        let node = try #require(report.nodes.first { $0.node == name })
        let identity = try NodeIdentity(group: "lab", name: name)
        let alone: NodesAnswer = try detector.request(.node(identity))
        let explained: ExplainAnswer = try detector.request(.explain(identity))
        for node in [node, try #require(alone.nodes.first), explained.node] {
            #expect(node.state == state && node.levels["suspect"]?.state == state)
            #expect(node.since == node.levels["suspect"]?.since)
            if let event {
                #expect(node.since == event.place.at && node.levels["suspect"]?.verdict == event.to.rawValue)
            }
        }
        #expect(explained.levels.first?.state == state && explained.levels.first?.since == node.since)
        return node
    }
}
