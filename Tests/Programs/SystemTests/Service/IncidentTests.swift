import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    /// The assertions are in `Scripts`.
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython))
    struct `The incidents of a detector` {
        @Test func `reach their receivers through restarts, reloads, and a lost state store`() async throws {
            try await TestBed.run(
                "receivers/incidents",
                parts: withSlow(["life", "down_already", "reloads", "lost_store"], quickly: ["life"]))
        }

        @Test func `have keys that only the subscribers of one source share`() async throws {
            try await TestBed.run("receivers/alerts", parts: ["scopes"])
        }

        @Test func `keep a dropped node down until an operator forgets it`() async throws {
            try await TestBed.run(
                "receivers/alerts", parts: withSlow(["dropped", "dropped_by_quorum"], quickly: ["dropped"]))
        }

        @Test(.slow, .enabled(if: has("/usr/bin/etcd"), "needs etcd: run tools/setup --all-tests"))
        func `keep a node down that a cluster has dropped`() async throws {
            try await TestBed.run("receivers/alerts", parts: ["dropped_by_cluster"])
        }

        @Test func `follow the present labels of a node, and the failures of a job at any level`() async throws {
            try await TestBed.run("receivers/alerts", parts: ["relabelled", "job"])
        }

        @Test(.enabled(if: has("/usr/bin/prometheus-alertmanager"), "needs Alertmanager: run tools/setup --all-tests"))
        func `reach each team through Alertmanager, which resolves nothing before the repair`() async throws {
            try await TestBed.run("receivers/alerts", parts: ["routes"])
        }

        private static func has(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }
    }
}
