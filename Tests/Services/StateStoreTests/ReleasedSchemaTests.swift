import Foundation
import PhiAccrual
import PhiBinaryCoding
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiStateStore

@Suite struct `The state schema of a release` {
    private static let releasesWithEventRows = ["0.2.0", "0.3.0", "0.4.0", "0.5.0"]
    private static let releasesWithBlocks = ["0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"]
    private static let releases = releasesWithEventRows + releasesWithBlocks
    private let events: [StoredEvent] = [
        .transition(1), .notice(2), .notice(3, of: "n1"), .transition(4, of: "ü", to: .left, at: "evict"),
    ]

    /// Makes the database whose tables and rows the release has pinned.
    private func database(of release: String) throws -> Scratch {
        let scratch = Scratch()
        try FileManager.default.createDirectory(atPath: scratch.path, withIntermediateDirectories: true)
        try Data().write(to: URL(fileURLWithPath: scratch.path + "/complete"))
        let statements = try GoldenEntry.all(in: "database.txt", of: release).map { entry in
            let text = String(decoding: entry.bytes, as: UTF8.self)
            guard entry.name.hasPrefix("row"), let table = entry.name.split(separator: " ").last else { return text }
            let values = text.matches(of: #/X?'[^']*'|\S+/#).map(\.output)
            return "INSERT INTO \(table) VALUES (\(values.joined(separator: ",")))"
        }
        try scratch.execute(statements.joined(separator: ";"))
        return scratch
    }

    @Test(arguments: releasesWithBlocks) func `keeps its blocks of events`(release: String) throws {
        let scratch = try database(of: release)
        let (store, found) = try scratch.open(at: 5000)
        #expect(found.epoch == 1000 && found.warnings.isEmpty)
        #expect(found.events == events && found.state == events)
        #expect(try store.learnedNodes.count == 2 && found.tunings.count == 4 && found.pauses.count == 1)
    }

    @Test(arguments: releasesWithEventRows)
    func `keeps its log, and the state from before the log`(release: String) throws {
        let scratch = try database(of: release)
        try scratch.execute("DELETE FROM events WHERE sequence = 1")
        let (store, found) = try scratch.open(at: 5000)
        #expect(found.epoch == 1000 && found.warnings.isEmpty)
        #expect(found.events == Array(events.dropFirst()) && found.state == events)
        #expect(try store.learnedNodes.count == 2 && found.tunings.count == 4 && found.pauses.count == 1)
    }

    @Test(arguments: ["events", "state"]) func `begins a new log if a row is damaged`(table: String) throws {
        let scratch = try database(of: "0.5.0")
        try scratch.execute("UPDATE \(table) SET at = 6 WHERE sequence = 4")
        let (store, found) = try scratch.open(at: 5000)
        #expect(found.epoch == 5000 && found.state.isEmpty && scratch.lost.hasSuffix("a part of the history"))
        #expect(
            try store.history(matching: HistoryQuery(since: 0), limit: 9).entries.count == (table == "events" ? 3 : 4))
    }

    @Test func `loses nothing if its migration does not end`() throws {
        let scratch = try database(of: "0.5.0")
        try scratch.execute(
            "CREATE TRIGGER refusal BEFORE INSERT ON grdb_migrations BEGIN SELECT RAISE(FAIL, 'no'); END")
        #expect(throws: DatabaseError.self) { try StoreDatabase(scratch.database, needsCheck: false) }
        try scratch.execute("DROP TRIGGER refusal")
        #expect(try scratch.open(at: 5000).found.events == events)
    }

    @Test(arguments: releases) func `has journal records that mean what the present ones mean`(release: String) throws {
        func record(_ bytes: [UInt8]) throws -> JournalRecord {
            var reader = BinaryReader(bytes.dropFirst(12))
            return try reader.state()
        }
        let present = try GoldenEntry.present(at: GoldenBytes("journal.txt").path)
        for entry in try GoldenEntry.all(in: "journal.txt", of: release) {
            #expect(try record(entry.bytes) == record(#require(present[entry.name])), "\(entry.name)")
        }
    }
}
