import Foundation
import PhiTestSupport
import Testing

@testable import PhiChildProcesses

extension SystemTests {
    @Suite struct `A program under phi beat` {
        /// Prints "up", and after SIGTERM "draining". It then ends with status 7 when the file `drained` exists.
        static let service = """
            #!/bin/sh
            trap 'echo draining; until [ -e drained ]; do sleep 0.05; done; exit 7' TERM
            for name in HUP QUIT USR1 USR2 ALRM WINCH; do trap "echo $name" $name; done
            ulimit -c 0
            echo up
            while :; do sleep 0.05; done
            """
        static let formsOfService = [
            ["--", "./service"], ["--while", "./service 2>&1"], ["--while", "exec ./service"],
            ["--while", "cd . && ./service"], ["--while", "A=1 ./service"],
        ]

        @Test func `that fails or cannot start is reported at once, with its status`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                try bed.write("", to: "data")
                let cases: [(node: String, program: [String], status: Int32)] = [
                    ("exit", ["--", "sh", "-c", "exit 3"], 3), ("shell", ["--while", "exit 4"], 4),
                    ("missing", ["--", "no-such-program"], 127), ("data", ["--", "./data"], 126),
                    ("missing-in-shell", ["--while", "./no-such-program"], 127),
                    ("killed", ["--", "sh", "-c", "kill -KILL $$"], 137),
                    ("terminated", ["--", "sh", "-c", "kill -TERM $$"], 143),
                    ("unasked", ["--", "true"], 0), ("meant-to-finish", ["--finishes", "--", "false"], 1),
                    ("with-worker", ["--while", "sleep 600 & exit 5"], 5),
                ]
                for (node, program, status) in cases {
                    let beat = try bed.hourlyBeat(node, to: detector, program)
                    #expect(try await beat.exit() == status, "\(node)")
                    guard try await beat.wasHeardInShortLife() else { continue }
                    let suspicion = try await watch.transition(of: node, to: .suspected)
                    let cause = [
                        0: "no one has stopped it", 137: "SIGKILL", 143: "SIGTERM", 3: "exit status 3",
                        4: "exit status 4",
                    ][Int(status)]
                    let failure = try #require(suspicion.failure, "\(node)")
                    #expect(cause.map { failure.contains($0) } ?? true, "\(failure)")
                    guard node == "missing" else { continue }
                    #expect(beat.errors == ["phi: cannot run no-such-program: No such file or directory"])
                }
            }
        }

        @Test func `keeps its cause across a restart of the detector`() async throws {
            try await TestBed.run { bed in
                let first = try await bed.detector("--state", bed.path("state"))
                let watch = try await bed.watch(first)
                // A node that ends at once waits only a second for its connection.
                _ = try bed.hourlyBeat("n", to: first, ["--while", "until [ -e end ]; do sleep 0.05; done; exit 3"])
                try await watch.events("its first heartbeat") { $0.transition?.node == "n" }
                try bed.write("", to: "end")
                try await watch.transition(of: "n", to: .suspected)
                first.program.terminate()
                #expect(try await first.program.exit() == 0)
                let second = try await bed.detector("--state", bed.path("state"))
                let explain = try bed.command("explain", "lab/n", at: second.control)
                _ = try await explain.exit()
                #expect(explain.output.contains("Reported failure: exit status 3."), "\(explain.output)")
            }
        }

        @Test func `gets its arguments, its input, and inherited files unchanged`() async throws {
            try await TestBed.run { bed in
                try bed.write("input\n", to: "input")
                let beat = try bed.phi(
                    after: "exec <input 7<input",
                    TestBed.lonelyBeat + ["--", "sh", "-c", #"printf '%s\n' "$@"; cat; cat <&7"#, "sh"]
                        + ["a b", "$HOME;*", "--help", "--"])
                #expect(try await beat.exit() == 0)
                #expect(beat.output == ["a b", "$HOME;*", "--help", "--", "input", "input"])
            }
        }

        @Test(arguments: formsOfService)
        func `gets signals, and drains while heartbeats continue`(form: [String]) async throws {
            try await TestBed.run { bed in
                try bed.writeProgram(Self.service, to: "service")
                let endpoint = "ipc://\(bed.path("node"))"
                let beat = try bed.phi(["beat", "--bind", endpoint, "--group=lab", "--node=n", "--every=300ms"] + form)
                try await beat.line("up") { $0 == "up" }
                let signals = [
                    "HUP": SIGHUP, "QUIT": SIGQUIT, "USR1": SIGUSR1, "USR2": SIGUSR2, "ALRM": SIGALRM,
                    "WINCH": SIGWINCH, "draining": SIGTERM,
                ]
                for (line, number) in signals.sorted(by: <) {
                    beat.signal(number)
                    try await beat.line(line) { $0 == line }
                }
                // This detector can only hear heartbeats from the time of the drain.
                let watch = try await bed.watch(try await bed.detector("--connect", endpoint))
                try await watch.transition(of: "n", to: .trusted)
                try bed.write("", to: "drained")
                #expect(try await beat.exit() == 7)
                try await watch.transition(of: "n", to: .left)
                #expect(watch.suspicions.isEmpty)
            }
        }

        @Test func `reloads without harm to its workers, or to a shell that waits for it`() async throws {
            try await TestBed.run { bed in
                try bed.writeProgram(Self.service, to: "service")
                try bed.write("", to: "drained")
                let worker = "sleep 600 & trap 'kill $!; wait $!; echo $?; exit' HUP; echo up; wait"
                let direct = try bed.phi(TestBed.lonelyBeat + ["--", "sh", "-c", worker])
                let waiting = try bed.phi(TestBed.lonelyBeat + ["--while", "./service & wait"])
                for beat in [direct, waiting] {
                    try await beat.lines(1)
                    beat.signal(SIGHUP)
                }
                #expect(try await direct.lines(2) == ["up", "143"])
                #expect(try await waiting.lines(2) == ["up", "HUP"])
                waiting.terminate()
                #expect(try await waiting.exit() == 7)
            }
        }

        @Test(.slow) func `may drain for longer than five seconds`() async throws {
            try await TestBed.run { bed in
                let service = "trap 'sleep 6; echo flushed; exit' TERM; echo up; while :; do sleep 0.05; done"
                let beat = try bed.phi(TestBed.lonelyBeat + ["--while", service])
                try await beat.lines(1)
                beat.terminate()
                #expect(try await beat.exit() == 0)
                #expect(beat.output == ["up", "flushed"])
            }
        }

        @Test func `says goodbye after a requested stop, unless it crashes in it`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let loop = "echo up; while :; do sleep 0.05; done"
                let cases: [(node: String, program: [String], signal: Int32, status: Int32)] = [
                    ("term", ["--", "sh", "-c", loop], SIGTERM, 0),
                    ("int", ["--while", "sleep 600 & \(loop)"], SIGINT, 0),
                    ("jvm", ["--while", "trap 'exit 143' TERM; \(loop)"], SIGTERM, 0),
                    ("suspended", ["--while", "echo up; kill -STOP $$"], SIGTERM, 0),
                    ("bounded", ["--stop-timeout=100ms", "--while", "trap '' TERM; \(loop)"], SIGTERM, 137),
                    ("crash", ["--while", "trap 'kill -KILL $$' TERM; \(loop)"], SIGTERM, 137),
                ]
                for (node, program, signal, status) in cases {
                    let beat = try bed.hourlyBeat(node, to: detector, program)
                    try await beat.lines(1)
                    try await watch.events("its first heartbeat") { $0.transition?.node == node }
                    beat.signal(signal)
                    #expect(try await beat.exit() == status, "\(node)")
                    try await watch.transition(of: node, to: node == "crash" ? .suspected : .left)
                    #expect(beat.errors.contains { $0.contains("sent SIGKILL") } == (node == "bounded"))
                }
                let timed = try bed.hourlyBeat("timed", to: detector, ["--for=100ms", "--", "sleep", "600"])
                #expect(try await timed.exit() == 0)
            }
        }

        /// systemd signals all processes of a unit. Here the program passes its signal on as its last act.
        @Test(arguments: [0, 1]) func `says goodbye if a stop has reached it first`(status: Int) async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                // A signal that comes after the end of the program has a tenth of a second.
                let stop = TestRun.judgesRealTime ? "(kill -TERM $PPID &)" : "kill -TERM $PPID"
                let program = "trap '' TERM; until [ -e end ]; do sleep 0.05; done; \(stop); exit \(status)"
                let beat = try bed.hourlyBeat("n", to: detector, ["--", "sh", "-c", program])
                try await watch.events("its first heartbeat") { $0.transition?.node == "n" }
                try bed.write("", to: "end")
                #expect(try await beat.exit() == Int32(status))
                try await watch.transition(of: "n", to: .left)
            }
        }

        @Test func `leaves when it ends, while phi beat waits for the rest of its group`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let program =
                    "(until [ -e done ]; do sleep 0.05; done; echo done) & until [ -e end ]; do sleep 0.05; done"
                let beat = try bed.hourlyBeat("n", to: detector, ["--finishes", "--while", program])
                try await watch.events("its first heartbeat") { $0.transition?.node == "n" }
                try bed.write("", to: "end")
                try await watch.transition(of: "n", to: .left)
                _ = try await beat.note("the wait") { $0.contains("waiting for the other processes") }
                try bed.write("", to: "done")
                #expect(try await beat.exit() == 0)
                #expect(beat.output == ["done"])
            }
        }

        @Test func `leaves when a stop has ended it, although another process ignores the stop`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try await bed.watch(detector)
                let program = "(trap '' TERM; echo up; until [ -e done ]; do sleep 0.05; done) & exec sleep 600"
                let beat = try bed.hourlyBeat("n", to: detector, ["--", "sh", "-c", program])
                try await watch.events("its first heartbeat") { $0.transition?.node == "n" }
                _ = try await beat.line("its start")
                beat.terminate()
                try await watch.transition(of: "n", to: .left)
                try bed.write("", to: "done")
                #expect(try await beat.exit() == 0)
            }
        }

        @Test func `has failed if it exits with an error long after a stop`() {
            #expect(SupervisorRun.isPartOfStop(.exited(1), after: .seconds(8)))
            #expect(!SupervisorRun.isPartOfStop(.exited(1), after: .seconds(3600)))
            #expect(SupervisorRun.isPartOfStop(.exited(143), after: .seconds(3600)))
        }

        @Test func `ends when phi beat is killed, even if it ignores SIGTERM`() async throws {
            try await TestBed.run { bed in
                // The program answers a signal only when it is supervised completely.
                let program = "trap '' TERM; sleep 600 & trap 'echo HUP' HUP; echo up; while :; do wait; done"
                let beat = try bed.phi(TestBed.lonelyBeat + ["--stop-timeout=100ms", "--", "sh", "-c", program])
                try await beat.lines(1)
                beat.signal(SIGHUP)
                try await beat.lines(2)
                beat.crash()
                // The program and its child keep the pipe to this test open until they end.
                #expect(try await beat.exit() == 128 + SIGKILL)
                #expect(beat.errors.contains { $0.contains("sent SIGKILL") })
            }
        }

        @Test func `still ignores SIGHUP under nohup`() async throws {
            try await TestBed.run { bed in
                let beat = try bed.phi(after: "trap '' HUP", TestBed.lonelyBeat + ["--", "sh", "-c", "kill -HUP $$"])
                #expect(try await beat.exit() == 0)
            }
        }

        @Test(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
        func `reads the terminal, and obeys Ctrl-C and Ctrl-Z`() async throws {
            try await TestBed.run { bed in
                let script = try bed.python(.own("beat_in_terminal"), try TestBed.phi)
                #expect(try await script.exit() == 0, "\(script.errors.joined(separator: "\n"))")
            }
        }

        @Test(arguments: [
            (["--"], "is missing"), (["--", ""], "is missing"), (["--while=a", "--", "b"], "cannot be combined"),
            (["--stop-timeout=1s"], "needs a program"), (["--finishes"], "needs a program"),
        ])
        func `must be named once`(arguments: [String], sentence: String) async throws {
            try await TestBed.run { bed in
                let beat = try bed.phi(TestBed.lonelyBeat + arguments)
                #expect(try await beat.exit() == 64)
                #expect(beat.errors.first?.contains(sentence) == true)
            }
        }
    }
}

extension TestBed {
    /// Arguments for a node that no detector hears.
    static let lonelyBeat = ["beat", "--bind", "tcp://127.0.0.1:*", "--group", "lab", "--node", "n"]

    /// A node whose silence causes no suspicion within a test, so that only a failure report does.
    fileprivate func hourlyBeat(
        _ node: String, to detector: RunningDetector, _ program: [String]
    ) throws -> RunningProgram {
        try phi(["beat", "--to", detector.heartbeats, "--group", "lab", "--node", node, "--every", "1h"] + program)
    }

    fileprivate func writeProgram(_ text: String, to name: String) throws {
        try write(text + "\n", to: name)
        try #require(chmod(path(name), 0o755) == 0)
    }
}
