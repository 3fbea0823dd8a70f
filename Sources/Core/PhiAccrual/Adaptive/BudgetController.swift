import PhiBinaryCoding
import PhiCMath

/// Keeps the measured rate of mistakes near a budget, and finds out when the maximum timeout makes that impossible.
///
/// If the fitted distribution were exact, a budget of one mistake in 1,000 heartbeats would simply be the threshold φ = 3. It is not
/// exact. So each mistake raises the threshold a little, and each heartbeat lowers it by the budget's share of that step. The
/// threshold rests only where the mistakes are as frequent as the budget allows.
struct BudgetController: Sendable {
    /// The mistakes that were made, less those that the budget has allowed.
    private var debt: Float = 0
    // These two counts fade like those of the histogram.
    private var heartbeats: Float = 0
    private var unavoidableMistakes: Float = 0
    /// Only mistakes that really happened can show this, because the prior predicts some even on a perfect link.
    private(set) var isInfeasible = false

    /// What became of a heartbeat.
    enum Outcome {
        case inTime
        /// A higher threshold would have avoided the suspicion.
        case mistake
        /// The gap was longer than the level may wait.
        case unavoidableMistake
    }

    /// A debt of this many mistakes halves the share of gaps that the threshold aims at.
    private static let debtPerHalving: Float = 4
    /// The bounds keep a calm week from paying for a bad hour, and a bad hour from being paid off for ever.
    private static var debts: ClosedRange<Float> { -4...16 }
    /// A budget is infeasible if the unavoidable mistakes exceed it by this factor, and these counts rule out bad luck.
    private static let tolerance: Float = 1.5
    static let minMistakes: Float = 2
    private static let minHeartbeats: Float = 256

    /// The share of gaps that the threshold should let through as mistakes.
    /// - Parameter budget: The allowed mistakes per heartbeat.
    func share(forBudget budget: Float) -> Float { budget * exp2f(-debt / Self.debtPerHalving) }

    /// The measured share of heartbeats that came later than the level may wait.
    var unavoidableRate: Float { unavoidableMistakes / max(1, heartbeats) }

    mutating func steer(after outcome: Outcome, budget: Float) {
        debt += (outcome == .mistake ? 1 : 0) - budget
        debt = min(max(debt, Self.debts.lowerBound), Self.debts.upperBound)
    }

    /// The two conditions leave room between them, so that a node near the border does not cause one notice after another.
    mutating func checkFeasibility(after outcome: Outcome, budget: Float) {
        let kept = 1 - 1 / LatenessHistogram.capacity
        heartbeats = kept * heartbeats + 1
        unavoidableMistakes = unavoidableMistakes < 0.01 ? 0 : kept * unavoidableMistakes
        if outcome == .unavoidableMistake { unavoidableMistakes += 1 }
        guard heartbeats >= Self.minHeartbeats else { return }
        if unavoidableMistakes > Self.minMistakes, unavoidableRate > Self.tolerance * budget { isInfeasible = true }
        if unavoidableMistakes < 1 || unavoidableRate < budget { isInfeasible = false }
    }
}

extension BudgetController: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        for number in [debt, heartbeats, unavoidableMistakes] { writer.write(number) }
        writer.write(isInfeasible)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        debt = try reader.float(in: Self.debts)
        heartbeats = try reader.magnitude()
        unavoidableMistakes = try reader.magnitude()
        isInfeasible = try reader.bool()
    }
}
