import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiStateStore

@Suite struct `The room of a state store` {
    private static let day: Int64 = 86_400_000_000_000

    /// Each takes about 2 kB in the history.
    private func append(_ count: UInt64, to store: StateStore) throws {
        let json = "{\"x\":\"\(String(repeating: "x", count: 1900))\"}"
        for _ in 0..<count / 50 {
            try store.append((1...50).map { .transition(store.lastSequence + $0, json: json) })
            try store.checkpointAll()
        }
    }

    private func trim(_ store: StateStore, at time: Int64) throws {
        for _ in 0..<10_000 where try !store.trim(at: time) { return }
        Issue.record("trimming does not end")
    }

    @Test(.slow, arguments: [false, true]) func `shrinks to a lower limit, without any event`(isOfSchema6: Bool) throws
    {
        let scratch = Scratch()
        try {
            let store = try scratch.open(keeping: 10).store
            try append(3000, to: store)
            try store.close()
        }()
        if isOfSchema6 { try Database(path: scratch.database).execute("PRAGMA auto_vacuum = NONE; VACUUM") }
        try #require(try scratch.size() > 5_000_000)
        let (store, found) = try StateStore.open(
            in: scratch.path, keeping: 10, history: HistoryBounds(size: 1_000_000), at: 1)
        try trim(store, at: 0)
        #expect(store.size < 1_600_000 && found.warnings.isEmpty)
        #expect(try store.history(matching: HistoryQuery(since: 0), limit: 1000).entries.count > 400)
    }

    @Test func `loses old events, also if the log never fills`() throws {
        let scratch = Scratch()
        let store = try scratch.open(keeping: 100_000).store
        try append(100, to: store)
        try trim(store, at: 29 * Self.day)
        #expect(store.eventCount == 100)
        try trim(store, at: 31 * Self.day)
        #expect(try store.eventCount == 1 && store.history(matching: HistoryQuery(since: 0), limit: 9).entries.isEmpty)
        let found = try scratch.killed().open().found
        #expect(found.warnings.isEmpty && found.lastSequence == 100)
    }

    @Test func `has a bounded write-ahead log, also while another program reads`() throws {
        let scratch = Scratch()
        let store = try scratch.open().store
        func rewriteNodes() throws {
            for round in 0..<400 {
                try store.store(
                    (1...200).map { .numbered($0, state: Array(repeating: UInt8(round % 256), count: 400)) })
            }
        }
        try rewriteNodes()
        #expect(try scratch.size("-wal") < 5_000_000)
        try Database(path: scratch.database).read { reader in
            _ = try reader.integer(of: "SELECT count(*) FROM learned")
            #expect(throws: StoreError.self, performing: rewriteNodes)
            #expect(throws: StoreError.self) { try store.reopen(at: 1) }
            #expect(try scratch.size("-wal") < 20_000_000)
        }
        try store.reopen(at: 1)
    }

    /// With a second connection, a commit could meet a checkpoint, which SQLite before 3.51.3 does not survive.
    @Test func `is used through one connection`() throws {
        let scratch = Scratch()
        let store = try scratch.open().store
        try append(2000, to: store)
        let files = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap {
            try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/" + $0)
        }
        #expect(files.count { $0 == scratch.database + "-wal" } == 1)
        withExtendedLifetime(store) {}
    }

    @Test(.enabled(if: SmallDisk.mayMount, "only root may make a small disk"))
    func `on a disk that it has filled itself comes back with a lower limit`() throws {
        let disk = try #require(SmallDisk(mebibytes: 12))
        try {
            let store = try StateStore.open(in: disk.path, keeping: 10, at: 1).store
            try store.tune("suspect", for: .everyone, to: .phi(3))
            #expect(throws: StoreError.self) { try append(10_000, to: store) }
        }()
        let (store, found) = try StateStore.open(
            in: disk.path, keeping: 10, history: HistoryBounds(size: 1_000_000), at: 2)
        try append(2000, to: store)
        #expect(found.tunings.count == 1 && LossNote(in: disk.path).problem == nil)
    }
}
