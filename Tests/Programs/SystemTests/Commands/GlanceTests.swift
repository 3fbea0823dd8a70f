import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    /// The assertions are in `Scripts`.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `The fleet at a glance` {
        @Test func `is served by the API, with each event once, to those who may see it`() async throws {
            try await TestBed.run("api", parts: ["reads", "arrivals", "refusals", "stream"])
        }

        @Test(
            .slow,
            .enabled(
                if: FileManager.default.fileExists(atPath: "/usr/bin/chromium")
                    && TestBed.hasPythonProgram("playwright"), "needs Chromium: run tools/setup --all-tests"))
        func `is shown in a browser, for the keyboard and over restarts`() async throws {
            try await TestBed.run("browser", parts: ["operator", "recovery", "rack", "sizes", "proxy", "links"])
        }

        @Test(
            .slow,
            .enabled(
                if: FileManager.default.fileExists(atPath: "/usr/bin/tmux"), "needs tmux: run tools/setup --all-tests"))
        func `is shown in a terminal, which is restored afterwards`() async throws {
            try await TestBed.run("top", parts: ["keys", "endings"])
        }
    }
}
