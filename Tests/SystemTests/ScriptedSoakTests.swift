import TestSupport
import Testing

// The short forms of the scripts in `tools/soaks`. `tools/soak` runs their full forms with a release build.

extension SystemTests.Soaks {
    @Test(Soak.gossip.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `every agent finds a killed one`() async throws { try await runScript(of: .gossip) }

    @Test(Soak.probes.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `one prober serves many targets`() async throws { try await runScript(of: .probes) }

    @Test(Soak.metrics.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `HTTP serves Prometheus, and withstands hostile clients`() async throws { try await runScript(of: .metrics) }

    @Test(Soak.handshakes.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `attackers with and without keys change no node`() async throws { try await runScript(of: .handshakes) }

    private func runScript(of soak: Soak) async throws {
        try await TestBed.run { bed in
            let script = try bed.python(
                .tool("soaks/\(soak.rawValue).py"), "--phi", try TestBed.phi, "--short", "--seed", "\(try soak.seed())")
            try await script.expectSuccess()
        }
    }
}

extension RunningProgram {
    func expectSuccess() async throws {
        let status = try await exit()
        #expect(status == 0, "\((output + errors).joined(separator: "\n"))")
    }
}
