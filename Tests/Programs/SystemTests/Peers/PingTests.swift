import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    /// The assertions are in `Scripts`.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython)) struct `Pings of jobs` {
        private static let missing: Comment = "needs real clients and etcd: run tools/setup --all-tests"
        private static func has(_ paths: String...) -> Bool { paths.allSatisfy(FileManager.default.fileExists) }

        @Test func `are admitted, limited, recorded, and persisted`() async throws {
            try await TestBed.run(
                "web/pings",
                parts: withSlow(["rights", "bodies", "kill", "once", "niceness"], quickly: ["rights", "kill"]))
        }

        @Test func `have schedules and runs`() async throws {
            try await TestBed.run(
                "web/pings",
                parts: withSlow(
                    ["runs", "schedules", "zones", "mistakes", "outputs", "configured"], quickly: ["runs", "schedules"])
            )
        }

        @Test(
            .enabled(
                if: has("/usr/bin/curl", "/usr/bin/wget", "/usr/bin/prometheus-alertmanager")
                    && TestBed.hasPythonProgram("borgmatic"),
                missing))
        func `come from clients that know nothing of Phi`() async throws {
            try await TestBed.run("web/pings", parts: withSlow(["shell", "borgmatic", "watchdog"], quickly: ["shell"]))
        }

        @Test(.slow, .enabled(if: has("/usr/bin/etcd"), missing))
        func `reach their owners through any detector of a cluster`() async throws {
            try await TestBed.run("web/pings", parts: ["cluster"])
        }
    }
}
