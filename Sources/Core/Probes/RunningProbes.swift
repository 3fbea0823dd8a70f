/// The probes of one target that have begun, and whose outcome does not count yet.
///
/// Probes can end in another order than they began, and "in a row" means the order of their beginning. So a failure waits for the
/// probes before it. A success does not wait: it ends any row of failures, and so it overtakes them.
struct RunningProbes: Sendable {
    enum Turn: Comparable { case extra, slot }
    struct Attempt {
        var turn: Turn
        var began: Int64
        var deadline: Int64
        /// For how long the prober had been paused when the deadline was last set.
        var pausedBefore: Int64
        /// The address that is asked now, and those that follow if it refuses.
        var addresses: ArraySlice<String> = []
        /// Nil while no request is on its way.
        var ticket: ProbeTicket?
        /// The last redirect that it has followed.
        var redirect: HTTPRedirect?
        /// The first failure to connect.
        var refusal: ProbeOutcome?
        /// What has arrived instead of the expected text. It is the error if the time runs out.
        var unexpectedAnswer: String?
        fileprivate(set) var outcome: ProbeOutcome?
        /// Whether a later probe has succeeded.
        fileprivate(set) var isOvertaken = false
    }

    /// The oldest first.
    var attempts: [Attempt] = []

    /// It spares a slow server more connections. A timeout of 10 s and a period of 1 s need 11.
    static let maxCount = 16

    var nextDeadline: Int64? { attempts.lazy.filter { $0.outcome == nil }.map(\.deadline).min() }

    /// - Returns: The probes whose outcomes count from now on, in order.
    mutating func end(_ index: Int, with outcome: ProbeOutcome) -> [(attempt: Attempt, outcome: ProbeOutcome)] {
        attempts[index].outcome = outcome
        attempts[index].ticket = nil
        if outcome.isSuccess {
            for earlier in 0..<index { attempts[earlier].isOvertaken = true }
        }
        attempts.removeAll { $0.isOvertaken && $0.outcome != nil }
        var counting: [(Attempt, ProbeOutcome)] = []
        while let first = attempts.firstIndex(where: { !$0.isOvertaken }), let outcome = attempts[first].outcome {
            counting.append((attempts.remove(at: first), outcome))
        }
        return counting
    }
}
