import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite(.enabled(if: PIDNamespace.isAllowed, "needs the permission to run 'unshare --pid'"))
    struct `As process 1, a command` {
        /// Leaves an orphan, and returns when that has been reaped: until then, `kill` finds the zombie.
        static let orphan = "pid=$(sleep 0.01 >&2 & echo $!); while kill -0 $pid 2>/dev/null; do sleep 0.02; done"

        @Test func `reaps the orphans of its program, and ends with the program's status`() async throws {
            try await TestBed.run { bed in
                let beat = try bed.phiAsInit(TestBed.lonelyBeat + ["--while", "\(Self.orphan); exit 3"])
                #expect(try await beat.exit() == 3)
            }
        }

        @Test func `lets its program drain`() async throws {
            try await TestBed.run { bed in
                let service = "trap 'sleep 0.3; echo flushed; exit' TERM; kill 1; while :; do sleep 0.05; done"
                try bed.write(service, to: "service")
                let beat = try bed.phiAsInit(TestBed.lonelyBeat + ["--while", "cd . && sh service"])
                #expect(try await beat.exit() == 0)
                #expect(beat.output == ["flushed"])
            }
        }

        @Test func `reaps the orphans of hooks, and gets the status of each hook`() async throws {
            try await TestBed.run { bed in
                let detector = try await bed.detector()
                let watch = try bed.phiAsInit([
                    "watch", "--from", detector.events, "--control", detector.control, "--jobs", "8", "--kind",
                    "transition",
                    "--exec", "\(Self.orphan); exit 3", "--on-failure", "echo failed $PHI_EVENT_NODE",
                ])
                _ = try await watch.note("up to date") { $0.hasPrefix("up to date") }
                try bed.phi(
                    "swarm", "--to", detector.heartbeats, "--nodes", "30", "--every", "300ms", "--for", TestBed.lifetime
                )
                try await eventually("the hook of each node has failed") {
                    Set(watch.errors.filter { $0.hasPrefix("failed ") }).count == 30
                }
                #expect(watch.errors.filter { $0.hasPrefix("command for") }.allSatisfy { $0.hasSuffix("status 3") })
            }
        }

        @Test func `that traps no signals still ends at SIGTERM`() async throws {
            try await TestBed.run { bed in
                // Opening the pipe returns when the command has opened it too.
                let sender = "mkfifo trace; (exec 3>trace; kill 1; sleep 600) &"
                let replay = try bed.phiAsInit(after: sender, ["replay", "trace"])
                #expect(try await replay.exit() == 128 + SIGTERM)
            }
        }
    }
}

private enum PIDNamespace {
    static let command = ["unshare", getuid() == 0 ? "-pf" : "-rpf", "--kill-child"]

    static let isAllowed: Bool = {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = command + ["true"]
        process.standardError = FileHandle.nullDevice
        do { try process.run() } catch { return false }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }()
}

extension TestBed {
    /// `phi` as process 1 of a new PID namespace, in place of a shell that ran `preparation` first.
    fileprivate func phiAsInit(after preparation: String = "", _ arguments: [String]) throws -> RunningProgram {
        let shell = ["sh", "-c", "\(preparation)\nexec \"$0\" \"$@\"", try Self.phi]
        return try start("/usr/bin/env", PIDNamespace.command + shell + arguments)
    }
}
