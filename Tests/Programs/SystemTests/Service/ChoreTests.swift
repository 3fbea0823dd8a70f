import PhiTestSupport
import Testing

extension SystemTests {
    /// The assertions are in `Scripts`.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `The chores of a site` {
        @Test(.slow) func `miss no failure, and leave no alert open`() async throws {
            try await TestBed.run("receivers/chores", parts: ["example"])
        }

        @Test func `include a restore, and a folder that is copied back`() async throws {
            try await TestBed.run("receivers/chores", parts: ["later_alerts", "copies", "labels_in_new_log"])
        }

        @Test func `lose no answered ping to a kill`() async throws {
            try await TestBed.run("receivers/chores", parts: ["quick_pings"])
        }

        @Test func `lose nothing to a program that locks the database`() async throws {
            try await TestBed.run("receivers/chores", parts: ["locked", "locked_at_start"])
        }

        @Test(.enabled(if: SmallDisk.mayMount, "only root may make a small disk"))
        func `lose nothing to a disk that is full for a while`() async throws {
            try await TestBed.run("receivers/chores", parts: ["full_disk"])
        }
    }
}
