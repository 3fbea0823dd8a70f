import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython)) struct Deliveries {
        private static let hasMailServer = TestBed.hasPythonProgram("aiosmtpd")
        private static let withoutMailServer: Comment = "needs aiosmtpd: run tools/setup --all-tests"

        @Test(.enabled(if: hasMailServer, withoutMailServer))
        func `reach a mail server as one thread, and report its refusals`() async throws {
            try await TestBed.run(
                "receivers/mail", parts: ["thread", "refusals", "put_off", "companies", "connections"])
        }

        @Test func `quote the reason of a receiver, stop the dead man's switch, and hide systemd from commands`()
            async throws
        {
            try await TestBed.run("receivers/delivery", parts: ["failures", "command"])
        }

        @Test(.slow) func `leave the causes of a night to phi incidents`() async throws {
            try await TestBed.run("receivers/delivery", parts: ["morning"])
        }

        @Test(
            .slow,
            .enabled(
                if: FileManager.default.fileExists(atPath: "/usr/bin/promtool"),
                "needs Prometheus: run tools/setup --all-tests"))
        func `through the rules of Prometheus are one alert for each incident`() async throws {
            try await TestBed.run("receivers/delivery", parts: ["prometheus"])
        }
    }
}
