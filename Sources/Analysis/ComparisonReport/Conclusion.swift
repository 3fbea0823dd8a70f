import Comparison
import PhiAccrual

extension ComparisonResults {
    /// Differences below this share count as none.
    private static let tolerance = 0.03

    /// What was compared, which detector is best here, and by how much.
    package var conclusion: [String] {
        let baselines = Self.baselineNames.compactMap { name in
            cells.geometricMean(against: name).map { (name: name, ratio: $0) }
        }
        var sentences = [
            "Phi's adaptive detector was compared with \(Self.baselineNames.count) others on \(counted(traces.count, "trace"))."
        ]
        if let row = oneSetting?.rows.first(where: { $0.setting == .standard }), let ratio = row.ratio,
            let best = row.best
        {
            sentences.append(
                "At the default's rate of false suspicions, \(Self.winner(ratio, against: best.detector)).")
        }
        if let best = baselines.max(by: { $0.ratio < $1.ratio }) {
            sentences.append("With each detector tuned for each trace, \(Self.winner(best.ratio, against: best.name)).")
        }
        return sentences.count > 1 ? sentences : sentences + ["There are too few late heartbeats to say which is best."]
    }

    /// - Parameter ratio: The timeout of the adaptive detector, divided by that of the best other one.
    private static func winner(_ ratio: Double, against other: String) -> String {
        guard abs(ratio - 1) >= tolerance else { return "adaptive and \(other) are the best, and equally fast" }
        let lead = (100 * (1 - min(ratio, 1 / ratio))).decimals(0)
        return ratio < 1
            ? "adaptive is the best: its timeout is \(lead) % shorter than that of \(other), the next best"
            : "\(other) is the best: its timeout is \(lead) % shorter than that of adaptive"
    }
}
