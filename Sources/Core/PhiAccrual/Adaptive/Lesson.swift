/// What a model has learned about its node, beyond the distribution of its gaps.
package enum Lesson: Hashable, Sendable {
    /// The first level's timeout covers these stalls, and the next one is expected within `timeLeft`.
    case coveredStalls(length: Nanoseconds, count: Int, timeLeft: Nanoseconds)
    /// The first level's policy does not let its timeout cover these stalls, which would take `neededTimeout`.
    case uncoveredStalls(length: Nanoseconds, count: Int, neededTimeout: Nanoseconds)
    /// The node delivers only a small part of its heartbeats, although it once kept the `proven` interval.
    case shortfall(announced: Nanoseconds, proven: Nanoseconds)
    /// The node has never kept the interval that it announces.
    case wrongAnnouncement(announced: Nanoseconds, pace: Nanoseconds)
    /// The node sends more often than it announces, and its timeout still allows for the announced interval.
    case soonerThanAnnounced(announced: Nanoseconds, pace: Nanoseconds)
    /// Heartbeats are often lost on their way.
    case lossyLink
}

extension AdaptiveModel {
    package func lessons(under rule: TimeoutRule, timeout: Nanoseconds) -> [Lesson] {
        var lessons = lessonOfContract(under: rule).map { [$0] } ?? []
        // Nothing that was learned applies then.
        if case .shortfall = lessons.first { return lessons }
        for stall in stalls.expected where !bounds.hasBatches {
            let length = stall.length.wholeNanoseconds
            let count = Int(stall.count)
            if stall.fits(into: TimeSpan(wholeNanoseconds: timeout)) {
                lessons.append(.coveredStalls(length: length, count: count, timeLeft: stall.timeLeft.wholeNanoseconds))
            } else {
                let needed = RegularStalls.margin * stall.length
                lessons.append(.uncoveredStalls(length: length, count: count, neededTimeout: needed.wholeNanoseconds))
            }
        }
        return lessons
    }

    /// How the node's heartbeats differ from what it announces; nil if they do not.
    private func lessonOfContract(under rule: TimeoutRule) -> Lesson? {
        let announced = contract.announced.wholeNanoseconds
        let mean = pace.mean.wholeNanoseconds
        if rule.isUnderContract, contract.fallsShort {
            return .shortfall(announced: announced, proven: contract.proven.wholeNanoseconds)
        }
        if contract.isLossy { return .lossyLink }
        guard announced > 0, !pace.mean.isWithin(factor: Pace.tolerance, of: contract.announced) else { return nil }
        if mean < announced {
            return rule.isUnderContract ? .soonerThanAnnounced(announced: announced, pace: mean) : nil
        }
        return contract.proven == contract.announced ? nil : .wrongAnnouncement(announced: announced, pace: mean)
    }
}
