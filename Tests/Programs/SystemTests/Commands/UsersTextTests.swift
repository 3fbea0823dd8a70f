import Foundation
import Testing

extension SystemTests {
    @Suite struct `The text of users` {
        private static let trace =
            "node,seq,sent_ns,arrival_ns\n" + (1...3).map { "=a\u{202E}b,\($0),,\($0)000000000\n" }.joined()

        @Test func `controls no terminal, in results and in errors`() async throws {
            try await TestBed.run { bed in
                let odd = "x\u{1B}[2J\u{202E}"
                try bed.write(Self.trace, to: odd)
                for arguments in [
                    ["replay", odd], ["replay", odd, "--json"], ["simulate", odd + "y"], [odd], ["plan", "--" + odd],
                ] {
                    let program = try bed.phi(arguments)
                    _ = try await program.exit()
                    let text = (program.output + program.errors).joined()
                    #expect(text.contains("[2J"), "\(text)")
                    #expect(!text.unicodeScalars.contains { $0 == "\u{1B}" || $0 == "\u{202E}" }, "\(text)")
                }
            }
        }

        @Test func `is no formula in a file of deadlines`() async throws {
            try await TestBed.run { bed in
                try bed.write(Self.trace, to: "trace.csv")
                #expect(try await bed.phi("replay", "trace.csv", "--deadlines", "out.csv").exit() == 0)
                let cells = try bed.contents("out.csv").split(separator: "\n").dropFirst().map {
                    $0.prefix { $0 != "," }
                }
                #expect(cells == Array(repeating: "\"'=a\u{202E}b\"", count: 3))
            }
        }

        @Test func `is read as Windows saves it, in scenarios and keys`() async throws {
            try await TestBed.run { bed in
                #expect(try await bed.phi("keygen", "a").exit() == 0)
                try bed.write("# two nodes\nnodes 2 every=1s\nlearn 5s\nrun 5s\n", to: "scenario")
                for (command, file) in [(["simulate", "--seed", "1"], "scenario"), (["key", "show"], "a.pub")] {
                    let saved = try bed.contents(file).replacing("\n", with: "\r\n").data(using: .utf16)
                    try #require(saved).write(to: URL(filePath: bed.path("saved-" + file)))
                    let (plain, other) = (try bed.phi(command + [file]), try bed.phi(command + ["saved-" + file]))
                    #expect(try await [plain.exit(), other.exit()] == [0, 0], "\(other.errors)")
                    #expect(other.output.last == plain.output.last)
                }
            }
        }
    }
}
