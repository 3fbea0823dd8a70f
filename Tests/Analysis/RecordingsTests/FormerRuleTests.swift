import PhiAccrual
import PhiBinaryCoding
import Testing

@testable import PhiRecordings

@Suite struct `A change of rules in an earlier recording` {
    @Test func `keeps the other rules of its file's checkpoint, and has the instant of the input before it`() throws {
        let scratch = Scratch()
        defer { withExtendedLifetime(scratch) {} }
        let now = Instant(nanoseconds: 9_000)
        var header = RecordingHeader.specimen()
        header.detector = "adaptive"
        let model = try DetectorSpec(parsing: header.detector)
        var files: [String] = []
        var expected: [RecordingItem] = []
        for retention in [Int64(7_000_000_000), 8_000_000_000] {
            let configuration = Detector.Configuration(levels: Level.standard, model: model, retention: retention)
            var checkpoint = BinaryWriter()
            Detector(configuration).write(to: &checkpoint)
            var start = SegmentStart(header, checkpoint: checkpoint.bytes).bytes
            start[8] = 4  // the format

            var rules = configuration.rules
            rules.all.recovery.minConsecutive = 6
            rules.all.hold = nil
            var records = RecordBuffer()
            records.append(formerRules: rules.all)
            records.append(.advance(to: now))
            records.append(formerRules: rules.all)
            files.append(try scratch.file("\(retention).phirec", holding: start + records.bytes))
            expected += [
                .beginning(header, checkpoint: checkpoint.bytes), .input(.rules(rules, at: header.start)),
                .input(.advance(to: now)), .input(.rules(rules, at: now)),
            ]
        }
        #expect(try RecordingReader.parts(files) == expected)
    }
}
