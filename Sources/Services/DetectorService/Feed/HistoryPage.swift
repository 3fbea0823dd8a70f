import PhiAccrual
import PhiEvents
import PhiRequests
import PhiStateStore

/// One page of the answer to `history`: the events of the request, with the bytes that were published.
struct HistoryPage {
    /// About so many stored entries are read for one request: some milliseconds, in which no event is published.
    static let limit = 500
    /// Number of events in memory that one request may examine.
    static let memoryLimit = 5000

    /// Where a page begins. Clients get it as a number.
    enum Position: Hashable {
        /// After this entry of the history; 0: at its beginning.
        case stored(Int64)
        /// After this event of the log.
        case log(UInt64)

        init(cursor: Int) { self = cursor >= 0 ? .stored(Int64(cursor)) : .log(UInt64(-(cursor + 1))) }
        var cursor: Int {
            switch self {
            case .stored(let id): Int(clamping: id)
            case .log(let sequence): -1 - Int(clamping: min(sequence, UInt64(Int.max - 1)))
            }
        }
        var event: UInt64 { if case .log(let sequence) = self { sequence } else { 0 } }
    }

    private var entries: [(at: Int64, json: [UInt8])] = []
    private var next: HistoryAnswer<StatusAnswer>.Next?
    private var isMemoryOnly = false

    init(_ finds: HistoryFinds, for request: HistoryRequest) {
        for entry in finds.entries where request.concerns(entry.topic) {
            if entry.firstHeartbeats > 0 {
                add(FirstHeartbeats(second: entry.at, group: entry.topic.names.group, count: entry.firstHeartbeats))
            } else {
                entries.append((entry.at, Array("{\"event\":".utf8) + entry.json))
            }
        }
        if let rest = finds.next {
            next = .init(from: Timestamp(unixNanoseconds: rest.since), cursor: Position.stored(rest.after).cursor)
        } else {
            next = .init(from: request.from, cursor: Position.log(0).cursor)
        }
    }

    /// - Parameters:
    ///   - last: The event after which the next page begins; nil if no event follows.
    ///   - hasStore: Whether earlier events are in a state store.
    init(_ events: [StoredEvent], for request: HistoryRequest, last: UInt64?, _ hasStore: Bool) {
        isMemoryOnly = !hasStore
        let events = events.filter { request.from.unixNanoseconds <= $0.at && $0.at < request.to.unixNanoseconds }
        for event in events where !event.isFirstHeartbeat && request.concerns(event.topic) {
            entries.append((event.at, Array("{\"event\":".utf8) + event.json))
        }
        // They belong to their group, as in the stored history.
        for first in FirstHeartbeats.count(in: events)
        where request.concerns(FeedTopic(level: nil, group: first.group, node: nil)) {
            add(first)
        }
        entries.sort { $0.at < $1.at }
        if let last {
            next = .init(from: request.from, cursor: Position.log(last).cursor)
        }
    }

    /// First what left the event log, and then the log itself, which is in memory.
    static func maker(for request: HistoryRequest, _ log: EventLog, _ store: StoreWriter?)
        -> @Sendable () -> HistoryPage
    {
        let position = HistoryPage.Position(cursor: request.cursor)
        let hasStore = store.map { $0.loss == nil } ?? false
        if case .stored(let id) = position, hasStore {
            var query = HistoryQuery(since: request.from.unixNanoseconds, until: request.to.unixNanoseconds, after: id)
            query.nodes = request.nodes
            let finds = store?.history(matching: query, limit: HistoryPage.limit) ?? HistoryFinds()
            return { HistoryPage(finds, for: request) }
        }
        let recent = log.recentEvents(since: position.event, limit: HistoryPage.memoryLimit)
        let stored = position.event == 0 && hasStore ? store?.events(before: log.firstInMemory) ?? [] : []
        let last = (recent.last?.sequence ?? stored.last?.sequence).flatMap { $0 == log.lastSequence ? nil : $0 }
        return {
            let wanted = recent.filter { request.nodes.mayBeNamed(in: $0.topic.bytes) }
            return HistoryPage(stored + wanted.map(\.unpacked), for: request, last: last, hasStore)
        }
    }

    /// If this is the last page of its log, the client goes on in another log from this time on.
    func continuing(at time: Timestamp) -> HistoryPage {
        var page = self
        page.next = next ?? .init(from: time, cursor: 0)
        return page
    }

    private mutating func add(_ counted: FirstHeartbeats) {
        let first = HistoryAnswer<StatusAnswer>.FirstHeartbeats(
            at: Timestamp(unixNanoseconds: counted.second), group: counted.group, count: counted.count)
        // Its JSON is text and whole numbers, which always have a form.
        guard let json = try? WireJSON.encode(first) else { return }
        entries.append((counted.second, Array("{\"first_heartbeats\":".utf8) + json))
    }

    /// A `HistoryAnswer`.
    var json: [UInt8] {
        let next = next.flatMap { try? WireJSON.encode($0) } ?? Array("null".utf8)
        var json = Array("{\"entries\":[".utf8)
        for (index, entry) in entries.enumerated() {
            if index > 0 { json.append(UInt8(ascii: ",")) }
            json += entry.json
            json.append(UInt8(ascii: "}"))
        }
        json += "],\"memory_only\":\(isMemoryOnly),\"next\":".utf8
        json += next
        json.append(UInt8(ascii: "}"))
        return json
    }
}

extension HistoryRequest {
    /// - Throws: If it names a level that is none of these.
    func checked(against levels: [Level]) throws(ControlError) -> HistoryRequest {
        let names = levels.map(\.name)
        if let level, !names.contains(level) { throw ControlError(unknownLevel: level, among: names) }
        return self
    }

    /// Leaves out what is older than `limits.history`. The log keeps some such events for subscribers.
    func limited(by writer: StoreWriter?, at time: Int64) -> HistoryRequest {
        guard let age = writer?.store?.historyBounds.age else { return self }
        var request = self
        request.from = max(from, Timestamp(unixNanoseconds: time.subtractingSaturated(age)))
        return request
    }

    fileprivate func concerns(_ topic: FeedTopic) -> Bool {
        let names = topic.names
        return (level.map { names.level?.utf8.elementsEqual($0.utf8) ?? false } ?? true)
            && nodes.contains(group: names.group, node: names.node, labels: [:])
    }
}
