import PhiTestSupport
import Testing

extension SystemTests {
    /// The assertions are in `Scripts/keys.py`, whose peers share no code with Phi.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `Keys and roles` {
        @Test func `are required beyond this machine, and their files are checked`() async throws {
            try await run("files", "keyless")
        }
        @Test func `limit each peer to its rights`() async throws {
            try await run("strangers", "impostors", "publishers", "operators", "topics", "tokens", "relays")
        }
        @Test(.slow) func `change while peers go on, and replays achieve nothing`() async throws {
            try await run("clients", "watchers", "agents", "rotation", "replays")
        }

        private func run(_ parts: String...) async throws { try await TestBed.run("keys", parts: parts) }
    }
}
