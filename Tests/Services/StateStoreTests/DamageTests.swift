import Foundation
import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiStateStore

@Suite struct `A damaged database file` {
    private static let events: [StoredEvent] = (1...300).map { .transition($0, of: "n\($0 % 40)") }
    private static let nodes: [StoredNode] = (1...300).map { .numbered($0) }

    private func prepared() throws -> Scratch {
        let scratch = Scratch()
        let store = try scratch.open(at: 1000).store
        try store.append(Self.events)
        try store.store(Self.nodes)
        try store.tune("suspect", for: .everyone, to: .phi(4))
        try store.close()
        return scratch
    }

    @Test(arguments: ["garbage", "no database", "deleted"])
    func `that is lost as a whole is replaced, and a person is told`(kind: String) throws {
        let scratch = try prepared()
        switch kind {
        case "garbage": try scratch.corrupt { for index in 0..<100 { $0[index] = 0x55 } }
        case "no database": try scratch.corrupt { $0 = Array("Dear diary,".utf8) }
        default: unlink(scratch.database)
        }
        var (store, found): (StateStore?, StoreContents) = try scratch.open(at: 1_800_000_000_000)
        #expect(found.epoch == 1_800_000_000_000 && found.events.isEmpty && found.tunings.isEmpty)
        #expect(scratch.damaged == (kind == "deleted" ? [] : ["phi.sqlite.damaged-20270115T080000Z"]))
        try store?.append([.transition(1)])
        store = nil
        found = try scratch.open(at: 1_900_000_000_000).found
        #expect(found.epoch == 1_800_000_000_000 && found.lastSequence == 1 && found.warnings.isEmpty)
        #expect(scratch.lost.contains(LossNote.everything))
    }

    @Test(.slow) func `loses only the rows of a damaged page, and names them`() throws {
        let whole = try prepared()
        // The first page has the list of tables, and an inner page leads to all rows of its table.
        let kinds = Array(try Data(contentsOf: URL(fileURLWithPath: whole.database))).enumerated().filter {
            $0.offset % 4096 == 0
        }
        for (start, kind) in cases(kinds.dropFirst(), quicklyOneIn: 3) where kind != 5 {
            let scratch = try whole.killed()
            try scratch.corrupt { $0.replaceSubrange(start..<start + 4096, with: repeatElement(0, count: 4096)) }
            let (store, found) = try scratch.open(at: 5000)
            let nodes = try store.learnedNodes.count
            #expect(nodes == 300 || nodes >= 290 && scratch.lost.contains("learned about"), "\(start): \(nodes)")
            #expect(found.tunings.isEmpty == scratch.lost.contains("policies"), "\(start): \(scratch.lost)")
            #expect(found.events == Self.events || found.epoch == 5000, "\(start)")
        }
    }

    @Test func `loses nothing with the page of an index`() throws {
        let scratch = try prepared()
        let query = "SELECT rootpage FROM sqlite_master WHERE type = 'index' AND tbl_name = 'tunings'"
        let page = try #require(try Database(path: scratch.database).integer(of: query))
        let start = Int(page - 1) * 4096
        try scratch.corrupt { $0.replaceSubrange(start..<start + 4096, with: repeatElement(0, count: 4096)) }
        let found = try scratch.open(at: 5000).found
        #expect(found.tunings.count == 1 && scratch.damaged.count == 1 && scratch.lost.isEmpty)
    }

    @Test func `has a note of its losses that a person may have edited`() throws {
        let scratch = try prepared()
        let note = URL(fileURLWithPath: scratch.path + "/lost")
        try Data("some pauses\r\n\r\na part of the history\r\n".utf8).write(to: note)
        #expect(scratch.lost.hasSuffix("Lost: some pauses; a part of the history"))
        try Data(repeating: UInt8(ascii: "x"), count: 2_000_000).write(to: note)
        #expect((1000..<3000).contains(scratch.lost.utf8.count))
    }

    @Test func `with another table of the same name keeps the other tables`() throws {
        let scratch = try prepared()
        try scratch.execute("DROP TABLE event_blocks; CREATE TABLE event_blocks (a)")
        let found = try scratch.open(at: 5000).found
        #expect(
            found.epoch == 5000 && found.tunings.count == 1 && scratch.lost.hasSuffix("Lost: a part of the history"))
    }

    @Test(arguments: [false, true]) func `is repaired although a kill interrupts that`(wasMovedAside: Bool) throws {
        let scratch = try prepared()
        try FileManager.default.copyItem(atPath: scratch.database, toPath: scratch.path + "/repaired")
        if wasMovedAside { unlink(scratch.database) } else { try scratch.corrupt { $0 = Array("Dear diary,".utf8) } }
        let found = try scratch.open(at: 5000).found
        #expect(found.events == Self.events && found.tunings.count == 1)
    }

    @Test func `is deleted once two newer ones exist`() throws {
        let scratch = Scratch()
        for day in 1...4 as ClosedRange<UInt64> {
            try scratch.open(at: day * 86_400_000).store.close()
            try scratch.corrupt { $0 = Array("Dear diary,".utf8) }
            _ = try scratch.open(at: day * 86_400_000)
        }
        #expect(scratch.damaged == ["phi.sqlite.damaged-19700104T000000Z", "phi.sqlite.damaged-19700105T000000Z"])
    }

    @Test func `with only wrong events keeps the learned state`() throws {
        let scratch = try prepared()
        try scratch.replace("g/n12/", by: "g/n13/")
        let (store, found) = try scratch.open(at: 5000)
        #expect(found.epoch == 5000 && found.events.isEmpty && found.state.isEmpty)
        #expect(found.tunings.count == 1 && scratch.lost.hasSuffix("Lost: a part of the history"))
        #expect(try store.learnedNodes.count == 300)
        #expect(found.warnings[0].contains("cannot be read"))
    }

    @Test func `that lacks an event starts a new log`() throws {
        let scratch = try prepared()
        try scratch.execute("DELETE FROM event_blocks WHERE last = 256")
        #expect(try scratch.open(at: 5000).found.epoch == 5000)
    }

    @Test(arguments: ["-last", "9223372036854775807"])
    func `whose last block has a wrong key starts a new log`(key: String) throws {
        let scratch = try prepared()
        try scratch.execute("UPDATE event_blocks SET last = \(key) WHERE last = 300")
        let found = try scratch.open(at: 5000).found
        #expect(found.epoch == 5000)
    }

    @Test(arguments: cases(1...60 as ClosedRange<UInt64>, quicklyOneIn: 4))
    func `never yields data that was not written`(seed: UInt64) throws {
        let scratch = try prepared()
        var random = SplitMix64(seed: seed)
        try scratch.corrupt { bytes in
            for _ in 0..<Int.random(in: 1...20, using: &random) {
                bytes[Int.random(in: 0..<bytes.count, using: &random)] ^= 1 << UInt8.random(in: 0..<8, using: &random)
            }
        }
        let found: StoreContents
        let store: StateStore
        do { (store, found) = try scratch.open(at: 5000) } catch {
            switch error as? StoreError {
            case .tooNew, .foreign: return  // a flipped bit may be in the version, or in the program's number
            default: throw error
            }
        }
        #expect(found.events == Self.events || (found.events.isEmpty && !found.warnings.isEmpty))
        #expect(found.state.allSatisfy(Self.events.contains))
        #expect(found.tunings.allSatisfy { $0 == Tuning(level: "suspect", scope: .everyone, policy: .phi(4)) })
        var nodes: [StoredNode] = []
        _ = try store.forEachStoredNode { nodes.append($0) }
        #expect(nodes.allSatisfy(Self.nodes.contains))
        #expect(nodes.count == 300 && found.tunings.count == 1 || !scratch.lost.isEmpty)
    }
}

@Suite struct `Damage while the service runs` {
    @Test(.slow) func `disables the state store until it is repaired`() throws {
        let scratch = Scratch()
        try {
            let store = try scratch.open(at: 1000).store
            for piece in 0..<10 as Range<UInt64> {
                try store.store((1...1000).map { .numbered(piece * 1000 + $0) })
            }
            try store.close()
        }()
        try {
            let store = try scratch.open(at: 1000).store
            let file = try FileHandle(forWritingTo: URL(fileURLWithPath: scratch.database))
            for page in 100..<500 as Range<UInt64> {
                try file.seek(toOffset: page * 4096)
                try file.write(contentsOf: Data(repeating: 0xAA, count: 4096))
            }
            #expect(throws: StoreError.self) { _ = try store.forEachStoredNode { _ in } }
            let loss = #expect(throws: StoreError.self) { try store.append([.transition(1)]) }
            guard case .damaged = loss else {
                Issue.record("\(String(describing: loss))")
                return
            }
            try store.reopen(at: 2000)
        }()
        let found = try scratch.open(at: 5000).found
        #expect(found.epoch == 5000 && scratch.damaged.count == 1)
    }
}
