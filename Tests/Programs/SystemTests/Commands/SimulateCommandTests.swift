import Foundation
import Testing

extension SystemTests {
    @Suite struct `A simulation from the command line` {
        private static let scenario = """
            nodes 10 group=web every=1s
            learn 20s
            run 20s
            at 2s crash 3 apart=1s
            """

        @Test func `gives equal results for equal seeds, also if the default detector is stated`() async throws {
            try await TestBed.run { bed in
                try bed.write(Self.scenario, to: "crashes.txt")
                var outputs: [[String]] = []
                for options in [[], ["--detector", "adaptive"]] {
                    let simulation = try bed.phi(["simulate", "crashes.txt", "--seed", "3"] + options)
                    #expect(try await simulation.exit() == 0, "\(simulation.errors)")
                    outputs.append(simulation.output)
                }
                #expect(outputs[0] == outputs[1])
                #expect(outputs[0].contains { $0.hasPrefix("adaptive") && $0.contains("3 of 3") })
            }
        }

        @Test func `takes delays from a recording beside the scenario`() async throws {
            try await TestBed.run { bed in
                try FileManager.default.createDirectory(atPath: bed.path("lab"), withIntermediateDirectories: false)
                // Every tenth heartbeat is 900 ms late.
                let rows = (0..<200).map { "a,\($0),,\($0 * 1_000_000_000 + ($0 % 10 == 9 ? 900_000_000 : 0))" }
                try bed.write(
                    (["node,seq,sent_ns,arrival_ns"] + rows).joined(separator: "\n") + "\n", to: "lab/late.csv")
                try bed.write(Self.scenario + "\nnetwork recording=late.csv", to: "lab/crashes.txt")
                let simulation = try bed.phi("simulate", "lab/crashes.txt", "--detector", "fixed,timeout=1500ms")
                #expect(try await simulation.exit() == 0, "\(simulation.errors)")
                let row = try #require(simulation.output.first { $0.hasPrefix("fixed") })
                #expect(!row.contains("suspect   0 "), "\(row)")
                try bed.write(Self.scenario + "\nnetwork recording=none.csv", to: "lab/crashes.txt")
                let other = try bed.phi("simulate", "lab/crashes.txt")
                #expect(try await other.exit() == 2 && other.errors.first?.contains("lab/none.csv") == true)
            }
        }

        @Test func `names the line of a mistake`() async throws {
            try await TestBed.run { bed in
                try bed.write(Self.scenario + "\nat 3s crush 1", to: "crashes.txt")
                let simulation = try bed.phi("simulate", "crashes.txt")
                #expect(try await simulation.exit() == 2)
                #expect(simulation.errors.first?.hasPrefix("phi: crashes.txt, line 5: unknown fault \"crush\"") == true)
            }
        }
    }
}
