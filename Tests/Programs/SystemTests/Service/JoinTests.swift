import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    /// The assertions are in `Scripts`.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `A detector with invited machines` {
        @Test(
            .slow,
            .enabled(
                if: CutCable.isAllowed && FileManager.default.fileExists(atPath: "/usr/sbin/nft"),
                "needs root and nftables: run tools/setup --all-tests"))
        func `works on three hosts as the manual says`() async throws {
            try await TestBed.run("receivers/join", parts: ["manual"])
            try await TestBed.run("receivers/keys", parts: ["addresses"])
        }

        @Test(.slow) func `gives each only its rights, and explains a failed join`() async throws {
            try await TestBed.run("receivers/join", parts: ["rights", "mistakes"])
        }

        @Test(.slow, arguments: ["histories", "roles", "alerts", "restarts", "advice", "returns", "relays"])
        func `hears them, or tells why not`(part: String) async throws {
            try await TestBed.run("receivers/keys", parts: [part])
        }

        @Test(.slow, arguments: ["members", "output", "grace", "unknown"])
        func `tells the person on call`(part: String) async throws {
            try await TestBed.run("receivers/night", parts: [part])
        }

        @Test(.slow) func `lists lasting faults, and refuses a damaged backup`() async throws {
            try await TestBed.run("receivers/join", parts: ["lasting", "backups"])
        }

        @Test(
            .enabled(
                if: ["/usr/bin/caddy", "/usr/sbin/nginx"].allSatisfy(FileManager.default.fileExists),
                "needs Caddy and nginx: run tools/setup --all-tests"))
        func `needs a secret behind a proxy`() async throws {
            try await TestBed.run("receivers/join", parts: ["proxies"])
        }
    }
}
