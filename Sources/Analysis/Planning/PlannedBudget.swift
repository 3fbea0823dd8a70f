import PhiAccrual

/// A budget of mistakes, and whether a simulation kept it.
package struct PlannedBudget: Hashable, Sendable {
    package enum Verdict: String, Sendable {
        /// No more mistakes than allowed. A simulation may be too short to show rare ones.
        case kept
        /// More mistakes than allowed, but so few that this may be chance.
        case uncertain
        /// More mistakes than chance explains, or the detector found the budget infeasible.
        case missed
    }
    /// Mistakes allowed per node and month of 30 days.
    package let perMonth: Double
    package let verdict: Verdict

    /// - Parameters:
    ///   - interval: In nanoseconds, above 0.
    ///   - time: Simulated seconds, summed over nodes; above 0.
    package init(_ rate: MistakeBudget.Rate, every interval: Int64, mistakes: Int, in time: Double, isInfeasible: Bool)
    {
        perMonth = rate.perHeartbeat(interval: Double(interval)) * EventRate.month * 1e9 / Double(interval)
        let simulated = EventRate(mistakes, in: time, coverage: time)
        verdict =
            isInfeasible || simulated.low > perMonth ? .missed : simulated.perMonth > perMonth ? .uncertain : .kept
    }
}

extension PlannedBudget: CustomStringConvertible {
    /// The mistakes allowed per month, with a mark unless the budget is kept.
    package var description: String {
        let mark =
            switch verdict {
            case .kept: ""
            case .uncertain: " ? perhaps missed"
            case .missed: " ! missed"
            }
        return (perMonth < 0.01 ? "<0.01" : perMonth.formattedToThreeDigits) + mark
    }
}
