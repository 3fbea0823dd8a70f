import PhiAccrual
import PhiEvaluation
import PhiTestSupport
import PhiTraces
import Testing

/// Punctual nodes with some short stalls and some long outages. All follows from a seed.
private struct StalledFleet {
    var stalls = 0
    var outages = 0
    var levels = Level.standard
    var question = ReplayQuestion()
    private var text = "node,seq,sent_ns,arrival_ns\n"

    /// - Parameter interval: In seconds.
    init(seed: UInt64, interval: Int, isTroubled: Bool) {
        var random = SplitMix64(seed: seed)
        var rows: [(time: Int, line: String)] = []
        for node in 0..<Int.random(in: 1...3, using: &random) {
            var (time, sequence) = (Int.random(in: 0..<interval * 1000, using: &random), 0)
            for part in 0..<3 {
                if isTroubled, part > 0, Bool.random(using: &random) {
                    let isOutage = Bool.random(using: &random)
                    time += interval * 1000 * (isOutage ? .random(in: 300...900, using: &random) : 4)
                    if isOutage { outages += 1 } else { stalls += 1 }
                }
                // A node that ended before the others would have died. Stalls of all nodes at once would count as one.
                for _ in 0..<(part < 2 ? 150 + 20 * node : 2400 - time / (interval * 1000)) {
                    time += interval * 1000
                    sequence += 1
                    let arrival = time + .random(in: 0...10, using: &random)
                    rows.append((arrival, "n\(node),\(sequence),,\(arrival)000000\n"))
                }
            }
        }
        text += rows.sorted { $0.time < $1.time }.map(\.line).joined()
    }

    func run(_ model: DetectorSpec) throws -> (
        QualityReport, suspicions: Int
    ) {
        var replay = TraceReplay(levels: levels, model: model, question: question)
        try withFile(of: Array(text.utf8)) { try replay.run(TraceFile(path: $0)) { _ in } }
        return (replay.report(), replay.findings.costs.suspicions)
    }
}

@Suite struct `The judge of a replay` {
    @Test(arguments: seeds(20, quickly: 2)) func `finds the same outages for each detector`(seed: UInt64) throws {
        var fleet = StalledFleet(seed: seed, interval: 1, isTroubled: true)
        fleet.question.standard = StandardDetector(model: .adaptive())
        for name in ["adaptive", "akka", "cassandra", "hazelcast", "fixed,timeout=3s"] {
            let detector = try DetectorSpec(parsing: name)
            fleet.levels = Level.standard(for: detector)
            let (report, _) = try fleet.run(detector)
            #expect(report.outages == fleet.outages, "\(name)")
            #expect(
                name.hasPrefix("fixed") ? report.mistakes == fleet.stalls : report.mistakes <= fleet.stalls, "\(name)")
        }
    }

    @Test(arguments: [1, 60, 299, 600, 3600, 86_400], seeds(3, quickly: 1))
    func `invents no suspicion at any interval`(interval: Int, seed: UInt64) throws {
        let fleet = StalledFleet(seed: seed, interval: interval, isTroubled: false)
        let (report, suspicions) = try fleet.run(DetectorSpec.adaptive(.init()))
        #expect(suspicions == 0 && report.mistakes == 0 && report.outages == 0)
    }
}
