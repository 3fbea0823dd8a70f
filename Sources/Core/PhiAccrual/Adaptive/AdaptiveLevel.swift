import PhiBinaryCoding

/// The threshold and the timeout of one node at one level.
///
/// A price or a budget chooses a point on the fitted distribution. The threshold is the φ of that point. The level keeps the point as
/// a lateness, so that most heartbeats get their timeout from one multiplication.
package struct AdaptiveLevel: Sendable {
    /// The time from the last arrival to the suspicion. It is nil while the interval is not known.
    private(set) var timeout: Nanoseconds?
    private(set) var basis = TimeoutBasis.rule
    /// Whether the provisional budget of a young node is in force.
    private(set) var isYoung = false
    /// The lateness at which φ reaches the threshold. It is nil until a price or a budget has chosen it.
    private(set) var latenessAtThreshold: Lateness?
    private(set) var controller = BudgetController()

    /// The histogram ends after this many intervals at the narrowest scale.
    static var horizon: Float { 1 + LatenessHistogram.edges[LatenessHistogram.lastEdge] }

    /// - Parameters:
    ///   - age: The number of gaps that the node has had.
    ///   - maximum: The level's maximum timeout.
    mutating func chooseThreshold(
        on gaps: borrowing GapDistribution, under rule: TimeoutRule, pace: Pace, age: Int, maximum: TimeSpan
    ) {
        // A node that has outgrown its provisional budget never returns to it, even if its interval changes.
        let provisional = isYoung ? rule.provisionalBudget(age: age, interval: pace.mean) : nil
        isYoung = provisional != nil
        var chosen: Lateness
        if let price = rule.price {
            chosen = gaps.cheapestLateness(atPrice: Float(price), within: maximum)
        } else {
            let share = controller.share(forBudget: Float(rule.statedBudget(interval: pace.mean)))
            chosen = gaps.lateness(allowing: share, within: maximum)
        }
        if let provisional {
            chosen = min(chosen, gaps.lateness(allowing: Float(provisional), within: maximum))
        }
        latenessAtThreshold = chosen
    }

    /// Tells the controller of a budget whether the timeout has covered a gap.
    /// - Parameter isOnlyLevel: With several levels, a gap beyond the horizon outlasts the last level, and so is an outage and no mistake.
    mutating func account(
        for arrival: Arrival, under rule: TimeoutRule, pace: Pace, age: Int, maximum: TimeSpan,
        isOnlyLevel: Bool
    ) {
        guard let timeout else { return }
        let isBeyondHorizon = arrival.length > Self.horizon * pace.interval
        if isBeyondHorizon, !isOnlyLevel { return }
        var outcome = BudgetController.Outcome.inTime
        if arrival.gap > timeout {
            outcome = isBeyondHorizon || arrival.length > maximum ? .unavoidableMistake : .mistake
        }
        let budget = rule.provisionalBudget(age: age, interval: pace.mean) ?? rule.statedBudget(interval: pace.mean)
        controller.checkFeasibility(after: outcome, budget: Float(budget))
        // If a minimum has decided the timeout, a heartbeat in time says nothing about the threshold.
        let isEvidence = outcome == .mistake || basis == .rule || basis == .maximum
        if isEvidence, !isYoung { controller.steer(after: outcome, budget: Float(budget)) }
    }

    @inline(always) mutating func wait(for timeout: Nanoseconds?, because basis: TimeoutBasis) {
        self.timeout = timeout
        self.basis = basis
    }
}

extension AdaptiveLevel: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(timeout)
        writer.write(basis.rawValue)
        writer.write(isYoung)
        writer.write(latenessAtThreshold) { $0.write($1) }
        writer.write(controller)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        guard reader.layout >= StateLayout.oneHistogram else {
            self = try FormerModel.level(from: &reader)
            return
        }
        timeout = try reader.optional { reader throws(CorruptData) in try reader.integer(in: 0...(.max)) }
        guard let stored = TimeoutBasis(rawValue: try reader.integer()) else {
            throw CorruptData("unknown basis of a timeout")
        }
        basis = stored
        isYoung = try reader.bool()
        latenessAtThreshold = try reader.optional { reader throws(CorruptData) in try reader.float() }
        controller = try reader.state()
    }
}
