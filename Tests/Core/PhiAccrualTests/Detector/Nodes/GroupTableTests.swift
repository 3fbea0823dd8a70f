import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `A table of groups` {
    private static func table() -> GroupTable { GroupTable() }
    /// A baseline's groups learn nothing, so they take no bytes.
    private static func models() -> any Models { FixedModel.Parameters().makeModels(levels: 1) }

    @Test func `numbers groups by name`() {
        var table = Self.table()
        let numbers = ["a", "b", "a", "b"].map { table.number(named: $0) }
        #expect(numbers == [1, 2, 1, 2] && table.names == ["", "a", "b"] && table.numbersInUse == 0..<3)
    }

    @Test func `refuses names beyond the limit, and knows the others`() {
        var table = Self.table()
        for number in 1..<1024 { _ = table.number(named: "\(number)") }
        let numbers = ["1024", "7", "1023"].map { table.number(named: $0) }
        #expect(numbers == [0, 7, 1023] && table.names.count == 1024)
    }

    @Test func `gives the number of the group without members that was heard longest ago to a new group`() {
        var table = Self.table()
        for slot in 0..<1023 {
            table.appendSlot()
            table.join(slot, table.number(named: "\(slot)"))
            table.noteArrival(in: UInt16(slot + 1), at: Int64(1000 - slot))
        }
        let full = table.reassignNumber(to: "new") { _ in false }
        for slot in [3, 5, 7] { table.leave(slot, UInt16(slot + 1)) }
        let known = table.reassignNumber(to: "9") { _ in false }
        #expect(full == nil && known == nil)
        let given = table.reassignNumber(to: "new") { $0 == 8 }
        let numbers = ["new", "5", "3"].map { table.number(named: $0) }
        #expect(given == 6 && numbers == [6, 0, 4] && table.names[6] == "new")
    }

    @Test func `fills the place of a member that leaves with the last one`() {
        var table = Self.table()
        for slot in 0..<4 {
            table.appendSlot()
            table.join(slot, 0)
        }
        table.leave(1, 0)
        #expect(table.members(of: 0) == [0, 3, 2] && !table.isMember(1))
        table.leave(3, 0)
        table.leave(2, 0)
        #expect(table.members(of: 0) == [0] && table.memberCount(of: 0) == 1 && table.member(0, of: 0) == 0)
        table.join(1, 0)
        #expect(table.members(of: 0) == [0, 1])
    }

    @Test func `knows when a group was heard last, and whether any was`() {
        var table = Self.table()
        let group = table.number(named: "a")
        #expect(!table.isAnyHeard(since: -1_000_000))
        table.noteArrival(in: group, at: 50)
        #expect(table.isHeard(group, since: 50) && !table.isHeard(group, since: 51))
        #expect(!table.isHeard(0, since: 50) && table.isAnyHeard(since: 50) && !table.isAnyHeard(since: 51))
    }

    @Test func `is read from a checkpoint as it was written, without members`() throws {
        var table = Self.table()
        table.appendSlot()
        table.join(0, table.number(named: "a"))
        table.noteArrival(in: 1, at: 50)
        var writer = BinaryWriter()
        var written = Self.models()
        written.resetGroup(1)
        table.write(with: written, to: &writer)
        var reader = BinaryReader(writer.bytes)
        var models = Self.models()
        var read = try GroupTable(from: &reader, into: &models)
        #expect(reader.isAtEnd && read.names == ["", "a"])
        #expect(read.isHeard(1, since: 50) && !read.isHeard(1, since: 51) && read.members(of: 1).isEmpty)
        let numbers = ["a", "b"].map { read.number(named: $0) }
        #expect(numbers == [1, 2])
    }

    @Test func `refuses a checkpoint with one name twice`() {
        var writer = BinaryWriter()
        writer.write(3 as UInt32)
        for name in ["", "a", "a"] {
            writer.write(name)
            writer.write(0 as Int64)
        }
        var reader = BinaryReader(writer.bytes)
        var models = Self.models()
        #expect(throws: CorruptData.self) { try GroupTable(from: &reader, into: &models) }
    }
}
