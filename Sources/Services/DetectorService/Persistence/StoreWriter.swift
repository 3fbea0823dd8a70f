import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiStateStore
import PhiZeroMQ

/// The event publisher's access to the state store, and the thread that writes to its tables.
///
/// Each batch of events waits for one write to the journal. A write to the tables takes ten times as long, and sometimes waits for
/// the disk.
///
/// The state store keeps its first error, which `loss` gives. So errors are not passed on here. After a loss, the thread opens the
/// files again until that works, and then the publisher calls `resume`.
final class StoreWriter: Sendable {
    /// Who writes to the tables. A simulation takes the steps of `StoreWork` itself.
    enum Driver { case thread, caller }

    /// Above this number of pending pages, the caller stores one for each that it adds.
    static let maxPendingPages = 1000

    let folder: String
    let link: StoreLink
    private let wall: @Sendable () -> Int64
    private let work: Mailbox<Void>
    private let stop: WakeUp
    private let thread: SocketThread?

    /// - Parameters:
    ///   - wall: The wall clock, in Unix nanoseconds.
    ///   - open: Tries again to open a state store that could not be opened.
    init(
        _ opened: Result<StateStore, StoreError>, in folder: String, wall: @escaping @Sendable () -> Int64,
        driver: Driver = .thread, open: @escaping StoreLink.Opening = { nil }
    ) throws(ZeroMQError) {
        let (work, stop) = (try Mailbox<Void>(), try WakeUp())
        let link = StoreLink(opened, open: open)
        (self.link, self.folder, self.work, self.stop) = (link, folder, work, stop)
        self.wall = wall
        guard driver == .thread else {
            thread = nil
            return
        }
        // It has the usual priority, because pings wait for it.
        thread = try SocketThread(name: "phi-store") {
            var loop = EventLoop(until: stop)
            var steps = StoreWork()
            loop.add(work)
            repeat {
                _ = work.drain()
                // Waiting fails only for sockets, and this loop has none.
                try? loop.wait(until: steps.step(link, at: MonotonicClock.now, wall: wall()))
            } while !loop.isStopped
        }
    }

    deinit { endThread() }

    var store: StateStore? { link.store }
    /// Why the state store was lost; nil while it works.
    var loss: StoreError? { link.loss }
    var eventCount: UInt64 { store?.eventCount ?? 0 }
    var statistics: FeedStatistics.Store {
        .init(
            isLost: loss != nil, bytes: store?.size ?? 0, pendingRows: store?.pendingRows ?? 0,
            pendingPages: store?.pendingPages ?? 0)
    }
    /// Whether more than a few events wait for the tables, and take memory until then.
    var holdsEvents: Bool { store.map(StoreSchedule.mustCheckpointAtOnce) ?? false }

    /// Persists events and the changes that follow from them, before the events are published.
    func append(_ events: [PackedEvent], with changes: [StoreChange]) {
        guard let store, (try? store.append(events, with: changes)) != nil else {
            return link.noteMissed(changes)
        }
        if StoreSchedule.mustCheckpointAtOnce(store) { wake() }
    }

    /// Tries at once whether a lost state store can be written again. That may take seconds.
    func reopenIfNeeded() { link.reopenIfNeeded(at: wall()) }

    /// Writes what a lost state store has missed, if its files can be written again.
    /// - Returns: Whether that has ended the loss.
    func resume(with log: EventLog) -> Bool { link.resume(with: log) }

    func learned(_ page: StoredPage) {
        guard let store else { return page.complete() }
        store.enqueue(page)
        wake()
        if store.pendingPages > Self.maxPendingPages { try? store.storeNextPage() }
    }

    private func wake() { if work.isEmpty { work.put(()) } }

    /// The events of the log before this one.
    func events(before sequence: UInt64) -> [StoredEvent] { (try? store?.events(before: sequence)) ?? [] }

    /// Entries of the history; none without a working state store.
    func history(matching query: HistoryQuery, limit: Int) -> HistoryFinds {
        (try? store?.history(matching: query, limit: limit)) ?? HistoryFinds()
    }

    /// Stores what it can in this time, and closes the state store.
    func close(within time: Duration) {
        let end = MonotonicClock.now + time
        endThread()
        guard let store else { return }
        while store.pendingPages > 0, MonotonicClock.now < end { try? store.storeNextPage() }
        try? store.close()
    }

    private func endThread() {
        stop.signal()
        thread?.join()
    }
}

/// All that is done with a state store apart from appending.
struct StoreWork {
    private var schedule = StoreSchedule()
    private var retries = RetrySchedule()
    private var trimming = TrimmingSchedule()

    /// - Parameter wall: In Unix nanoseconds.
    /// - Returns: When the next step is due, unless more work comes.
    mutating func step(_ link: StoreLink, at now: Instant, wall: Int64) -> Instant {
        if retries.isDue(at: now, isLost: link.needsReopening) { link.reopenIfNeeded(at: wall) }
        guard let store = link.store else { return now + .seconds(1) }
        let next = schedule.step(store, at: now)
        return trimming.step(store, at: wall) ? min(next, now + TrimmingSchedule.rest) : next
    }
}

/// When the tables of a state store are written.
struct StoreSchedule {
    /// Interval between checkpoints while few events are pending: a checkpoint of several is cheaper for each.
    private static let checkpointInterval: Duration = .seconds(1)
    /// From this number of rows on, a checkpoint takes so long that more come meanwhile.
    private static let manyRows = 32

    private var nextCheckpoint = Instant(nanoseconds: 0)

    static func mustCheckpointAtOnce(_ store: StateStore) -> Bool {
        store.loss == nil && (store.pendingRows >= store.rowsPerCheckpoint || store.hasPendingOperatorChanges)
    }

    /// Makes a checkpoint if one is due, and stores a page if there is one. Neither kind of work can keep the other from being done.
    ///
    /// - Returns: When the next step is due, unless more work comes.
    mutating func step(_ store: StateStore, at now: Instant) -> Instant {
        if now >= nextCheckpoint || Self.mustCheckpointAtOnce(store) {
            let wereMany = store.pendingRows >= Self.manyRows
            do { try store.checkpoint() } catch { store.noteLoss() }
            // The journal is emptied only when the tables have caught up. Once it is full, events wait for that.
            let isCatchingUp = wereMany && store.pendingRows > 0 && store.loss == nil
            nextCheckpoint = isCatchingUp ? now : now + Self.checkpointInterval
        }
        try? store.storeNextPage()
        return store.pendingPages > 0 || Self.mustCheckpointAtOnce(store) ? now : nextCheckpoint
    }
}

/// When the bounds of the history are applied. It follows the wall clock, as the age of the history does.
struct TrimmingSchedule {
    /// The time from the beginning of one step to the next one, in which other threads can use the tables.
    static let rest: Duration = .milliseconds(5)

    /// When the last round ended, in Unix nanoseconds.
    private var lastEnd = Int64.min

    /// - Returns: Whether a further step is due.
    mutating func step(_ store: StateStore, at time: Int64) -> Bool {
        guard time.subtractingSaturated(lastEnd).magnitude >= store.trimmingInterval.nanoseconds, store.loss == nil
        else {
            return false
        }
        let hasMore = (try? store.trim(at: time)) ?? false
        if !hasMore { lastEnd = time }
        return hasMore
    }
}
