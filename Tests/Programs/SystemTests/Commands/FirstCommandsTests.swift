import Foundation
import PhiAccrual
import PhiBinaryCoding
import PhiRecordings
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `A fresh clone` {
        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `builds once, and again only for a change or on request`() async throws {
            try await TestBed.run { bed in
                let script = try bed.python(.own("clone_builds"), TestBed.root)
                #expect(try await script.exit() == 0, "\(script.errors.joined(separator: "\n"))")
            }
        }
    }

    @Suite struct `The arrivals of a recording` {
        private static let note =
            "phi: recording: left out 7 silences: 1 before a restart of the node, 1 after a goodbye, "
            + "1 with a failure report, 1 in a pause of the node, 3 while nothing was recorded"

        /// Two runs of a detector, an hour apart, each with 50 s of three nodes that send every 100 ms. The nodes are away four
        /// times for a known cause. The only gap that is longer than the interval is one of 8 s of `edge/c`.
        private func record(in folder: String) throws {
            let nodes = try ["a", "b", "c"].enumerated().map { number, name in
                KnownName(try NodeIdentity(group: "edge", name: name), key: NodeKey(rawValue: UInt64(number)))
            }
            for ticks in [0..<500, 36_000..<36_500] {
                func instant(_ tick: Int) -> Instant { Instant(nanoseconds: Int64(tick) * 100_000_000) }
                var state = BinaryWriter()
                Detector(.init(levels: [.suspect(.phi(5))], model: .normal())).write(to: &state)
                let start = instant(ticks.lowerBound)
                let header = RecordingHeader(
                    createdAt: start.nanoseconds, start: start, wallOffset: 0, program: "test", detector: "normal")
                var writer = try RecordingWriter(
                    folder: folder, SegmentStart(header, checkpoint: state.bytes, names: []))
                var records = RecordBuffer()
                for node in nodes { records.append(.announcement(node.identity, node.key, at: start)) }
                for tick in ticks {
                    var heartbeats = nodes.map {
                        Heartbeat(key: $0.key, sequence: UInt32(tick), announcedInterval: 100_000_000)
                    }
                    if tick >= 100 { heartbeats[0].incarnation = 1 }
                    if tick == 200 { heartbeats[1].report = .leaving }
                    if tick == 300 { heartbeats[0].report = .failed }
                    if tick == 401 {
                        records.append(.pause(nodes[1].key, until: instant(485), reason: "", at: instant(401)))
                    }
                    let silences = [[20..<100, 301..<380], [201..<280, 401..<490], [300..<379]]
                    heartbeats.removeAll { silences[Int($0.key.rawValue)].contains { $0.contains(tick) } }
                    records.append(.heartbeats(heartbeats, at: instant(tick)))
                }
                try writer.write(records)
            }
        }
        private func files(in bed: TestBed) throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: bed.path("recording")).sorted().map {
                "recording/\($0)"
            }
        }
        private static let commands = [
            ["replay", "--detector", "akka"], ["compare", "--check-budgets"], ["fit", "--name", "own", "-o", "-"],
        ]

        @Test func `replay through another detector, for which a long gap is an outage too`() async throws {
            try await TestBed.run { bed in
                try record(in: bed.path("recording"))
                let replay = try bed.phi("replay", "recording", "--detector", "akka", "--json", "--events", "events")
                #expect(try await replay.exit() == 0)
                #expect(replay.errors == [Self.note])
                for fact in ["\"detector\":\"logistic", "\"outages\":3,", "\"losses\":79,", "\"nodes\":3,"] {
                    #expect(replay.output.joined().contains(fact), "\(replay.output)")
                }
                let events = try bed.contents("events").split(separator: "\n")
                func nodes(_ verdict: String) -> [String] {
                    events.filter { $0.contains("\"to\":\"\(verdict)\"") }.compactMap { event in
                        ["a", "b", "c"].first { event.contains("\"node\":\"\($0)\"") }
                    }
                }
                #expect(nodes("suspected").sorted() == ["a", "a", "c"])
                #expect(nodes("left") == ["b"])
            }
        }

        @Test func `keep the recorded detector, policy, and interval, unless an option replaces them`() async throws {
            try await TestBed.run { bed in
                try record(in: bed.path("recording"))
                func replay(_ options: String...) async throws -> (report: String, firstRow: Substring) {
                    let replay = try bed.phi(["replay", try files(in: bed)[1], "--deadlines", "rows"] + options)
                    #expect(try await replay.exit() == 0, "\(replay.errors)")
                    // The sentences before the figures name the options that were tried.
                    let figures = replay.output.drop { !$0.hasPrefix("trace ") }
                    return (figures.joined(), try bed.contents("rows").split(separator: "\n")[1])
                }
                let announced = try await replay("--detector", "normal", "--policy", "phi=5")
                let same = try await replay("--interval", "100ms")
                #expect(same.report.contains("phi=5") && same == announced)
                #expect(try await replay("--interval", "1s").firstRow != announced.firstRow)
                #expect(try await replay("--detector", "adaptive", "--profile", "lan").report.contains("profile lan"))
            }
        }

        @Test func `are compared and fitted`() async throws {
            try await TestBed.run { bed in
                try record(in: bed.path("recording"))
                let compare = try bed.phi("compare", "recording", "--html", "page.html")
                #expect(try await compare.exit() == 0)
                #expect(compare.errors == [Self.note])
                #expect(compare.output.contains { $0.hasPrefix("recording ") && $0.contains("1 in 10") })

                let fit = try bed.phi("fit", "recording", "--name", "own", "-o", "-")
                #expect(try await fit.exit() == 0)
                #expect(fit.errors == [Self.note])
                let sum = try bed.start("/bin/sh", ["-c", "cat recording/* | sha256sum"])
                #expect(try await sum.exit() == 0)
                // 3,000 less 406 that were not sent, the goodbye, the report, the first ones, and the seven after silences.
                for fact in ["\"heartbeats\":2582", String(sum.output.joined().prefix(64))] {
                    #expect(fit.output.joined().contains(fact), "\(fit.output.joined().suffix(400))")
                }
            }
        }

        @Test(arguments: commands) func `are used without a damaged part, with exit status 1`(command: [String])
            async throws
        {
            try await TestBed.run { bed in
                try record(in: bed.path("recording"))
                let file = try files(in: bed)[0]
                var bytes = try Data(contentsOf: URL(fileURLWithPath: bed.path(file)))
                bytes[bytes.count - 20] ^= 1
                try bytes.write(to: URL(fileURLWithPath: bed.path(file)))
                let program = try bed.phi(command + ["recording"])
                #expect(try await program.exit() == 1)
                #expect(!program.output.isEmpty)
                #expect(program.errors.first?.hasPrefix("phi: \(file): a record has a wrong checksum") == true)
            }
        }

        @Test(arguments: commands) func `are missing in an empty folder or recording`(command: [String]) async throws {
            try await TestBed.run { bed in
                try FileManager.default.createDirectory(
                    atPath: bed.path("recording"), withIntermediateDirectories: false)
                let empty = try bed.phi(command + ["recording"])
                #expect(try await empty.exit() == 2)
                #expect(empty.errors == ["phi: recording: the directory has no recordings (phi-*.phirec)"])

                try bed.write("", to: "recording/phi-20260101T000000Z-000001.phirec")
                let silent = try bed.phi(command + ["recording"])
                #expect(try await silent.exit() == 2)
                #expect(silent.errors.last?.hasPrefix("phi: recording: the recording has no heartbeats") == true)
            }
        }

        @Test func `are never overwritten by a result`() async throws {
            try await TestBed.run { bed in
                try record(in: bed.path("recording"))
                for command in [
                    ["replay", "--detector", "akka", "--events"], ["compare", "--html"], ["fit", "--name", "a", "-o"],
                ] {
                    let program = try bed.phi(command + [try files(in: bed)[1], "recording"])
                    #expect(try await program.exit() == 2)
                    #expect(program.errors.last?.contains("already uses the file") == true)
                }
            }
        }
    }
}
