/// What a model has learned about the way in which its node changes. Times are nanoseconds.
package enum Lesson: Hashable, Sendable {
    /// The model started anew at another pace, this many heartbeats ago.
    case newPace(Int64, former: Int64, heartbeats: Int)
    /// The node has slowed down to this pace several times, and is expected to do so again within `timeLeft`.
    case slowPhases(pace: Int64, count: Int, timeLeft: Int64)
    /// The first level's timeout covers these stalls, and the next one is expected within `timeLeft`.
    case coveredStalls(length: Int64, count: Int, timeLeft: Int64)
    /// The first level's policy does not let its timeout cover these stalls, which would take `neededTimeout`.
    case uncoveredStalls(length: Int64, count: Int, neededTimeout: Int64)
    /// The node delivers only a small part of its heartbeats, although it once kept the `proven` interval.
    case shortfall(announced: Int64, proven: Int64)
    /// The node has never kept the interval that it announces.
    case wrongAnnouncement(announced: Int64, pace: Int64)
    /// The node sends more often than it announces, and its timeout still allows for the announced interval.
    case soonerThanAnnounced(announced: Int64, pace: Int64)
    /// Heartbeats are often lost on their way.
    case lossyLink
}

extension AdaptiveModel {
    private func time(_ nanoseconds: Float) -> Int64 { Int64(saturating: Double(nanoseconds)) }

    /// How the node's heartbeats differ from what it announces; nil if they do not.
    private func lessonOfContract(under rule: TimeoutRule) -> Lesson? {
        let announced = contract.announced
        if rule.isUnderContract, contract.fallsShort {
            return .shortfall(announced: time(announced), proven: time(contract.proven))
        }
        if contract.isLossy { return .lossyLink }
        guard announced > 0, !unit.isWithin(factor: PaceTest.tolerance, of: announced) else { return nil }
        if unit < announced {
            return rule.isUnderContract ? .soonerThanAnnounced(announced: time(announced), pace: time(unit)) : nil
        }
        return contract.proven == contract.announced
            ? nil : .wrongAnnouncement(announced: time(announced), pace: time(unit))
    }

    package func lessons(under rule: TimeoutRule, timeout: Int64) -> [Lesson] {
        var lessons = lessonOfContract(under: rule).map { [$0] } ?? []
        // Nothing that was learned applies then.
        if case .shortfall = lessons.first { return lessons }
        if formerUnit != .zero {
            lessons.append(.newPace(time(unit), former: time(formerUnit.value), heartbeats: samples))
        }
        if let phase = habits.longest(.slowPhase) {
            lessons.append(.slowPhases(pace: time(phase.length), count: Int(phase.count), timeLeft: phase.timeLeft))
        }
        if let stall = habits.longest(.stall, upTo: Float(timeout)), stall.length > Float(batchTimeout) {
            lessons.append(
                .coveredStalls(length: time(stall.length), count: Int(stall.count), timeLeft: stall.timeLeft))
        }
        if let stall = habits.longest(.stall), stall.shortest > Float(timeout) {
            let needed = time(Habits.margin * stall.length)
            lessons.append(.uncoveredStalls(length: time(stall.length), count: Int(stall.count), neededTimeout: needed))
        }
        return lessons
    }
}
