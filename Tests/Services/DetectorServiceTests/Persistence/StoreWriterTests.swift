import PhiAccrual
import PhiEvents
import PhiStateStore
import Testing

@testable import PhiDetectorService

private func node(_ number: UInt64) -> StoredNode {
    StoredNode(key: NodeKey(rawValue: number), identity: nil, model: "m", state: [1], lastArrival: 0)
}
private func events(_ count: Int, after last: UInt64) -> [PackedEvent] {
    var packer = EventPacker()
    return (last + 1...last + UInt64(count)).map {
        packer.pack(StoredEvent(sequence: $0, topic: FeedTopic(level: nil, group: nil, node: nil), at: 0, json: [1]))
    }
}
private func learned(in folder: Folder) throws -> [UInt64] {
    var keys: [UInt64] = []
    _ = try StateStore.open(in: folder.path, at: 1).store.forEachStoredNode { keys.append($0.key.rawValue) }
    return keys
}

@Suite struct `The schedule of a state store` {
    private let folder: Folder
    private let store: StateStore
    private var schedule = StoreSchedule()

    init() throws {
        folder = try Folder()
        store = try StateStore.open(in: folder.path, keeping: 1000, at: 1).store
    }
    /// Both instants are in milliseconds.
    private mutating func step(at now: Int64) -> Int64 {
        schedule.step(store, at: Instant(nanoseconds: now * 1_000_000)).nanoseconds / 1_000_000
    }

    @Test mutating func `checkpoints operator changes and many events at once, and few events within a second`() throws
    {
        #expect(step(at: 5000) == 6000)
        try store.append(events(1, after: 0), with: [])
        store.enqueue(.nodes([node(1)]))
        #expect(step(at: 5999) == 6000)
        #expect(store.pendingPages == 0 && store.pendingRows == 1)
        #expect(step(at: 6000) == 7000)
        #expect(store.pendingRows == 0)
        for last in [1, 33] as [UInt64] { try store.append(events(32, after: last), with: []) }
        #expect([step(at: 6001), step(at: 6001)] == [6001, 7001])
        #expect(store.pendingRows == 0)
        try store.append([], with: [.resumption(NodeKey(rawValue: 1))])
        #expect(step(at: 6002) == 7002)
        #expect(store.pendingRows == 0)
    }

    @Test mutating func `goes on after many events until the journal is empty`() throws {
        #expect(step(at: 0) == 1000)
        try store.append(events(32, after: 0), with: [])
        try store.append(events(1, after: 32), with: [])
        #expect([step(at: 1), step(at: 1)] == [1, 1001])
        #expect(store.pendingRows == 0)
    }

    @Test mutating func `persists learned state even if events never pause`() throws {
        for number in [1, 2] as [UInt64] { store.enqueue(.nodes([node(number)])) }
        for _ in 0..<5 { try store.append(events(32, after: store.lastSequence), with: []) }
        #expect([step(at: 0), step(at: 0)] == [0, 0])
        #expect(store.pendingPages == 0 && store.pendingRows == 96)
    }
}

@Suite struct `The store writer` {
    private func open(_ folder: Folder) throws -> StoreWriter {
        try StoreWriter(
            .success(StateStore.open(in: folder.path, keeping: 100_000, at: 1).store), in: folder.path, wall: { 0 })
    }

    @Test func `keeps the order of pages and forgettings, whenever its thread comes to them`() throws {
        let (folder, count) = (try Folder(), UInt64(1500))
        do {
            let writer = try open(folder)
            for number in 1...count {
                writer.learned(.nodes([node(number)]))
                writer.append(events(1, after: number - 1), with: [.forgetting(NodeKey(rawValue: number))])
                if number % 3 == 0 { writer.learned(.nodes([node(number)])) }  // it came back
            }
            writer.close(within: .seconds(86_400))
            #expect(writer.loss == nil && writer.eventCount == count)
        }
        #expect(try learned(in: folder) == (1...count).filter { $0 % 3 == 0 })
    }

    @Test func `keeps a bounded number of pages, and stores all of them at its end`() throws {
        let (folder, count) = (try Folder(), UInt64(3 * StoreWriter.maxPendingPages))
        do {
            let writer = try open(folder)
            for number in 1...count { writer.learned(.nodes([node(number)])) }
            #expect(writer.statistics.pendingPages <= StoreWriter.maxPendingPages)
            writer.close(within: .seconds(86_400))
        }
        #expect(try learned(in: folder) == Array(1...count))
    }

    @Test func `closes cleanly when it has no time for pages`() throws {
        let folder = try Folder()
        do {
            let writer = try open(folder)
            writer.append(events(2, after: 0), with: [])
            for number in 1...100 as ClosedRange<UInt64> { writer.learned(.nodes([node(number)])) }
            writer.close(within: .zero)
        }
        let found = try StateStore.open(in: folder.path, at: 1).found
        #expect(found.endedCleanly && found.lastSequence == 2)
    }

    @Test func `accepts nothing more after a loss, and reports the reason`() throws {
        let loss = StoreError.lost(file: "f", reason: "the disk is full")
        let writer = try StoreWriter(.failure(loss), in: "/nowhere", wall: { 0 })
        writer.learned(.nodes([node(1)]))
        writer.append(events(1, after: 0), with: [])
        #expect(writer.statistics.pendingPages == 0 && writer.eventCount == 0)
        writer.close(within: .zero)
        #expect(writer.loss == loss)
    }
}
