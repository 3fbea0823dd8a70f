import DequeModule
import PhiAccrual
import PhiEvaluation
import PhiEvents
import PhiRequests

/// What the event publisher counted since the service started, and its present condition.
package struct FeedStatistics: Sendable {
    package struct AtLevel: Sendable {
        /// By the new verdict.
        package var transitions: [Verdict: Int] = [:]
        package var suspicions = SuspicionCounts()
    }
    package struct Store: Sendable {
        package var isLost: Bool
        package var bytes: Int
        /// Rows of the journal that are not in the tables yet, and pages of learned state that are not stored yet.
        package var pendingRows, pendingPages: Int
    }
    package var levels: [AtLevel]
    /// From the instant of a transition until it was published.
    package var lag = DurationHistogram()
    package var restarts = 0
    /// The detector's own pauses.
    package var pauses = 0
    package var pausedTime: Duration = .zero
    /// Events and replies that wait for the publisher.
    package var pending = 0
    /// Number of nodes by their published verdict at the first level.
    package var verdicts: [Verdict: Int] = [:]
    /// Nil without a state store.
    package var store: Store?
}

/// Keeps the statistics of the feed up to date.
struct FeedCounter {
    private(set) var statistics: FeedStatistics
    private var endings: [SuspicionEndings]
    /// The instants of transitions that are not published yet.
    private var unpublished: [Instant] = []
    private var lastDay: MistakeWindow

    /// At most a second old.
    var recentMistakes: MistakeCount { lastDay.count }

    init(levels: Int, at now: Instant) {
        statistics = FeedStatistics(levels: Array(repeating: .init(), count: levels))
        lastDay = MistakeWindow(at: now)
        endings = (0..<levels).map { SuspicionEndings(level: $0, of: levels) }
    }

    mutating func count(_ event: Event) {
        for level in endings.indices {
            endings[level].apply(event)
            statistics.levels[level].suspicions = endings[level].counts
        }
        if case .notice(let notice) = event, notice.code == .restarted { statistics.restarts += 1 }
        guard case .transition(let change) = event else { return }
        unpublished.append(change.at)
        statistics.levels[change.level].transitions[change.to, default: 0] += 1
    }

    mutating func count(_ notice: ServiceNotice) {
        guard case .observed(.paused(let time)) = notice else { return }
        statistics.pauses += 1
        statistics.pausedTime += time
    }

    mutating func published(at now: Instant) {
        for instant in unpublished { statistics.lag.add((now - instant).nanoseconds) }
        unpublished.removeAll(keepingCapacity: true)
    }

    mutating func note(pending: Int, verdicts: [Verdict: Int], at now: Instant) {
        lastDay.note(total: endings[0].counts, at: now)
        statistics.pending = pending
        statistics.verdicts = verdicts
    }
}

/// Counts the false suspicions and outages of the last day, to the minute.
struct MistakeWindow {
    private var totals: Deque<(at: Instant, counts: SuspicionCounts)>
    private(set) var count = MistakeCount()

    init(at start: Instant) { totals = [(start, SuspicionCounts())] }

    /// - Parameter total: Since the start.
    mutating func note(total: SuspicionCounts, at now: Instant) {
        if now - totals[totals.count - 1].at >= .seconds(60) { totals.append((now, total)) }
        while totals.count > 1, now - totals[1].at >= .seconds(86_400) { totals.removeFirst() }
        let recent = total - totals[0].counts
        count = MistakeCount(
            count: recent.mistakes, afterClosing: recent.closingMistakes, outages: recent.outages,
            seconds: (now - totals[0].at).nanoseconds.seconds)
    }
}
