import PhiAccrual
import PhiCommandSupport
import PhiRequests

/// Draws for a terminal how φ rises with a node's silence, with the first level's threshold and the present moment.
struct PhiChart {
    private let curve: [ExplainAnswer.CurvePoint]
    private let level: String
    private let threshold: Double
    private let timeout: Double
    private let silence: Double
    private let phi: Double
    private let hasUnicode: Bool

    // Rows count from the bottom.
    private static let thresholdRow = 8
    private static let topRow = 9
    private static let labelWidth = 5

    /// Returns nil for a node without φ, such as a job.
    init?(_ answer: ExplainAnswer, hasUnicode: Bool) {
        guard let curve = answer.curve, !curve.isEmpty, let level = answer.levels.first else { return nil }
        guard let threshold = level.effectivePhi, threshold > 0, let timeout = level.thresholdSeconds else {
            return nil
        }
        guard let silence = answer.node.silenceSeconds, let phi = answer.node.phi else { return nil }
        self.curve = curve
        self.level = level.name
        self.threshold = threshold
        self.timeout = timeout
        self.silence = silence
        self.phi = phi
        self.hasUnicode = hasUnicode
    }

    var lines: [String] {
        let text = TerminalText(hasUnicode: hasUnicode)
        let title = text.plain("φ against the silence, at level \(level):")
        let now = text.plain("now: φ is \(phi.formattedToThreeDigits) after \(silence.formattedDuration)")
        let indent = "".padded(to: Self.labelWidth + 1)
        let axis = curve.indices.map { $0 == column(of: timeout) ? sign("┬", "+") : sign("─", "-") }
        let times = " 0".padded(to: column(of: timeout) - 6) + "timeout \(timeout.formattedDuration)"
        let rows = (0...Self.topRow).reversed().map(line)
        return [title] + rows + [
            indent + sign("└", "+") + axis.joined(), indent + text.plain(times), "\(indent) \(markOfNow) \(now)",
        ]
    }

    private var markOfNow: String {
        let colour: Colour = silence < timeout ? .green : .red
        return colour(sign("●", "O"))
    }

    private func line(ofRow row: Int) -> String {
        let isThreshold = row == Self.thresholdRow
        var cells = Array(repeating: isThreshold ? sign("╌", "-") : " ", count: curve.count)
        for column in curve.indices where self.row(of: curve[column].phi) == row { cells[column] = sign("•", "*") }
        if min(self.row(of: phi), Self.topRow) == row { cells[column(of: silence)] = markOfNow }
        let labels = [0: "0", Self.thresholdRow: threshold.formattedToThreeDigits]
        let label = labels[row, default: ""].paddedLeft(to: Self.labelWidth)
        return "\(label) \(sign("│", "|"))\(cells.joined())" + (isThreshold ? " threshold" : "")
    }

    /// It rounds down, so the curve touches the threshold's row only from the timeout on.
    private func row(of phi: Double) -> Int {
        let height = phi / threshold * Double(Self.thresholdRow) + 1e-6
        return Int(Int64(saturating: height.rounded(.down)))
    }

    /// A longer silence than the chart covers is drawn at its edge.
    private func column(of silence: Double) -> Int {
        curve.firstIndex { $0.silenceSeconds >= silence * 0.999 } ?? curve.count - 1
    }

    private func sign(_ unicode: String, _ ascii: String) -> String { hasUnicode ? unicode : ascii }
}
