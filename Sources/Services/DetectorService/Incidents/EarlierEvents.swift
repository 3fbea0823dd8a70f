import PhiAccrual
import PhiAvailability
import PhiEvents
import PhiIncidents
import PhiStateStore

/// The events from before the present run: those of the history, and those of the event log as it was restored.
struct EarlierEvents: Sendable {
    /// Rows per query. The tables are locked for each, about a millisecond.
    private static let pageSize = 256

    /// It says whether the service still persists events.
    let writer: StoreWriter?
    /// After a start on a full disk, this is a copy.
    private let store: StateStore?
    private let epoch: UInt64
    private let firstInMemory: UInt64
    private let recent: [PackedEvent]
    private let nodes: [NodeKey: NodeFacts]
    /// Later events are left out. In Unix nanoseconds.
    private var end = Int64.max

    init(in log: EventLog, nodes: [NodeKey: NodeFacts], store: StateStore?, writer: StoreWriter?) {
        self.writer = writer
        self.store = store
        self.nodes = nodes
        epoch = log.epoch
        firstInMemory = log.firstInMemory
        recent = log.recentEvents(since: 0, limit: .max)
    }

    /// In a cluster, the detector's own events count only for the time before its journal.
    /// - Parameter since: When the journal began; nil if it has always been there.
    func followed(by journal: EarlierEvents, since: Timestamp?) -> [EarlierEvents] {
        guard let since else { return [journal] }
        var own = self
        own.end = since.unixNanoseconds
        return [own, journal]
    }

    /// - Parameter isStopped: Asked after each page of events.
    func read(into book: inout AvailabilityBook, unless isStopped: () -> Bool) {
        forEachVerdict { facts, verdict in
            if let since = verdict.watchedSince, since < end {
                book.note(facts.node, watchedAt: verdict.level, since: since)
            }
        }
        // Meanwhile, events move from the log to the history. They are read from the log.
        let stored = (try? store?.events(before: firstInMemory)) ?? []
        readHistory(before: stored.first?.sequence ?? firstInMemory, into: &book, unless: isStopped)
        for event in stored where event.at < end { AvailabilityEvent(event).map { book.apply($0) } }
        for (index, event) in recent.enumerated() where event.at < end {
            if index.isMultiple(of: Self.pageSize), isStopped() { return }
            AvailabilityEvent(event.unpacked).map { book.apply($0) }
        }
        forEachVerdict { facts, verdict in
            guard verdict.since < end else { return }
            let since = Timestamp(unixNanoseconds: verdict.since)
            let present = NodeVerdict(facts.node, verdict.verdict, since: since, labels: facts.labels ?? [:])
            book.restore(present, at: verdict.level, isJob: facts.isJob)
        }
    }

    private func forEachVerdict(_ body: (NodeFacts, NodeFacts.LevelVerdict) -> Void) {
        for facts in nodes.values {
            for verdict in facts.verdicts { body(facts, verdict) }
        }
    }

    private func readHistory(before sequence: UInt64, into book: inout AvailabilityBook, unless isStopped: () -> Bool) {
        var last: Int64 = 0
        while !isStopped(), let page = try? store?.history(after: last, limit: Self.pageSize) {
            for entry in page.entries where entry.at < end {
                if entry.firstHeartbeats > 0 { book.note(firstHeartbeatsAt: entry.at) }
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
    fileprivate init?(_ event: StoredEvent) {
        self.init(json: event.json, topic: event.topic, at: event.at)
    }
}
