import PhiAccrual
import PhiHeartbeatProtocol
import PhiIncidents
import PhiStateStore

/// The events from before the present run: those of the history, and those of the event log as it was restored.
struct EarlierEvents: Sendable {
    /// Rows per query. The tables are locked for each, about a millisecond.
    private static let pageSize = 256

    let store: StoreWriter?
    private let epoch: UInt64
    private let firstInMemory: UInt64
    private let recent: [PackedEvent]
    private let state: [PackedEvent]
    /// Later events are left out. In Unix nanoseconds.
    private var end = Int64.max

    /// In a cluster, the detector's own events count only for the time before its journal.
    static func all(in log: EventLog, store: StoreWriter?, journal: ClusterJournal?) -> [EarlierEvents] {
        var own = EarlierEvents(in: log, store: store)
        guard let journal else { return [own] }
        own.end = journal.since?.unixNanoseconds ?? .min
        return (journal.since == nil ? [] : [own]) + [EarlierEvents(in: journal.log, store: journal.store)]
    }

    init(in log: EventLog, store: StoreWriter?) {
        (self.store, epoch, firstInMemory) = (store, log.epoch, log.firstInMemory)
        (recent, state) = (log.recentEvents(since: 0, limit: .max), log.state)
    }

    /// - Parameter isStopped: Asked after each page of events.
    func read(into book: inout AvailabilityBook, labels: NodeLabels, unless isStopped: () -> Bool) {
        // Meanwhile, events move from the log to the history. They are read from the log.
        let stored = store?.events(before: firstInMemory) ?? []
        readHistory(before: stored.first?.sequence ?? firstInMemory, into: &book, unless: isStopped)
        for event in stored where event.at < end { AvailabilityEvent(event).map { book.apply($0) } }
        func read(_ events: [PackedEvent], _ apply: (StoredEvent) -> Void) {
            for (index, event) in events.enumerated() {
                if index.isMultiple(of: Self.pageSize), isStopped() { return }
                if !event.isDropped, event.at < end { apply(event.unpacked) }
            }
        }
        read(recent) { event in AvailabilityEvent(event).map { book.apply($0) } }
        read(state) { event in AvailabilityEvent(event) { labels[$0] }.map { book.restore(last: $0) } }
    }

    private func readHistory(before sequence: UInt64, into book: inout AvailabilityBook, unless isStopped: () -> Bool) {
        var last: Int64 = 0
        while !isStopped(), let page = store?.history(after: last, limit: Self.pageSize) {
            for entry in page.entries where entry.at < end {
                guard let event = AvailabilityEvent(json: entry.json, topic: entry.topic, at: entry.at) else {
                    continue
                }
                guard event.epoch != epoch || event.sequence < sequence else { return }
                book.apply(event)
            }
            last = page.last
        }
    }
}

extension AvailabilityEvent {
    fileprivate init?(_ event: StoredEvent, labels: (NodeIdentity) -> [String: String]? = { _ in nil }) {
        self.init(json: event.json, topic: event.topic, at: event.at, labels: labels)
    }
}
