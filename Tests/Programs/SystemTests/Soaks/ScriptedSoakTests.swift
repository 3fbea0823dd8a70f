import Foundation
import PhiTestSupport
import Testing

// The short forms of the scripts in `tools/soaks`. `tools/soak` runs their full forms with a release build.

extension SystemTests.Soaks {
    @Test(Soak.gossip.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `every agent finds a killed one`() async throws { try await runScript(of: .gossip) }

    @Test(Soak.probes.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `one prober serves many targets`() async throws { try await runScript(of: .probes) }

    @Test(
        Soak.lossy.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(
            if: CutCable.isAllowed && FileManager.default.fileExists(atPath: "/usr/sbin/nft"),
            "needs root and nftables: run tools/setup --all-tests"))
    func `each connection has the options for a path that drops packets`() async throws {
        try await runScript(of: .lossy)
    }

    @Test(
        Soak.failover.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(if: CutCable.isAllowed, "needs root"))
    func `a load balancer drops a killed backend, and nodes outlast resets`() async throws {
        try await runScript(of: .failover)
    }

    @Test(Soak.metrics.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `HTTP serves Prometheus, and withstands hostile clients`() async throws { try await runScript(of: .metrics) }

    @Test(Soak.handshakes.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `attackers with and without keys change no node`() async throws { try await runScript(of: .handshakes) }

    @Test(
        Soak.page.trait,
        .enabled(if: TestBed.hasPythonProgram("schemathesis"), "needs schemathesis: run tools/setup --all-tests"))
    func `the API answers generated requests as its schema says`() async throws { try await runScript(of: .page) }

    @Test(Soak.availability.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `availability agrees with a month in the state store`() async throws { try await runScript(of: .availability) }

    @Test(
        Soak.pings.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/wrk"), "needs wrk: run tools/setup --all-tests"))
    func `missed runs are found in a flood of pings`() async throws { try await runScript(of: .pings) }

    @Test(
        Soak.weight.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(
            if: ["/usr/bin/strace", "/usr/bin/cc"].allSatisfy(FileManager.default.fileExists),
            "needs strace and gcc: run tools/setup --all-tests"))
    func `a node, a heartbeat, and an event cost no more than they did`() async throws {
        try await runScript(of: .weight)
    }

    @Test(Soak.quorum.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `a quorum finds each death and each restart once`() async throws { try await runScript(of: .quorum) }

    /// `tools/test --all` finds it by its name, and runs it beside the other system tests.
    @Test(
        Soak.fleet.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(
            if: ["/usr/bin/etcd", "/usr/bin/etcdctl", "/usr/sbin/nginx"].allSatisfy(FileManager.default.fileExists),
            "needs etcd and nginx: run tools/setup --all-tests"),
        arguments: [
            "refusals", "outages", "examples", "hooks", "leaders", "kill_leader", "kill_detector", "kill_both", "cut",
            "pause",
            "compact",
            "restart_all",
        ])
    func `a cluster on etcd keeps its promises`(part: String) async throws {
        try await runScript(of: .fleet, part: part)
    }

    @Test(
        Soak.cluster.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(
            if: CutCable.isAllowed
                && ["/usr/bin/etcd", "/usr/bin/etcdctl", "/usr/sbin/nft"].allSatisfy(FileManager.default.fileExists),
            "needs root, etcd, and nftables: run tools/setup --all-tests"))
    func `three detectors are one installation`() async throws {
        for part in Soak.isFull ? [""] : ["replacement", "restore", "secrets", "total_loss"] {
            try await runScript(of: .cluster, part: part)
        }
    }

    @Test(
        Soak.leaders.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(
            if: ["/usr/bin/etcd", "/usr/bin/etcdctl"].allSatisfy(FileManager.default.fileExists),
            "needs etcd: run tools/setup --all-tests"),
        arguments: ["endings", "readers", "handovers", "lives"])
    func `jobs end with their leaders, and readers outlast a restore of etcd`(part: String) async throws {
        try await runScript(of: .leaders, part: part)
    }

    @Test(
        Soak.claims.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython),
        .enabled(
            if: ["/usr/bin/etcd", "/usr/bin/sqlite3"].allSatisfy(FileManager.default.fileExists),
            "needs etcd and sqlite3: run tools/setup --all-tests"))
    func `each token belongs to one job`() async throws { try await runScript(of: .claims) }

    private func runScript(of soak: Soak, part: String = "") async throws {
        try await TestBed.run { bed in
            let script = try bed.python(
                .tool("soaks/\(soak.rawValue).py"), "--phi", try TestBed.phi, "--short", "--seed", "\(try soak.seed())",
                part)
            try await script.expectSuccess()
        }
    }
}

extension TestBed {
    /// Runs parts of a script side by side, because they wait most of the time.
    static func run(_ script: String, parts: [String]) async throws {
        try await run { bed in
            let programs = try parts.map { try bed.python(.own(script), "--phi", try phi, "--short", $0) }
            for program in programs { try await program.expectSuccess() }
        }
    }

    static func hasPythonProgram(_ name: String) -> Bool {
        guard let python = TestBed.python else { return false }
        return FileManager.default.fileExists(
            atPath: URL(filePath: python).deletingLastPathComponent().appending(path: name).path)
    }
}

extension RunningProgram {
    func expectSuccess() async throws {
        let status = try await exit()
        #expect(status == 0, "\((output + errors).joined(separator: "\n"))")
    }
}
