import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiRecordings

@Suite struct `The bytes of a recording` {
    @Test func `are pinned for the start of a file and every kind of record`() throws {
        var golden = GoldenBytes("records.txt")
        golden.add("file prefix", RecordingFormat.prefix)
        let name = KnownName(
            try NodeIdentity(group: "edge", name: "ü-1"), key: NodeKey(rawValue: 0x0102_0304_0506_0708))
        golden.add(
            "start of a file with a checkpoint and a name",
            SegmentStart(.specimen(), checkpoint: [9, 8], names: [name]).bytes)
        golden.add("start of a file of a detector without nodes", SegmentStart(.specimen()).bytes)
        for (number, input) in try DetectorInput.specimens().enumerated() {
            var buffer = RecordBuffer()
            // Two specimens are what former records are read as.
            if [15, 16].contains(number), case .rules(let rules, _) = input {
                buffer.append(formerRules: rules.all)
                golden.add("\(number) formerRules", buffer.bytes)
            } else {
                buffer.append(input)
                golden.add("\(number) \(input.kind)", buffer.bytes)
            }
        }
        var clock = RecordBuffer()
        clock.append(wallOffset: -7)
        golden.add("clock", clock.bytes)
        try golden.check()
        let pinned = Set(try DetectorInput.specimens().map(\.kind))
        let others: Set<RecordKind> = [.header, .checkpoint, .names, .clock]
        #expect(pinned.union(others) == Set(RecordKind.allCases), "every kind of input has a specimen")
    }

    @Test func `give no number of a former kind to a present one`() {
        #expect(FormerRecordKind.allCases.allSatisfy { RecordKind(rawValue: $0.rawValue) == nil })
    }
}

extension DetectorInput {
    fileprivate var kind: RecordKind {
        switch self {
        case .announcement: .announcement
        case .expectation: .expectation
        case .heartbeats: .heartbeats
        case .advance: .advance
        case .commonCause: .commonCause
        case .ping: .ping
        case .absence: .absence
        case .queued: .queued
        case .carrier: .carrier
        case .sharedJob: .sharedJob
        case .wallOffset: .wallOffset
        case .ignoredSilence: .ignoredSilence
        case .timestampUncertainty: .timestampUncertainty
        case .backlog: .backlog
        case .policies(_, let isGradual, _): isGradual ? .gradualPolicies : .policies
        case .pause(_, _, _, let endsWhenHeard, _): endsWhenHeard ? .pauseUntilHeard : .pause
        case .resumption: .resumption
        case .forgetting: .forgetting
        case .closing: .closing
        case .noExpectation: .noExpectation
        case .rules: .rules
        case .peerAnswer: .peerAnswer
        case .refusal: .refusal
        }
    }
}
