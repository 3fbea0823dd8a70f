import Foundation
import PhiTestSupport
import Testing

extension SystemTests {
    @Suite(.enabled(if: TestBed.hasPython, TestBed.withoutPython)) struct Notifications {
        private static let missing: Comment = "needs the receiver: run tools/setup --all-tests"
        private static func has(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

        @Test(.enabled(if: has("/usr/bin/prometheus-alertmanager"), missing))
        func `keep an alert firing through restarts of both programs, and end it once`() async throws {
            try await run("alertmanager")
        }

        @Test(.enabled(if: has(TestBed.root + "/.venv/ntfy/bin/ntfy"), missing))
        func `reach ntfy`() async throws { try await run("ntfy") }

        @Test(.enabled(if: TestBed.hasPythonModule("standardwebhooks"), missing))
        func `reach each receiver through an outage, a reload, and a restart`() async throws {
            try await run("receivers")
        }

        @Test func `of a reader survive its restart, and report a lost detector or quorum`() async throws {
            try await run(parts: withSlow(["reader", "quorum"], quickly: ["reader"]))
        }

        @Test(.slow, .enabled(if: has("/usr/bin/etcd"), "needs etcd: run tools/setup --all-tests"))
        func `of a reader report a cluster without detectors`() async throws { try await run("cluster") }

        @Test func `need their secrets, except in the check before a reload by systemd`() async throws {
            try await run("hidden")
        }

        @Test(.slow, .enabled(if: SmallDisk.mayMount, "only root may make a small disk"))
        func `end after a restart what began on a full disk`() async throws {
            let disk = try #require(SmallDisk(mebibytes: 8))
            try await TestBed.run { bed in
                try await bed.python(
                    .own("receivers/notifications"), "--phi", try TestBed.phi, "--disk", disk.path, "disk"
                ).expectSuccess()
            }
            disk.makeRoom()
        }

        private func run(_ parts: String...) async throws { try await run(parts: parts) }

        private func run(parts: [String]) async throws {
            try await TestBed.run { bed in
                let scripts = try parts.map {
                    try bed.python(.own("receivers/notifications"), "--phi", try TestBed.phi, $0)
                }
                for script in scripts { try await script.expectSuccess() }
            }
        }
    }
}

extension TestBed {
    fileprivate static func hasPythonModule(_ name: String) -> Bool {
        let library = root + "/.venv/lib"
        let versions = (try? FileManager.default.contentsOfDirectory(atPath: library)) ?? []
        return versions.contains { FileManager.default.fileExists(atPath: "\(library)/\($0)/site-packages/\(name)") }
    }
}
