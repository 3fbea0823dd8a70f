import Foundation
import Testing

extension SystemTests {
    @Suite struct `A command that reads a trace` {
        @Test func `gives the same result in any order, and from a pipe`() async throws {
            try await TestBed.run { bed in
                let lines = madeUpTrace().split(separator: "\n")
                let reversed = ([lines[0]] + lines.dropFirst().reversed()).joined(separator: "\n") + "\n"
                try madeUpTrace().write(toFile: bed.path("sorted.csv"), atomically: false, encoding: .utf8)
                try reversed.write(toFile: bed.path("reversed.csv"), atomically: false, encoding: .utf8)
                try #require(mkfifo(bed.path("pipe"), 0o600) == 0)
                let pipe = bed.path("pipe")
                Thread.detachNewThread {
                    try? FileHandle(forWritingAtPath: pipe)?.write(contentsOf: Data(reversed.utf8))
                }
                var reports: [[String]] = []
                for file in ["sorted.csv", "reversed.csv", "pipe"] {
                    let replay = try bed.phi("replay", file)
                    #expect(try await replay.exit() == 0 && replay.errors == [], "\(replay.errors)")
                    let used = file == "sorted.csv" ? "588 used" : "588 used after sorting"
                    #expect(replay.output.contains { $0.hasPrefix("rows") && $0.hasSuffix(used) }, "\(replay.output)")
                    reports.append(
                        replay.output.filter { !["trace ", "rows ", "counted "].contains(where: $0.hasPrefix) })
                }
                #expect(reports[0].count > 5 && reports.allSatisfy { $0 == reports[0] })
            }
        }

        @Test func `takes no measurement for a sequence number, and says so`() async throws {
            try await TestBed.run { bed in
                let rows = (0..<72).map { "\(1_700_000_000 + 600 * $0),door,\(60 + $0 % 6)\n" }
                try ("time,device,battery\n" + rows.joined()).write(
                    toFile: bed.path("t.csv"), atomically: false, encoding: .utf8)
                let replay = try bed.phi("replay", "t.csv")
                #expect(try await replay.exit() == 0)
                #expect(
                    replay.output.contains { $0.hasPrefix("Phi replayed 72 heartbeats of 1 node") }, "\(replay.output)")
                #expect(replay.errors.contains { $0.contains("--sequence-column") }, "\(replay.errors)")
            }
        }

        @Test func `takes no measurement for the nodes because of one damaged cell`() async throws {
            try await TestBed.run { bed in
                let rows = (0..<300).map { "\(1_700_000_000 + $0)\tok\t\($0 == 0 ? "#VALUE!" : "\($0 % 5 * 2)")\n" }
                try rows.joined().write(toFile: bed.path("t.tsv"), atomically: false, encoding: .utf8)
                let replay = try bed.phi("replay", "t.tsv")
                #expect(try await replay.exit() == 0)
                #expect(replay.output.joined().contains("of 1 node"), "\(replay.output)")
            }
        }

        @Test(arguments: [
            ("device", "gate", "Gate", "two nodes"), ("device", "gate", "ｇate.", "two nodes"),
            ("device", "caf\u{E9}", "cafe\u{301}", "two nodes"), ("answer", "alles gut", "False", "--status-column"),
        ])
        func `warns of a rare cell that it may misread`(column: String, usual: String, rare: String, warning: String)
            async throws
        {
            try await TestBed.run { bed in
                let rows = (0..<72).map { "\(1_700_000_000 + $0),\($0 == 9 ? rare : usual)\n" }
                try ("time,\(column)\n" + rows.joined()).write(
                    toFile: bed.path("t.csv"), atomically: false, encoding: .utf8)
                let replay = try bed.phi("replay", "t.csv")
                #expect(try await replay.exit() == 0)
                #expect((replay.errors + replay.output).contains { $0.contains(warning) }, "\(replay.errors)")
            }
        }

        @Test func `gets the same answer from the default policy if that is written out`() async throws {
            try await TestBed.run { bed in
                let times = (0..<2000).map { "\($0 + $0 / 300 * 17)\n" }
                try times.joined().write(toFile: bed.path("t.txt"), atomically: false, encoding: .utf8)
                let plain = try bed.phi("replay", "t.txt")
                let stated = try bed.phi("replay", "t.txt", "--policy", "price=15000,initially=1/1000hb,after=3.2x")
                for replay in [plain, stated] { #expect(try await replay.exit() == 0) }
                let counts = [plain, stated].map {
                    $0.output.filter { $0.hasPrefix("false suspicions ") || $0.hasPrefix("outages ") }
                }
                #expect(!counts[0].isEmpty && counts[0] == counts[1])
            }
        }

        @Test(arguments: [
            ["replay", "--json"], ["compare", "--check-budgets", "--json"], ["fit", "--name", "own", "-o", "own.json"],
            ["plan", "--no-timing", "--warm-up", "10", "--heartbeats", "10", "--every", "1s", "--policy", "phi=3"],
        ]) func `takes the options, and says what it read`(arguments: [String]) async throws {
            try await TestBed.run { bed in
                let rows = (0..<1100).map { "\($0);\($0 * 1000 + $0 * 7 % 13);web;x\n" }.joined() + "Total;all;;\n"
                try ("a;b;c;d\n" + rows).write(toFile: bed.path("t.csv"), atomically: false, encoding: .utf8)
                let options = ["--time-column", "b", "--unit", "ms", "--node-column", "3", "--sequence-column", "a"]
                let command = try bed.phi(arguments + ["t.csv"] + options)
                #expect(try await command.exit() == 0, "\(command.errors)")
                #expect(
                    command.errors.count == 1 && command.errors[0].hasPrefix("phi: t.csv: 1 row was dropped; line 1102")
                )
                let facts =
                    arguments.contains("--json")
                    ? [#""inputs":[{"#, #""time":["b"]"#, #""unit":"ms""#, #""rows_used":1100"#, #""unreadable":1"#]
                    : [
                        #"time "b" in milliseconds; node "c"; sequence "a"; ignored "d""#,
                        "1100 used; dropped: 1 unreadable",
                    ]
                for fact in facts { #expect(command.output.joined().contains(fact), "\(command.output)") }
            }
        }
    }
}
