import PhiAccrual
import PhiEvents
import PhiStateStore
import Synchronization

/// The state store of a service through losses and recoveries. One thread reopens it, and another one resumes it.
final class StoreLink: Sendable {
    /// Nil if the state store still cannot be opened. `wasCopied` says whether the service has started from a copy of it.
    typealias Opening = @Sendable () -> (store: StateStore, found: StoreContents, wasCopied: Bool)?

    private struct State {
        /// A lost state store is kept, so that its folder stays locked.
        var opened: Result<StateStore, StoreError>
        /// A state store whose files can be written again, and that lacks what happened meanwhile.
        var reopened: StateStore?
        /// A state store that only a restart can load. It is kept, so that its folder stays locked.
        var unloaded: StateStore?
        var missed = MissedChanges()
    }
    private let state: Mutex<State>
    private let open: Opening
    private let reopening = Mutex(())

    init(_ opened: Result<StateStore, StoreError>, open: @escaping Opening) {
        state = Mutex(State(opened: opened))
        self.open = open
    }

    var store: StateStore? { try? state.withLock { $0.opened }.get() }

    var loss: StoreError? {
        switch state.withLock({ $0.opened }) {
        case .success(let store): store.loss
        case .failure(let error): error
        }
    }

    var needsReopening: Bool { state.withLock { $0.reopened == nil && $0.unloaded == nil } && loss != nil }

    /// May take seconds.
    /// - Parameter time: The wall clock, in Unix nanoseconds.
    func reopenIfNeeded(at time: Int64) {
        reopening.withLock { _ in
            guard needsReopening else { return }
            guard let store else { return openLate() }
            if (try? store.reopen(at: UInt64(clamping: time / 1_000_000))) != nil {
                state.withLock { $0.reopened = store }
            }
        }
    }

    private func openLate() {
        guard let (store, found, wasCopied) = open() else { return }
        do {
            try store.prepareLateResumption(found: found, wasCopied: wasCopied)
            state.withLock { $0.reopened = store }
        } catch {
            guard case .notLoaded = error else { return }
            state.withLock { $0 = State(opened: .failure(error), unloaded: store, missed: $0.missed) }
        }
    }

    /// Call it on the thread that resumes.
    func noteMissed(_ changes: [StoreChange]) {
        state.withLock { state in for change in changes { state.missed.add(change) } }
    }

    /// - Returns: Whether the state store works again.
    func resume(with log: EventLog) -> Bool {
        guard let store = state.withLock({ $0.reopened }) else { return false }
        let missed = state.withLock { $0.missed }
        let works = (try? store.resume(with: log, changes: missed.changes)) != nil
        state.withLock { $0 = State(opened: .success(store), missed: works ? MissedChanges() : missed) }
        return works
    }
}

/// When a lost state store is opened again: after a second at first, and then after ever longer waits.
struct RetrySchedule {
    private static let waits: ClosedRange<Duration> = .seconds(1)...(.seconds(8))
    /// After a state store has worked for so long, the next loss begins with the shortest wait.
    private static let timeToProve: Duration = .seconds(60)

    private var wait = waits.lowerBound
    private var lastTry: Instant?
    private var nextTry: Instant?

    mutating func isDue(at now: Instant, isLost: Bool) -> Bool {
        guard isLost else {
            if let lastTry, now - lastTry >= Self.timeToProve { wait = Self.waits.lowerBound }
            return false
        }
        let due = nextTry ?? now + wait
        nextTry = now < due ? due : nil
        guard nextTry == nil else { return false }
        lastTry = now
        wait = min(wait * 2, Self.waits.upperBound)
        return true
    }
}

extension EventLog: PresentLog {
    func allEvents(after sequence: UInt64) -> [PackedEvent]? {
        guard (firstInMemory - 1...lastSequence).contains(sequence) else { return nil }
        return recentEvents(since: sequence, limit: .max)
    }

    var contents: (events: [PackedEvent], state: [PackedEvent]) {
        (recentEvents(since: 0, limit: .max), state.filter { !$0.isDropped })
    }
}
