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
                var nodes = try ["a", "b"].map { try bed.beat($0, to: detector) }
                for name in ["a", "b"] { try await watch.transition(of: name, to: .trusted) }
                for node in nodes { node.terminate() }
                for name in ["a", "b"] { try await watch.transition(of: name, to: .left) }
                let status = try bed.phi("status", "--control", detector.control)
                #expect(try await status.exit() == 0)
                #expect(status.output.filter { $0.hasPrefix("lab/") }.map { $0.prefix(5) } == ["lab/a"])

                try bed.write("groups: {lab: {expect: [a], join_within: 1s}}\n", to: "phi.yaml")
                detector.program.signal(SIGHUP)
                _ = try await detector.program.note("the reload") { $0.contains("configuration:") }
                // An operator who forgets an expected node does not end the expectation for its next life.
                #expect(try await bed.phi("forget", "lab/a", "--control", detector.control).exit() == 0)
                nodes[0] = try bed.beat("a", to: [detector.heartbeats], every: "300ms", for: "1s")
                let missed = try await watch.events("a suspicion") { $0.transition?.cause == "not-back" }
                #expect(missed.first?.transition?.from == .left && missed.first?.transition?.node == "a")

                detector.program.terminate()
                _ = try await detector.program.exit()
                #expect(try await bed.phi("replay", "recording", "--events", "events").exit() == 0)
                #expect(try bed.contents("events").contains("The node is expected, but is not back"))
            }
        }

        @Test(.slow, arguments: [false, true])
        func `is suspected although the detector restarts more often than its timeout`(isKilled: Bool) async throws {
            try await TestBed.run { bed in
                let options = [
                    "--state", "state", "--on-close", "off", "--level", "suspect=mistakes=1/1d,after=7s,within=7s",
                ]
                var detector = try await bed.detector(options, model: nil)
                let node = try bed.beat("a", to: detector)
                try await bed.watch(detector).transition(of: "a", to: .trusted)
                node.crash()
                try await detector.waitForUptime(for: 4)
                if isKilled { detector.program.crash() } else { detector.program.terminate() }
                _ = try await detector.program.exit()

                detector = try await bed.detector(options, model: nil)
                let later = try await bed.watch(detector, from: "beginning")
                let suspicion = try await later.transition(of: "a", to: .suspected)
                let start = try #require(later.events.last { $0.notice?.code == "detector-started" })
                // Five seconds to reconnect, and what was left of the timeout.
                let seconds = Double(suspicion.place.at.unixNanoseconds - start.place.at.unixNanoseconds) / 1e9
                let isStopped = try await detector.wasStopped(seenBy: later)
                #expect(seconds < 5 + 7 - 1 && suspicion.silenceSeconds > 7 || isStopped, "\(suspicion)")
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
