import Foundation
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `Closed connections` {
        /// Timeouts are minutes, so that only a closed connection can cause a suspicion during a test.
        private static let model = "normal,floor=100"

        @Test(.realTime) func `reveal a killed process, except behind a relay`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector(["--on-close", "1s"], model: Self.model)
                let watch = try await bed.watch(detector)
                let relay = try await bed.relay(from: "tcp://127.0.0.1:*", to: detector)
                let hidden = try bed.beat("hidden", to: relay.asDetector(like: detector))
                var nodes: [String: RunningProgram] = [:]
                for number in 1...5 { nodes["node-\(number)"] = try bed.beat("node-\(number)", to: detector) }
                for name in ["hidden"] + nodes.keys { try await watch.transition(of: name, to: .trusted) }
                // A detector does not trust closings in its first five seconds.
                try await detector.waitForUptime(for: 5)
                hidden.crash()
                // On a busy machine, the detector may recover from a pause just when a connection closes. Then this
                // closing does not count.
                for node in nodes.values where watch.suspicions.isEmpty {
                    node.crash()
                    try await detector.waitForUptime(for: 1.5)
                }
                let suspicion = try await watch.events("suspicion") { $0.transition?.to == .suspected }.first?
                    .transition
                #expect(suspicion?.cause == "connection-closed")
                #expect(suspicion?.explanation.contains("connection closed without a goodbye") == true)
                #expect(watch.suspicions.allSatisfy { nodes.keys.contains($0.node) })
            }
        }

        @Test(.slow, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `do not happen to a node that speaks an old protocol`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let node = try bed.python(.own("old_node"), detector.heartbeats, "lab", "old", "0.3")
                try await watch.transition(of: "old", to: .trusted)
                // On a busy machine, a first handshake may have taken too long.
                let earlier = node.output
                if TestRun.judgesRealTime { #expect(earlier == []) }
                // libzmq 4.3.4 closed such connections when the time for a handshake was over, which was 3 s.
                try await detector.waitForUptime(for: 4)
                #expect(node.output == earlier)
            }
        }
    }
}
