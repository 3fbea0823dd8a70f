import PhiAccrual
import PhiCommandSupport
import PhiEvaluation
import PhiEvents
import PhiSimulation

/// The results of several detectors in one simulation: one JSON object, or a table.
struct SimulationReport: Encodable {
    struct Row: Encodable {
        var detector: String
        var level: String
        var policy: String?
        var verdicts: VerdictReport
        var counted: SuspicionCounts
        var holds: Int
        var omittedHolds: Int

        private enum Keys: String, CodingKey {
            case detector, level, policy, deaths, found, holds
            case mistakes = "false_suspicions"
            case mistakesInCuts = "false_suspicions_in_cuts"
            case liveMistakes = "live_mistakes"
            case liveClosingMistakes = "live_closing_mistakes"
            case liveOutages = "live_outages"
            case omittedHolds = "mass_silences"
            case shortest = "detection_time_min_seconds"
            case median = "detection_time_seconds"
            case p99 = "detection_time_p99_seconds"
            case longest = "detection_time_max_seconds"
            case mostMistakes = "false_suspicions_per_node_max"
            case lastMistake = "last_false_suspicion_seconds"
            case longestRecovery = "recovery_max_seconds"
            case upTime = "up_seconds"
        }
        func encode(to encoder: any Encoder) throws {
            var object = encoder.container(keyedBy: Keys.self)
            try object.encode(detector, forKey: .detector)
            try object.encode(level, forKey: .level)
            try object.encode(policy, forKey: .policy)
            try object.encode(verdicts.mistakes, forKey: .mistakes)
            try object.encode(verdicts.mistakesInCuts, forKey: .mistakesInCuts)
            try object.encode(counted.mistakes, forKey: .liveMistakes)
            try object.encode(counted.closingMistakes, forKey: .liveClosingMistakes)
            try object.encode(counted.outages, forKey: .liveOutages)
            try object.encode(verdicts.deaths, forKey: .deaths)
            try object.encode(verdicts.detectionTimes.count, forKey: .found)
            for (key, quantile) in [(Keys.shortest, 0), (.median, 0.5), (.p99, 0.99), (.longest, 1)] {
                try object.encode(verdicts.detectionTime(quantile: quantile)?.seconds, forKey: key)
            }
            try object.encode(holds, forKey: .holds)
            try object.encode(omittedHolds, forKey: .omittedHolds)
            try object.encode(verdicts.mostMistakes, forKey: .mostMistakes)
            try object.encode(verdicts.lastMistake?.seconds, forKey: .lastMistake)
            try object.encode(verdicts.longestRecovery.seconds, forKey: .longestRecovery)
            try object.encode(verdicts.upTime, forKey: .upTime)
        }

        var line: String {
            let times = [0.5, 0.99, 1].map { quantile in
                (verdicts.detectionTime(quantile: quantile)?.seconds.formattedDuration ?? "-").padded(to: 9)
            }
            let mistakes =
                verdicts.mistakesInCuts > 0
                ? "\(verdicts.mistakes), \(verdicts.mistakesInCuts) while cut off" : "\(verdicts.mistakes)"
            return [
                detector.padded(to: 20), level.padded(to: 9), mistakes.padded(to: 25),
                "\(verdicts.detectionTimes.count) of \(verdicts.deaths)".padded(to: 13), times.joined(separator: " "),
                "\(holds)",
            ].joined(separator: " ")
        }
    }
    var scenario: String
    var seed: UInt64
    var runs: Int
    private var rows: [Row] = []

    init(scenario: String, seed: UInt64, runs: Int) { (self.scenario, self.seed, self.runs) = (scenario, seed, runs) }

    mutating func add(_ outcome: SimulationOutcome, of settings: Simulation.Settings) {
        for (level, result) in zip(settings.levels, outcome.levels) {
            rows.append(
                Row(
                    detector: settings.name, level: level.name,
                    policy: settings.detector.usesPolicy ? level.policy.description : nil, verdicts: result.verdicts,
                    counted: result.counted, holds: outcome.holds, omittedHolds: outcome.omittedHolds))
        }
    }

    var table: [String] {
        [
            "DETECTOR             LEVEL     FALSE SUSPICIONS          CRASHES FOUND DETECTION TIME (p50, p99, max) HOLDS"
        ] + rows.map(\.line) + liveCount + [runs == 1 ? "seed \(seed)" : "\(runs) runs, seeds from \(seed) on"]
    }

    /// Empty if the first row says the same.
    private var liveCount: [String] {
        guard let row = rows.first else { return [] }
        let mistakes = row.counted.mistakes + row.counted.closingMistakes
        guard mistakes != row.verdicts.mistakes else { return [] }
        return [
            "A live detector does not know the faults. At level \(row.level), it would count "
                + "\(counted(mistakes, "false suspicion")) and \(counted(row.counted.outages, "outage"))."
        ]
    }
}
