import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiRecordings

@Suite struct `The golden records of releases` {
    private static let releases: [(String, UInt32)] = [
        ("0.2.0", 5), ("0.3.0", 7), ("0.4.0", 8), ("0.5.0", 10), ("0.6.0", 12), ("0.7.0", 13), ("0.8.0", 15),
        ("0.9.0", 16), ("0.10.0", 16),
    ]

    private func items(_ entries: [GoldenEntry]) throws -> [RecordingItem] {
        let scratch = Scratch()
        defer { withExtendedLifetime(scratch) {} }
        return try RecordingReader.parts([try scratch.file(holding: entries.flatMap(\.bytes))])
    }

    @Test(arguments: releases) func `begin a file with a checkpoint and a name`(release: String, format: UInt32) throws
    {
        let entries = try GoldenEntry.all(in: "records.txt", of: release)
        #expect(entries[0].bytes == RecordingFormat.prefix(of: format))
        let name = KnownName(
            try NodeIdentity(group: "edge", name: "ü-1"), key: NodeKey(rawValue: 0x0102_0304_0506_0708))
        let expected: [RecordingItem] = [.beginning(.specimen(), checkpoint: [9, 8]), .names([name])]
        #expect(try items([entries[1]]) == expected)
    }

    @Test(arguments: releases) func `are read as the inputs that were written`(release: String, format: UInt32) throws {
        let entries = try GoldenEntry.all(in: "records.txt", of: release)
        var specimens = try DetectorInput.specimens().filter { if case .sharedJob = $0 { format >= 10 } else { true } }
        specimens.removeAll { if case .absence = $0 { format < 12 } else { false } }
        specimens.removeAll { if case .queued = $0 { format < 14 } else { false } }
        specimens.removeAll { if case .carrier = $0 { format < 15 } else { false } }
        // The earlier releases pinned only the details of that ping. Without its heartbeat they are no input.
        specimens.removeAll { if case .ping(let ping, _) = $0 { ping.report == .failed && format < 13 } else { false } }
        if format < 8 { specimens = try specimens.compactMap(format == 5 ? \.inFormat5 : \.inFormat7) }
        let inputs = specimens.map(RecordingItem.input)
        let (first, last): (RecordingItem, RecordingItem) = (
            .beginning(.specimen(), checkpoint: []), .clock(wallOffset: -7)
        )
        let found = try items(Array(entries[2...]))
        #expect(found == [first] + inputs + [last])
    }
}

extension DetectorInput {
    fileprivate var inFormat7: DetectorInput? {
        switch self {
        case .commonCause, .ping, .wallOffset, .sharedJob, .absence: nil
        default: self
        }
    }

    /// Nil if that format has no such record.
    fileprivate var inFormat5: DetectorInput? {
        switch self {
        case .refusal, .commonCause, .ping, .wallOffset, .sharedJob, .absence: nil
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
