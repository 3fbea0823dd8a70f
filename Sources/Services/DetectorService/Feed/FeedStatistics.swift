import DequeModule
import PhiAccrual
import PhiEvaluation
import PhiEvents
import PhiRequests
import Synchronization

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

/// The statistics of the event publisher for other threads, which must not wait for it.
final class FeedReport: Sendable {
    let statistics: Mutex<FeedStatistics>
    init(levels: Int) { statistics = Mutex(FeedStatistics(levels: Array(repeating: .init(), count: levels))) }
}

/// Keeps a `FeedReport` up to date, on the thread of the event publisher.
struct FeedCounter {
    private let report: FeedReport
    private var endings: [SuspicionEndings]
    /// The instants of transitions that are not published yet.
    private var unpublished: [Instant] = []
    private var lastDay: MistakeWindow

    /// At most a second old.
    var recentMistakes: MistakeCount { lastDay.count }

    init(_ report: FeedReport, at now: Instant) {
        (self.report, lastDay) = (report, MistakeWindow(at: now))
        let levels = report.statistics.withLock(\.levels.count)
        endings = (0..<levels).map { SuspicionEndings(level: $0, of: levels) }
    }

    mutating func count(_ event: Event) {
        for level in endings.indices { endings[level].apply(event) }
        if case .transition(let change) = event { unpublished.append(change.at) }
        report.statistics.withLock { [endings] in
            if case .notice(let notice) = event, notice.code == .restarted { $0.restarts += 1 }
            if case .transition(let change) = event { $0.levels[change.level].transitions[change.to, default: 0] += 1 }
            for level in endings.indices { $0.levels[level].suspicions = endings[level].counts }
        }
    }

    func count(_ notice: ServiceNotice) {
        guard case .observed(.paused(let time)) = notice else { return }
        report.statistics.withLock { ($0.pauses, $0.pausedTime) = ($0.pauses + 1, $0.pausedTime + time) }
    }

    mutating func published(at now: Instant) {
        report.statistics.withLock { [unpublished] in
            for instant in unpublished { $0.lag.add((now - instant).nanoseconds) }
        }
        unpublished.removeAll(keepingCapacity: true)
    }

    mutating func note(pending: Int, verdicts: [Verdict: Int], store: FeedStatistics.Store?, at now: Instant) {
        lastDay.note(total: endings[0].counts, at: now)
        report.statistics.withLock { ($0.pending, $0.verdicts, $0.store) = (pending, verdicts, store) }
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
