import PhiAccrual
import PhiComparison

extension ComparisonResults {
    /// Differences below this share count as none.
    private static let tolerance = 0.03

    /// Whether the default makes enough false suspicions to be compared. Only then is that the first answer, and the first chart.
    var comparesDefault: Bool { oneSetting?.rows.first?.ratio != nil }

    /// What was compared, and how Phi's timeout differs from that of the best other detector at an equal rate of false suspicions.
    package var conclusion: [String] {
        guard traces.contains(where: { $0.samples > 0 }) else {
            return [
                "No heartbeat can be judged, because the comparison leaves out outages and the first "
                    + "\(DetectorComparison.warmUp) heartbeats of each node. 'phi replay' judges those too."
            ]
        }
        var sentences = [
            "Phi's adaptive detector was compared with \(Self.baselineNames.count) others on \(counted(traces.count, "trace")).",
            coverage,
        ]
        if let table = oneSetting, let ratio = table.rows[0].ratio, let best = table.bestTitle(in: table.rows[0]) {
            sentences.append(
                "With equally many false suspicions, the default's timeout is \(Self.phrase(ratio)) that of the best of them: \(best)."
            )
            if table.rows[0].resampled?.interval?.contains(1) == true, abs(ratio - 1) >= Self.tolerance {
                sentences.append("With so few traces, that difference may be chance.")
            }
        }
        guard let tuned = cells.geometricMean else {
            return sentences + ["There are too few late heartbeats to say which is best."]
        }
        if !comparesDefault { sentences.append("The default makes too few false suspicions here to be compared.") }
        return sentences + [
            "With each detector tuned for each trace and rate, Phi's timeout is \(Self.phrase(tuned)) that of the best other one."
        ]
    }

    /// How much of the traces the result rests on.
    private var coverage: String {
        let judged = traces.map(\.samples).reduce(0, +)
        let all = traces.map(\.heartbeats).reduce(0, +)
        let percent = (100 * judgedShare).rounded(.down).decimals(0)
        let share =
            "The comparison judged \(judged) of \(counted(all, "heartbeat")) (\(percent) %), because it leaves out outages "
            + "and the first \(DetectorComparison.warmUp) heartbeats of each node."
        guard judgedShare < 0.5 else { return share }
        return "\(share) So the result may not hold for the rest, which 'phi replay' judges too."
    }

    private static func phrase(_ ratio: Double) -> String {
        guard abs(ratio - 1) >= tolerance else { return "about the same as" }
        return "\((100 * abs(ratio - 1)).decimals(0)) % \(ratio < 1 ? "shorter" : "longer") than"
    }
}
