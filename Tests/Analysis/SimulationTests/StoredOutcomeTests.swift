import Foundation
import PhiAccrual
import PhiNetworkProfiles
import PhiSimulation
import PhiTestSupport
import Testing

/// What the default detector does in each scenario, as text beside it.
///
/// A test that fails here says that verdicts have changed. If that is intended, write the outcomes anew with `PHI_GOLDEN=write`,
/// in a commit of its own that says why.
@Suite struct `A simulation` {
    private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .appendingPathComponent("Scenarios")
    static let scenarios = [
        "churn", "crash-loop", "cut-all", "cut-group", "detector-paused", "everyday", "forged", "group-dies",
        "host-dies",
        "loss",
        "rolling-deploy",
    ]

    private func simulation(_ name: String, seed: UInt64 = 1) throws -> Simulation {
        let text = try String(contentsOf: Self.folder.appendingPathComponent("\(name).txt"), encoding: .utf8)
        return Simulation(try Scenario(parsing: text, file: "\(name).txt"), seed: seed)
    }
    private var settings: Simulation.Settings {
        let detector = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
        return Simulation.Settings(
            detector: detector, levels: Level.standard(for: detector), hold: HoldRule(), onClose: .intervals(2))
    }
    private func lines(_ simulation: Simulation) throws -> [String] {
        var lines: [String] = []
        let settings = settings
        let outcome = try simulation.run(settings) { event, time in
            // Forged heartbeats cause one each.
            if case .notice(let notice) = event, notice.code == .unnamed { return }
            lines.append(event.line(at: time, levels: settings.levels))
        }
        return outcome.levels.map { level in
            let verdicts = level.verdicts
            let longest = verdicts.detectionTime(quantile: 1).map { "\($0 / 1_000_000) ms" } ?? "-"
            return "\(level.name): \(verdicts.mistakes) false suspicions, \(verdicts.mistakesInCuts) of them in cuts; "
                + "\(verdicts.detectionTimes.count) of \(verdicts.deaths) deaths found, the last after \(longest)"
        } + ["holds: \(outcome.holds)", "heartbeats: \(outcome.heartbeats)"] + lines
    }

    @Test(arguments: scenarios) func `comes to its stored outcome`(name: String) throws {
        let path = Self.folder.appendingPathComponent("\(name).outcome")
        let lines = try lines(simulation(name))
        if GoldenBytes.isWriting {
            try (lines.joined(separator: "\n") + "\n").write(to: path, atomically: true, encoding: .utf8)
        }
        let stored = try String(contentsOf: path, encoding: .utf8).split(separator: "\n").map(String.init)
        let place = zip(stored, lines).enumerated().first { $0.element.0 != $0.element.1 }?.offset
        #expect(
            stored == lines,
            "\(name) differs from line \((place ?? min(stored.count, lines.count)) + 1) on; see the comment of this suite"
        )
    }

    @Test func `depends on its seed alone`() throws {
        let first = try lines(simulation("everyday", seed: 7))
        #expect(try lines(simulation("everyday", seed: 7)) == first)
        #expect(try lines(simulation("everyday", seed: 8)) != first)
    }

    @Test func `has a file for each scenario`() throws {
        let files = try FileManager.default.contentsOfDirectory(atPath: Self.folder.path)
        #expect(files.filter { $0.hasSuffix(".txt") }.sorted() == Self.scenarios.map { "\($0).txt" })
    }
}
