import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `A plan from the command line` {
        /// Few heartbeats, and nothing that is measured.
        private static let quick = ["--warm-up", "50", "--heartbeats", "450", "--no-timing"]

        @Test func `answers with equal output for equal seeds, and draws a chart`() async throws {
            try await TestBed.run { bed in
                var outputs: [[String]] = []
                for _ in 0..<2 {
                    let plan = try bed.phi(
                        [
                            "plan", "--profile", "wan", "--policy", "price=1000", "--nodes", "10", "--seed", "3",
                            "--html", "plan.html",
                        ] + Self.quick)
                    #expect(try await plan.exit() == 0, "\(plan.errors)")
                    outputs.append(plan.output)
                }
                #expect(outputs[0] == outputs[1])
                #expect(outputs[0].contains { $0.hasPrefix("all-to-all") && $0.contains(" 90 ") })
                #expect(try String(contentsOfFile: bed.path("plan.html"), encoding: .utf8).contains("</svg>"))
            }
        }

        @Test func `has rows for each kind of network, and fails if any of them misses a budget`() async throws {
            try await TestBed.run { bed in
                let options = ["--nodes", "4", "--every", "1s", "--policy", "mistakes=1/30d,within=1.5x"] + Self.quick
                let all = try bed.phi(["plan"] + options)
                #expect(try await all.exit() == 1, "\(all.errors)")
                let rows = all.output.filter { $0.contains(" suspect ") }.map { $0.split(separator: " ") }
                #expect(rows.map { $0[0] } == ["cellular", "lan", "satellite", "wan", "wifi"])
                #expect(rows.first?.suffix(2) == ["!", "missed"])
                #expect(all.output.count { $0.hasPrefix("! ") } == rows.count { $0.contains("!") })

                let one = try bed.phi(["plan", "--profile", "cellular"] + options)
                #expect(try await one.exit() == 1)
                let row = one.output.first { $0.contains(" suspect ") }?.split(separator: " ")
                #expect(row == rows.first.map { Array($0.dropFirst()) })
            }
        }

        @Test(.slow) func `plans from a recording with its interval, and names the source of each figure`()
            async throws
        {
            try await TestBed.run { bed in
                let rows = (0..<200).map { "a,\($0),,\($0 * 200_000_100)" }
                try bed.write((["node,seq,sent_ns,arrival_ns"] + rows).joined(separator: "\n") + "\n", to: "day.csv")
                let plan = try bed.phi(
                    ["plan", "day.csv", "--detector", "fixed,timeout=600ms", "--nodes", "20", "--json"] + Self.quick)
                #expect(try await plan.exit() == 0, "\(plan.errors)")
                let line = try #require(plan.output.first)
                let answer = try #require(
                    try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
                let rowsOfAnswer = try #require(answer["policies"] as? [[String: Any]])
                #expect(rowsOfAnswer.compactMap { $0["interval_seconds"] as? Double } == [0.1, 0.2, 0.4, 1])
                let late = try #require(rowsOfAnswer[1]["detection_time_p99_seconds"] as? Double)
                #expect(abs(late - 0.6) < 0.01)
                let sources = try #require(answer["sources"] as? [String: String])
                #expect(sources["detection_time_p99_seconds"] == "simulated")
                let loads = try #require(answer["topologies"] as? [[String: Any]])
                let ofLoads = loads.compactMap { $0["sources"] as? [String: String] }
                #expect(ofLoads.prefix(2).map { $0["messages_per_second"] } == ["computed", "simulated"])
                for key in ["detector_cpu_seconds_per_second", "memory_bytes_per_detector"] {
                    #expect(ofLoads.prefix(2).map { $0[key] } == ["benchmarked", nil])
                    #expect((loads[0][key] as? Double ?? 0) > 0)
                }
            }
        }

        @Test func `refuses what cannot be planned, and says what can`() async throws {
            try await TestBed.run { bed in
                let none = try bed.phi("plan", "--nodes", "0")
                #expect(
                    try await none.exit() == 64 && none.errors.contains { $0.contains("--nodes must be at least 1") })
                try bed.write("node,seq,sent_ns,arrival_ns\n", to: "empty.csv")
                let empty = try bed.phi("plan", "empty.csv")
                #expect(
                    try await empty.exit() == 2 && empty.errors.contains { $0.contains("the file has no heartbeats") })
                let strict = try bed.phi(
                    ["plan", "--profile", "cellular", "--every", "1s", "--nodes", "10", "--policy"]
                        + ["mistakes=1/100000hb,initially=stated,within=1.2x"] + Self.quick)
                #expect(try await strict.exit() == 1, "\(strict.errors)")
                #expect(strict.output.contains { $0.contains("cannot be met at 1 s: expect 1 false suspicion in") })
            }
        }
    }
}
