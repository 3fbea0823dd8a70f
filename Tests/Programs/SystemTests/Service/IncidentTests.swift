import Testing

extension SystemTests {
    /// The assertions are in `Scripts`.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `The incidents of a detector` {
        @Test func `reach their receivers through restarts, reloads, and a lost state store`() async throws {
            try await TestBed.run("incidents", parts: ["life", "down_already", "reloads", "lost_store"])
        }
    }
}
