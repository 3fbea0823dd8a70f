import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite struct `Commands for events` {
        /// Each line: the event's ID, and which attempt this is.
        private static let hook = #"echo "$PHI_EVENT_ID $PHI_EVENT_ATTEMPT" >> log"#

        /// `tools/soak hooks`
        /// Both signals at the same time: the tests wait most of it.
        @Test(Soak.hooks.trait)
        func `run for every event although their watcher is stopped again and again`() async throws {
            try await withThrowingTaskGroup { group in
                for signal in [SIGTERM, SIGKILL] { group.addTask { try await Self.stopWatchers(by: signal) } }
                try await group.waitForAll()
            }
        }

        private static func stopWatchers(by signal: Int32) async throws {
            var random = try Soak.hooks.random()
            let (nodes, stops, jobs) = Soak.isFull ? (1000, 100, 8) : (60, 10, 4)
            try await TestBed.run { bed in
                let detector = try await bed.detector("--hold", "off")
                let subscriber = try await bed.watch(detector)
                func watcher() throws -> RunningProgram {
                    try bed.hooks(
                        detector, hook + "; sleep 0.05", "--to", "suspected", "--jobs", "\(jobs)", "--cursor",
                        "cursor")
                }
                let first = try watcher()
                _ = try await first.note("up to date") { $0.hasPrefix("up to date") }
                let swarm = try await bed.swarm("web", of: nodes, every: "250ms", to: detector, seenBy: subscriber)
                swarm.signal(SIGSTOP)
                try detector.setTimeout(.seconds(1), for: .everyone)
                var (present, done) = (first, 0)
                for _ in 0..<stops {
                    let next = min(nodes - 1, done + Int.random(in: 1...max(1, nodes / stops), using: &random))
                    try await eventually("\(next) commands ran") { bed.lines("log").count > next }
                    done = next
                    present.signal(signal)
                    // A watcher that was stopped before it began had no time to trap the signal.
                    #expect([0, 128 + signal].contains(try await present.exit()))
                    present = try watcher()
                }
                try await eventually("every suspicion had its command") { Set(bed.ids("log")).count >= nodes }
                _ = try await present.note("up to date") { $0.hasPrefix("up to date") }
                present.terminate()
                #expect(try await present.exit() == 0)
                try await subscriber.events("suspicion", count: nodes) { $0.transition?.to == .suspected }
                let suspicions = subscriber.transitions.filter { $0.to == .suspected }
                #expect(Set(bed.ids("log")) == Set(suspicions.map { "\($0.place.epoch)-\($0.place.sequence)" }))
                let runs = bed.lines("log")
                if signal == SIGTERM {
                    #expect(runs.count == nodes && runs.allSatisfy { $0.hasSuffix(" 1") })
                } else {
                    #expect(runs.count - nodes <= jobs * stops)
                    // A repetition is marked, so that its receiver can drop it.
                    #expect(Set(runs).count == runs.count)
                }
            }
        }

        @Test func `are repeated until they succeed, or given up with a last command`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try bed.hooks(
                    detector, Self.hook + #"; [ "$PHI_EVENT_TO" = learning ] && [ "$PHI_EVENT_ATTEMPT" = 2 ]"#,
                    "--retry", "1", "--on-failure", "echo $PHI_EVENT_TO >> failed", "--level", "suspect", "--kind",
                    "transition")
                _ = try await watch.note("up to date") { $0.hasPrefix("up to date") }
                _ = try bed.beat("n", to: detector)
                try await eventually("the last command ran") { bed.lines("failed") == ["trusted"] }
                watch.terminate()
                #expect(try await watch.exit() == 1)
                #expect(bed.lines("log").map { $0.suffix(2) } == [" 1", " 2", " 1", " 2"])
            }
        }

        @Test func `get the events of some time together`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let subscriber = try await bed.watch(detector)
                let watch = try bed.hooks(
                    detector, "cat >> events; echo $PHI_EVENT_COUNT >> counts", "--gather", "2s", "--to", "learning")
                _ = try await watch.note("up to date") { $0.hasPrefix("up to date") }
                // More than fit in a pipe.
                _ = try await bed.swarm("web", of: 300, every: "250ms", to: detector, seenBy: subscriber)
                func gathered() throws -> [EventMessage] {
                    try bed.lines("events").flatMap { try WireJSON.decode([EventMessage].self, from: $0.utf8) }
                }
                try await eventually("all events came") {
                    bed.lines("counts").compactMap { Int($0) }.reduce(0, +) == 300
                }
                #expect(try gathered().count == 300)
                #expect(bed.lines("counts").count < 20)
            }
        }

        @Test func `go on where the last watcher ended, or say why they cannot`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.detector()
                let watch = try bed.hooks(first, Self.hook, "--cursor", "cursor")
                _ = try await watch.note("up to date") { $0.hasPrefix("up to date") }
                let second = try bed.hooks(first, Self.hook, "--cursor", "cursor")
                #expect(try await second.exit() == 2)
                #expect(second.errors.last?.contains("another 'phi watch' uses it") == true, "\(second.errors)")
                watch.terminate()
                #expect(try await watch.exit() == 0)

                let other = try await bed.detector()
                let lost = try bed.hooks(other, Self.hook, "--cursor", "cursor")
                #expect(try await lost.exit() == 2)
                #expect(lost.errors.last?.contains("the cursor is of epoch") == true, "\(lost.errors)")
                let renewed = try bed.hooks(other, Self.hook, "--cursor", "cursor", "--start", "now")
                _ = try await renewed.note("up to date") { $0.hasPrefix("up to date") }
                renewed.terminate()
                #expect(try await renewed.exit() == 0)

                try bed.write("{", to: "cursor")
                let damaged = try bed.hooks(other, Self.hook, "--cursor", "cursor")
                #expect(try await damaged.exit() == 2)
                #expect(damaged.errors.last?.contains("its contents are damaged") == true, "\(damaged.errors)")
                let impossible = try bed.hooks(other, Self.hook, "--cursor", "no/folder/cursor")
                #expect(try await impossible.exit() == 2)
                #expect(impossible.errors.last?.contains("no/folder/cursor") == true, "\(impossible.errors)")
            }
        }

        /// The server refuses a request, hangs on the next one, and then works.
        @Test(
            .slow,
            .enabled(if: TestBed.hasPython, TestBed.withoutPython),
            .enabled(if: TestBed.hasHookPrograms, "needs curl and jq"))
        func `that are examples reach a server that fails and recovers, and repeat nothing there`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                var (servers, watches) = ([RunningProgram](), [RunningProgram]())
                for name in TestBed.exampleHooks {
                    let server = try bed.python(.own("hook_receiver"), "2")
                    let ready = try await server.note("ready") { $0.hasPrefix("ready ") }
                    // On a busy machine, a short limit would also end requests that the server has accepted.
                    let limit = TestRun.judgesRealTime ? 1 : 20
                    let script = "URL=\(ready.dropFirst(6)) TIMEOUT=\(limit)  \(TestBed.root)/examples/hooks/\(name)"
                    let watch = try bed.hooks(detector, script, "--retry", "9", "--level", "suspect")
                    _ = try await watch.note("up to date") { $0.hasPrefix("up to date") }
                    servers.append(server)
                    watches.append(watch)
                }
                #expect(servers.count == 4)
                let node = try bed.failingNode("n", to: detector)
                for server in servers {
                    try await eventually("the server accepted the node's first event") { server.output.count >= 1 }
                }
                node.signal(SIGUSR1)
                for (server, watch) in zip(servers, watches) {
                    try await eventually("the server accepted the suspicion") {
                        server.output.contains { $0.contains("suspected") && $0.contains("lab") }
                    }
                    #expect(Set(server.output).count == server.output.count)
                    watch.terminate()
                    #expect(try await watch.exit() == 0, "\(watch.errors)")
                }
            }
        }
    }
}

extension TestBed {
    /// The scripts in `examples/hooks`.
    fileprivate static let exampleHooks: [String] =
        ((try? FileManager.default.contentsOfDirectory(atPath: root + "/examples/hooks")) ?? []).sorted()

    fileprivate static let hasHookPrograms = ["curl", "jq"].allSatisfy { program in
        ["/usr/bin", "/usr/local/bin", "/opt/homebrew/bin"].contains {
            FileManager.default.isExecutableFile(atPath: "\($0)/\(program)")
        }
    }

    fileprivate func hooks(_ detector: RunningDetector, _ command: String, _ more: String...) throws -> RunningProgram {
        try phi(
            [
                "watch", "--json", "--from", detector.events, "--control", detector.control, "--for", Self.lifetime,
                "--exec",
                command,
            ]
                + more)
    }
    /// Without a line that is still being written.
    fileprivate func lines(_ file: String) -> [String] {
        ((try? contents(file)) ?? "").components(separatedBy: "\n").dropLast().filter { !$0.isEmpty }
    }
    fileprivate func ids(_ file: String) -> [String] {
        lines(file).map { String($0.split(separator: " ").first ?? "") }
    }
}
