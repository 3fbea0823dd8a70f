/// A copy of one node's model and levels, from which the detector explains the node's timeouts. No verdict depends on it.
package struct AdaptiveNode: Sendable {
    let model: AdaptiveModel
    let rules: [TimeoutRule]
    let levels: [AdaptiveLevel]

    /// What is possible instead of an infeasible budget; nil for a level without a budget.
    func shortfall(atLevel level: Int) -> BudgetShortfall? {
        let maximum = model.maximumTimeout(atLevel: level, under: rules.span)
        return model.shortfall(of: rules[level], in: levels[level], within: maximum)
    }

    /// Why the timeout of the first level is well above its minimum; nil if it is not. It may take a few milliseconds.
    var longTimeout: LongTimeout? { model.longTimeout(rules.span, levels) }

    /// The timeout of a level after a further day in which the node stays as it is; nil if the model cannot tell.
    func timeoutAfterDay(atLevel level: Int) -> NodeTimeout? {
        model.timeoutAfterDay(atLevel: level, rules.span, levels)
    }

    /// Nil if the node was late recently.
    func punctuality(withMinimum minimum: TimeoutBound) -> Punctuality? {
        model.punctuality(withMinimum: minimum, rules.span, levels)
    }

    /// The recurring stalls that the model has learned, and how the node differs from what it announces.
    /// - Parameter timeout: That of the first level.
    func lessons(timeout: Nanoseconds) -> [Lesson] { model.lessons(under: rules[0], timeout: timeout) }
}
