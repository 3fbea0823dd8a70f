import Foundation
import PhiTestSupport
import Testing

extension SystemTests.Soaks {
    /// The full form, `tools/soak verdicts`, runs the same script with a release build.
    @Test(Soak.verdicts.trait, .enabled(if: TestBed.hasPython, TestBed.withoutPython))
    func `verdicts keep their goals under every kind of fault`() async throws {
        // The expectations are statistical and apply to many runs together, so the short form needs a fixed seed.
        let seed = try Soak.verdicts.seed(short: 3)
        try await TestBed.run { bed in
            let check = try bed.python(
                .tool("verdicts"), "--phi", try TestBed.phi, "--runs", "1", "--share", "0.25", "--seed",
                "\(seed)")
            let status = try await check.exit()
            #expect(
                status == 0,
                "\(check.output.filter { !$0.hasSuffix("| yes |") }.joined(separator: "\n"))\n\(check.errors)")
        }
    }
}
