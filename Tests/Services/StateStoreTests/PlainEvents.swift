import PhiEvents

@testable import PhiStateStore

// The tests write and compare events as JSON.

extension [StoredEvent] {
    var packed: [PackedEvent] {
        var packer = EventPacker()
        return map { packer.pack($0) }
    }
}

extension StateStore {
    func append(_ events: [StoredEvent], _ changes: [StoreChange] = []) throws(StoreError) {
        try append(events.packed, with: changes)
    }
}

extension StoreContents {
    var events: [StoredEvent] { log.map(\.unpacked) }
    var state: [StoredEvent] { lastEvents.map(\.unpacked) }
}

extension JournalRecord: Equatable {
    init(number: UInt64, plain events: [StoredEvent], changes: [StoreChange]) {
        self.init(number: number, events: events.packed, changes: changes)
    }

    public static func == (a: JournalRecord, b: JournalRecord) -> Bool {
        a.number == b.number && a.events.map(\.unpacked) == b.events.map(\.unpacked) && a.changes == b.changes
    }
}
