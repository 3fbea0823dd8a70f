import Foundation
import PhiAccrual
import PhiEvaluation
import PhiTestSupport
import PhiTraces
import Testing

@Suite struct `A replay` {
    @Test func `computes the deadlines of a regular sender to 2 ns`() throws {
        // All gaps are exactly 1 s. The model starts with two pseudo-gaps of 0.75 s and 1.25 s. After n real gaps the
        // deviation is the square root of 2 · 0.25² / (n + 2), and at least a tenth of the mean.
        let steps = try steps(of: "steady.csv", policy: .phi(8))
        #expect(steps.map(\.sequence) == Array(0..<12))
        #expect(steps[0].deadline == nil && steps[0].phi == nil && steps[1].phi == nil)
        let z = NormalTail.quantile(phi: 8)
        for (index, step) in steps.enumerated().dropFirst() {
            let deviation = max(0.1, (2 * 0.0625 / Double(index + 2)).squareRoot())
            let expected = Double(step.arrival) + 1e9 * (1 + z * deviation)
            let deadline = try #require(step.deadline)
            #expect(abs(Double(deadline) - expected) <= 2)
        }
        #expect(steps[5].phi.map { abs($0 - 0.30103) < 1e-4 } == true)  // at the mean, half of the gaps are longer
    }

    @Test func `uses an announced interval from the first heartbeat on`() throws {
        let steps = try steps(of: "steady.csv", policy: .phi(8), interval: .seconds(1))
        #expect(steps[0].deadline != nil)
    }

    @Test func `suspects at the deadline and trusts at the arrival`() throws {
        var events: [Event] = []
        var deadlines: [Int64?] = []
        var replay = TraceReplay(levels: [.suspect(.phi(3))], model: .normal(), interval: .seconds(1))
        try replay.run(TraceFile(path: fixture("outage.csv"))) {
            events.append($0)
        } onStep: {
            deadlines.append($0.deadline)
        }
        let transitions = events.compactMap { if case .transition(let transition) = $0 { transition } else { nil } }
        #expect(transitions.map(\.to) == [.learning, .trusted, .suspected, .trusted])
        #expect(transitions[2].at.nanoseconds == deadlines[4])
        #expect(transitions[3].at.nanoseconds == 20_000_000_000)
        #expect(transitions[2].evidence.ownLate == 0)
        #expect(transitions[3].evidence.missing == 15)
        #expect(replay.report().mistakes == 1)
        #expect(replay.report().losses == 15)
    }

    @Test func `skips out-of-order and duplicate heartbeats`() throws {
        let steps = try steps(of: "disorder.csv", policy: .phi(8))
        #expect(steps.map { "\($0.node) \($0.sequence)" } == ["a 1", "b 1", "a 3", "a 4", "b 2", "a 5"])
    }

    @Test func `is deterministic`() throws {
        for name in ["steady.csv", "outage.csv", "disorder.csv"] {
            #expect(try steps(of: name, policy: .phi(2)) == steps(of: name, policy: .phi(2)))
        }
    }

    @Test(arguments: [1, 5, 8192, 20_000]) func `gives the same report without its steps`(rows: Int) throws {
        var random = SplitMix64(seed: 1)
        let lines = (0..<rows).map {
            "n\($0 % 4),\($0 / 4),,\($0 * 250_000_000 + .random(in: 0..<200_000_000, using: &random))\n"
        }
        let path = temporaryPath()
        defer { try? FileManager.default.removeItem(atPath: path) }
        try ("node,seq,sent_ns,arrival_ns\n" + lines.joined()).write(toFile: path, atomically: false, encoding: .utf8)
        let reports = try [true, false].map { needsSteps in
            var replay = TraceReplay(levels: [.suspect(.phi(1))], model: .normal(), needsSteps: needsSteps)
            try replay.run(TraceFile(path: path)) { _ in }
            return replay.report()
        }
        #expect(reports[0].samples == rows)
        #expect(reports[0] == reports[1])
    }

    private func steps(
        of name: String, policy: Policy, interval: Duration? = nil
    ) throws -> [TraceReplay.Step] {
        var steps: [TraceReplay.Step] = []
        var replay = TraceReplay(levels: [.suspect(policy)], model: .normal(), interval: interval)
        try replay.run(TraceFile(path: fixture(name))) { steps.append($0) }
        return steps
    }
}

/// Replays all available recordings. They are not part of the repository.
@Suite(.enabled(if: !recordings.isEmpty, "no recordings: set PHI_TRACES to a directory of *.csv.gz"))
struct `Replays of real recordings` {
    @Test(arguments: cases(recordings, quicklyOneIn: 5)) func `end without an error, with valid deadlines`(path: String)
        throws
    {
        var replay = TraceReplay(levels: [.suspect()], model: .normal())
        var (steps, invalid) = (0, 0)
        try replay.run(TraceFile(path: path)) { step in
            steps += 1
            if let deadline = step.deadline, deadline < step.arrival { invalid += 1 }
            if let phi = step.phi, !phi.isFinite || phi < 0 { invalid += 1 }
        }
        #expect(steps > 0 && invalid == 0)
        #expect(replay.report().samples == steps)
    }
}

private func fixture(_ name: String) -> String {
    URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("Fixtures/\(name)").path
}

/// The `*.csv.gz` files in the folder that PHI_TRACES names.
private let recordings: [String] = {
    guard let folder = ProcessInfo.processInfo.environment["PHI_TRACES"] else { return [] }
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    return names.filter { $0.hasSuffix(".csv.gz") }.sorted().map { "\(folder)/\($0)" }
}()
