import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiComparisonReport
import PhiEvents

/// The parts of a comparison, as text tables.
enum ComparisonTables {
    static func oneSetting(_ results: ComparisonResults) -> [String] {
        let title = "ONE SETTING FOR ALL"
        guard let text = OneSettingText(results) else { return [title, OneSettingText.noTrace] }
        let heads = [title, "TIMEOUT", "FALSE/10,000", "BEST BASELINE AT THAT RATE", "RATIO", "90 %"]
        return aligned([heads] + text.rows) + [""] + text.conditions + [""]
            + aligned([["TIMEOUT / FALSE ON"] + text.columns] + text.traces) + ["", text.againstFixed]
    }

    /// Parameters chosen on the first half, and their results on the second half.
    static func holdOut(_ cells: [HoldOutCell]) -> [String] {
        var lines = [
            "TRACE                      CHOSEN FOR  ADAPTIVE               \("BASELINE".padded(to: 50)) RATIO"
        ]
        for cell in cells {
            let adaptive =
                cell.adaptive.map { "\(formattedRate($0.rate)) at \($0.timeout.formattedDuration)" } ?? "not reached"
            let baseline = cell.baselines
            lines.append(
                [
                    cell.trace.padded(to: 26), formattedRate(cell.rate).padded(to: 11), adaptive.padded(to: 22),
                    "\(formattedRate(baseline.rate)) at \(baseline.timeout.formattedDuration) by \(DetectorRegistry.title(of: baseline.detector))"
                        .padded(
                            to: 50),
                    cell.ratio.map { $0.decimals(3) } ?? "-",
                ].joined(separator: " "))
        }
        return lines
    }

    static func summary(_ cells: [HoldOutCell]) -> String? {
        guard let mean = cells.geometricMean, let worst = cells.worst, let ratio = worst.ratio else { return nil }
        let factors = [
            ("adaptive", cells.rateFactor { $0.adaptive }), ("baseline", cells.rateFactor { $0.baselines }),
        ]
        .compactMap { name, factor in factor.map { "\(name) \($0.decimals(2))" } }
        return
            "second half  geometric mean \(mean.decimals(3)), worst \(ratio.decimals(2)) "
            + "(\(worst.trace) at \(formattedRate(worst.rate))), \(counted(cells.count, "cell")); "
            + "rates of false suspicions differ between the halves by a factor of: \(factors.joined(separator: ", "))"
    }

    static func referenceScenario(_ plain: ReferenceScenario) -> [String] {
        ["REFERENCE SCENARIO (normal intervals of 100 ms ± 5 ms, 0.5 % lost, \(plain.samples) heartbeats)"]
            + plain.goals.map { goal in
                let found =
                    goal.best.map {
                        "\(counted($0.mistakes, "false suspicion")) with a mean timeout of \($0.timeout.formattedDuration) at price \($0.price.formattedToThreeDigits)"
                    }
                    ?? "no price gives a timeout as short as that"
                return "timeout at most \(goal.timeout.formattedDuration): \(found); "
                    + "\(counted(goal.fixed, "false suspicion")) with a fixed timeout"
            }
    }

    static func coldStart(_ life: ColdStart) -> [String] {
        let horizons = ColdStart.horizons.map { "first \($0)" }
        let width = 30
        var lines: [String] = []
        for isAnnounced in [true, false] {
            lines += [
                "INTERVAL \(isAnnounced ? "ANNOUNCED" : "NOT ANNOUNCED")",
                "".padded(to: width) + "FALSE SUSPICIONS PER START".padded(to: 60) + "MEAN TIMEOUT IN INTERVALS",
                "DETECTOR".padded(to: width) + (horizons + horizons).map { $0.padded(to: 20) }.joined(),
            ]
            for row in life.rows where row.isAnnounced == isAnnounced {
                let mistakes = row.horizons.map { formatted($0.mistakes.decimals(3), $0.mistakesRange) }
                let timeouts = row.horizons.map { horizon in
                    formatted(horizon.timeout?.formattedToThreeDigits ?? "-", horizon.timeoutRange)
                }
                lines.append(row.detector.padded(to: width) + (mistakes + timeouts).joined())
            }
            lines.append("")
        }
        let starts = life.rows.first?.horizons.map { "\($0.starts)" } ?? []
        return lines + [
            "evaluated starts of nodes, by column: \(starts.joined(separator: ", ")); in brackets: 90 % confidence intervals over recordings"
        ]
    }

    private static func formatted(_ value: String, _ range: [Double]?) -> String {
        let range = range.map { " [\($0.map(\.formattedToThreeDigits).joined(separator: ", "))]" } ?? ""
        return (value + range).padded(to: 20)
    }

    static func budgetChecks(_ report: BudgetReport) -> [String] {
        var lines = [
            "TRACE                      BUDGET       PROMISED  OBSERVED  RATIO  95 % BOUNDS    BURSTS    TIMEOUT   VERDICT"
        ]
        for check in report.recordings + report.synthetic {
            let interval = "\(check.ratio.low.decimals(2)) … \(check.ratio.high.decimals(2))"
            lines.append(
                [
                    check.trace.padded(to: 26), formattedRate(1 / check.heartbeatsPerMistake).padded(to: 12),
                    check.promised.decimals(0).padded(to: 9), "\(check.observed)".padded(to: 9),
                    check.ratio.value.decimals(2).padded(to: 6), interval.padded(to: 14),
                    "\(check.ratio.clusters)".padded(to: 9), check.timeout.formattedDuration.padded(to: 9),
                    check.isKept ? Colour.green("kept") : Colour.red("missed"),
                ].joined(separator: " "))
        }
        lines.append("")
        for (name, checks) in [("recordings", report.recordings), ("synthetic", report.synthetic)] where !checks.isEmpty
        {
            lines.append(
                "\(name.padded(to: 12)) \(checks.count { $0.isKept }) of \(counted(checks.count, "budget")) kept")
        }
        return lines
    }

    private static func formattedRate(_ rate: Double) -> String { rate > 0 ? "1 in \((1 / rate).decimals(0))" : "none" }
}
