import NIOCore
import PhiDetectorService
import PhiEvents
import PhiRoles
import Synchronization

/// Events that follow each other. However many listeners receive them, they are encoded once, and parsed once for filters.
final class EventBatch: Sendable {
    let page: EventPage
    /// The sequence before the first one.
    let since: UInt64
    private let encoded: Once<ByteBuffer>
    private let parsed: Once<[EventMessage?]>
    private let filtered = Mutex<[EventFilter: [StoredEvent]]>([:])

    init(_ page: EventPage, since: UInt64) {
        (self.page, self.since) = (page, since)
        encoded = Once { ByteBuffer(page.events, epoch: page.epoch) }
        parsed = Once { page.events.map { try? EventMessage($0) } }
    }

    /// - Parameter rights: Nil: all topics are visible.
    func events(matching filter: EventFilter, visibleWith rights: Rights?) -> [StoredEvent] {
        let matching =
            filter == EventFilter()
            ? page.events
            : filtered.withLock { known in
                let found =
                    known[filter] ?? zip(page.events, parsed.value).filter { $1.map(filter.admits) ?? false }.map(\.0)
                if known.count < 100 { known[filter] = found }
                return found
            }
        guard let rights, !rights.seesAllTopics else { return matching }
        return matching.filter { event in rights.topics.contains { event.topic.description.utf8.starts(with: $0.utf8) }
        }
    }

    func messages(after sequence: UInt64, matching filter: EventFilter, visibleWith rights: Rights?) -> ByteBuffer {
        let events = events(matching: filter, visibleWith: rights).drop { $0.sequence <= sequence }
        return events.count == page.events.count ? encoded.value : ByteBuffer(events, epoch: page.epoch)
    }
}

/// A value that is made when it is first needed.
final class Once<Value: Sendable>: Sendable {
    private let make: @Sendable () -> Value
    private let made = Mutex<Value?>(nil)

    init(_ make: @escaping @Sendable () -> Value) { self.make = make }

    var value: Value {
        made.withLock { made in
            let value = made ?? make()
            made = value
            return value
        }
    }
}

// The format of server-sent events: WHATWG HTML, section 9.2.5. JSON has no line breaks here.
extension ByteBuffer {
    init(event name: String, id: String? = nil, _ value: some Encodable) {
        self.init()
        if let json = try? WireJSON.encode(value) { write(event: name, id: id, json: json) }
    }

    fileprivate init(_ events: some Sequence<StoredEvent>, epoch: UInt64) {
        self.init()
        for event in events { write(event: nil, id: "\(epoch)-\(event.sequence)", json: event.json) }
    }

    mutating func write(event name: String?, id: String? = nil, json: [UInt8]) {
        if let id { writeString("id: \(id)\n") }
        if let name { writeString("event: \(name)\n") }
        writeStaticString("data: ")
        writeBytes(json)
        writeStaticString("\n\n")
    }
}
