/// The promise for one job: each failed, missed, or hung run is told by its deadline, with its reason, unless an operator excused it.
/// Only a later success or an operator ends that alert. Times are seconds.
struct RunJudge {
    /// A run that must be told.
    private struct Debt {
        let time: Int
        let words: String
        /// A success within the debounce spares the alert for a failure, but not for a run that still hangs.
        var outlastsSuccess = false
    }
    let name: String
    private var debts: [Debt] = []
    /// Nil if a run has succeeded since the last bad one.
    private var troubleSince: Int?
    /// Whether an alert would be no mistake, although none is owed.
    private var mayAlert = false
    /// When the job last had trouble, or no alert.
    private var lastFitting = 0
    private var wasCovered = false
    private var pausedUntil = 0
    /// A job that has failed only during a pause gets its next run first, which must have ended by then.
    private var secondChanceUntil = 0

    /// `incidents.after`, the wait for a domain, the wait of an update, and a chat's rate limit. The wait of an update may begin again
    /// once, if the job moves to another incident.
    static let delay = 10 + 10 + 2 * 30 + 10

    init(name: String) { self.name = name }

    var isInTrouble: Bool { troubleSince != nil || mayAlert }

    /// - Parameter nextDeadline: Nil for a job without due times.
    mutating func failed(_ reason: String, at now: Int, nextDeadline: Int?) {
        if now < pausedUntil, let nextDeadline { secondChanceUntil = nextDeadline }
        // A newer reason replaces one that waits for its message.
        debts = [Debt(time: now, words: reason)]
        troubleSince = troubleSince ?? now
    }

    mutating func missed(at now: Int) { overdue(Debt(time: now, words: "missed a run")) }

    mutating func hung(at now: Int) {
        overdue(Debt(time: now, words: "has not ended", outlastsSuccess: now >= pausedUntil))
    }

    /// An open alert already says since when no run has succeeded.
    private mutating func overdue(_ debt: Debt) {
        if !isInTrouble { debts = [debt] }
        troubleSince = troubleSince ?? debt.time
    }

    mutating func succeeded() {
        debts.removeAll { !$0.outlastsSuccess }
        troubleSince = nil
        mayAlert = false
        wasCovered = false
        secondChanceUntil = 0
    }

    mutating func paused(until end: Int) {
        pausedUntil = end
        wasCovered = false
        for index in debts.indices { debts[index].outlastsSuccess = false }
        if troubleSince == nil { debts = [] }
    }

    mutating func allowAlert() { mayAlert = true }

    /// - Parameter workingSince: Since when all parts of Phi have run.
    /// - Returns: The broken promise; nil if all are kept.
    mutating func breach(chat: ModelReceiver, pager: ModelReceiver, workingSince: Int, at now: Int) -> String? {
        let hasOwnAlert = pager.alerts.contains { $0.hasSuffix("/node/" + name) && $1.nodes == [name] }
        if !hasOwnAlert || isInTrouble { lastFitting = now }
        if now - lastFitting > Self.delay { return "\(name) is well, and has an alert" }
        func isDue(_ time: Int) -> Bool { now > max(time, pausedUntil, secondChanceUntil, workingSince) + Self.delay }
        for debt in debts where isDue(debt.time) {
            // An interval counts from the end of a run, so a deadline may be a little earlier than the judge's.
            let earliest = debt.time - 30
            let isTold = chat.lines.contains {
                $0.second >= earliest && mentions($0.text) && $0.text.contains(debt.words)
            }
            if !isTold { return "no one was told of \(name) at \(debt.time) s: \(debt.words)" }
        }
        let waiting = debts.filter { !isDue($0.time) }
        debts = waiting
        guard let since = troubleSince, now >= pausedUntil else { return nil }
        if isDue(since) { wasCovered = true }
        return wasCovered && !pager.covers(name) ? "\(name) is in trouble since \(since) s, and has no alert" : nil
    }

    private func mentions(_ line: Substring) -> Bool { line.contains(name + ": ") || line.contains(name + " is ") }
}
