import PhiAccrual
import TestSupport
import Testing

@testable import Recordings

@Suite struct `The golden records of version 0.2.0` {
    private let entries: [GoldenEntry]

    init() throws { entries = try GoldenEntry.all(in: "records.txt", of: "0.2.0") }

    private func items(_ entries: [GoldenEntry]) throws -> [RecordingItem] {
        let scratch = Scratch()
        defer { withExtendedLifetime(scratch) {} }
        return try RecordingReader.parts([try scratch.file(holding: entries.flatMap(\.bytes))])
    }

    @Test func `begin a file with a checkpoint and a name`() throws {
        #expect(entries[0].bytes == RecordingFormat.prefix(of: 5))
        let name = KnownName(
            try NodeIdentity(group: "edge", name: "ü-1"), key: NodeKey(rawValue: 0x0102_0304_0506_0708))
        let expected: [RecordingItem] = [.beginning(.specimen(), checkpoint: [9, 8]), .names([name])]
        #expect(try items([entries[1]]) == expected)
    }

    @Test func `are read as the inputs that were written`() throws {
        let inputs = try DetectorInput.specimens().compactMap(\.inFormat5).map(RecordingItem.input)
        let (first, last): (RecordingItem, RecordingItem) = (
            .beginning(.specimen(), checkpoint: []), .clock(wallOffset: -7)
        )
        let found = try items(Array(entries[2...]))
        #expect(found == [first] + inputs + [last])
    }
}

extension DetectorInput {
    /// Nil if that format has no such record.
    fileprivate var inFormat5: DetectorInput? {
        switch self {
        case .refusal: nil
        case .formerRules(let recovery, let hold): .formerRules(recovery, hold?.inFormat5)
        case .rules(let table, let now):
            .rules(RuleTable(table.all.inFormat5, groups: table.groups.mapValues(\.inFormat5)), at: now)
        default: self
        }
    }
}

extension NodeRules {
    fileprivate var inFormat5: NodeRules {
        var rules = self
        rules.hold = hold?.inFormat5
        return rules
    }
}

extension HoldRule {
    /// Nodes have the whole duration of a hold to reconnect.
    fileprivate var inFormat5: HoldRule {
        var rule = self
        rule.reconnectionTime = maxDuration
        return rule
    }
}
