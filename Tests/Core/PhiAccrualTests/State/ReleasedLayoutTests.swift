import Foundation
import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiJobs

/// The present golden files pin the same values as those of the release. So an old entry that is read and written
/// again must give the present one.
@Suite struct `The golden bytes of releases` {
    private static let layouts = [
        "0.2.0": StateLayout.lives, "0.3.0": StateLayout.jobs, "0.4.0": StateLayout.outages, "0.5.0": StateLayout.runs,
        "0.6.0": StateLayout.absences, "0.7.0": StateLayout.oneHistogram, "0.8.0": StateLayout.carriers,
        "0.9.0": StateLayout.silentCarriers, "0.10.0": StateLayout.silentCarriers,
    ]

    /// By the start of an entry's name. The first match counts.
    private var types: [(name: String, type: any BinaryCodable.Type)] {
        [
            ("watched node", WatchedNode.self), ("cold state", NodeColdState.self), ("policy table", PolicyTable.self),
            ("policy", Policy.self), ("origin", Origin.self), ("recovery rule", RecoveryRule.self),
            ("hold rule", HoldRule.self), ("holds", ActiveHolds.self), ("no holds", ActiveHolds.self),
            ("closed connections", RecentClosings.self), ("no closed connections", RecentClosings.self),
            ("job with runs", Job.self), ("clock", StoredClock.self),
        ]
    }

    @Test(
        arguments: ["node.txt", "policies.txt"],
        ["0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"])
    func `give the same parts of a state`(file: String, release: String) throws {
        let layout = try #require(Self.layouts[release])
        let entries = try GoldenEntry.all(in: file, of: release)
        let present = try presentEntries(of: file, layout: layout)
        try #require(!entries.isEmpty)
        // A job of 0.3.0 has become another value, which the next test reads.
        for entry in entries where entry.name != "job" || layout > StateLayout.jobs {
            // These are parts of a former model, which `LearnedModelTests` reads.
            if ["exceptional silence", "habits"].contains(entry.name) { continue }
            // These have become another value, which a test below reads.
            if entry.name == "regular stalls" { continue }
            let expected = try #require(present[entry.name], "\(entry.name)")
            guard let type = types.first(where: { entry.name.hasPrefix($0.name) })?.type else {
                #expect(entry.bytes == expected, "\(entry.name) is a raw value, which is the same in every layout")
                continue
            }
            var reader = BinaryReader(entry.bytes)
            reader.layout = layout
            let isFormer = type == NodeColdState.self && layout < StateLayout.silences
            let value: any BinaryCodable =
                try isFormer ? FormerColdState(from: &reader).state : type.init(from: &reader)
            #expect(reader.isAtEnd, "\(entry.name)")
            #expect(written { value.write(to: &$0) } == expected, "\(entry.name)")
        }
    }

    @Test func `keep a regular stall expected, although it has come only three times`() throws {
        let entry = try #require(GoldenEntry.all(in: "node.txt", of: "0.7.0").first { $0.name == "regular stalls" })
        var reader = BinaryReader(entry.bytes)
        reader.layout = StateLayout.oneHistogram
        let stalls: RegularStalls = try reader.state()
        #expect(reader.isAtEnd && stalls.timeout(within: .seconds(15)) == .seconds(10))
    }

    @Test func `give a job its interval, its timeout, and its failure`() throws {
        var reader = BinaryReader(
            try #require(GoldenEntry.all(in: "node.txt", of: "0.3.0").first { $0.name == "job" }).bytes)
        reader.layout = StateLayout.jobs
        let job = try FormerJob(from: &reader).converted(since: 0x10000, hasSucceeded: true, postponement: 0)
        #expect(reader.isAtEnd && job.hasFailed && job.terms.every == 0x1000 && job.deadline == 0x11800)
    }

    @Test(arguments: ["0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"])
    func `give the same nodes, groups, and checkpoint of every detector`(release: String) throws {
        let layout = try #require(Self.layouts[release])
        let entries = try GoldenEntry.all(in: "detectors.txt", of: release)
        let released = Dictionary(uniqueKeysWithValues: entries.map { ($0.name, $0.bytes) })
        let present = try presentEntries(of: "detectors.txt", layout: layout)
        let specs = Set(entries.map { String($0.name.prefix { $0 != ":" }) })
        try #require(specs.count == 10 && entries.count == 4 * specs.count)
        for spec in specs.sorted() {
            let reading = ReleasedDetector(spec: spec, layout: layout, released: released, present: present)
            try reading.run(DetectorSpec(parsing: spec))
        }
    }
}

private func written(_ write: (inout BinaryWriter) -> Void) -> [UInt8] {
    var writer = BinaryWriter()
    write(&writer)
    return writer.bytes
}

/// For layout 4, with its hold rules, in which nodes have the whole duration of a hold to reconnect.
private func presentEntries(of file: String, layout: UInt32) throws -> [String: [UInt8]] {
    let tests = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    return try GoldenEntry.present(at: "\(tests.path)/Golden/\(file)").mapValues { bytes in
        guard layout == StateLayout.lives else { return bytes }
        var bytes = bytes
        for rule in [HoldRule(), HoldRule(share: 0.25, minExcess: 4, maxDuration: 11)] {
            var former = rule
            former.reconnectionTime = rule.maxDuration
            bytes.replace(written { rule.write(to: &$0) }, with: written { former.write(to: &$0) })
        }
        return bytes
    }
}

/// Reads the four entries of one detector.
private struct ReleasedDetector {
    let spec: String
    let layout: UInt32
    let released, present: [String: [UInt8]]

    func run(_ model: DetectorSpec) throws {
        func entry(_ name: String) throws -> [UInt8] { try #require(released["\(spec): \(name)"]) }
        let version = String(decoding: try entry("version"), as: UTF8.self)
        #expect(model.layout(of: version) == layout, "\(spec)")

        var checkpoint = BinaryReader(try entry("checkpoint"))
        let whole = try Detector(model: model, from: &checkpoint)
        #expect(checkpoint.isAtEnd, "\(spec)")
        if model.isAdaptive {
            // Earlier layouts have another model, which is converted. All else must agree.
            var reader = BinaryReader(try #require(present["\(spec): checkpoint"]))
            let today = try Detector(model: model, from: &reader)
            #expect(whole.nodes.slots == today.nodes.slots)
            for slot in whole.nodes.slots {
                let converted = try #require(whole.nodes.adaptiveNode(slot)?.model)
                let learned = try #require(today.nodes.adaptiveNode(slot)?.model)
                #expect(converted.samples == learned.samples)
                #expect(converted.pace.interval.isWithin(factor: 1.1, of: learned.pace.interval))
                #expect(converted.contract.announced.isWithin(factor: 1.01, of: learned.contract.announced))
            }
            #expect(try withoutLearning(whole) == withoutLearning(today))
        } else {
            #expect(written { whole.write(to: &$0) } == present["\(spec): checkpoint"], "\(spec)")
        }

        var restored = Detector(whole.configuration)
        var groups = BinaryReader(try entry("persisted groups"))
        for (name, _) in whole.persistedGroups {
            try restored.restore(group: name, bytes: Array(try groups.bytes()), version: version)
        }
        #expect(groups.isAtEnd, "\(spec)")
        let restoredGroups = written { writer in
            for group in restored.persistedGroups { writer.write(bytes: group.bytes) }
        }
        let groupsOfCheckpoint = written { writer in
            for group in whole.persistedGroups { writer.write(bytes: group.bytes) }
        }
        #expect(restoredGroups == groupsOfCheckpoint, "\(spec)")

        let (identity, node) = (try NodeIdentity(group: "lab", name: "a"), try entry("persisted node"))
        let now = Instant(nanoseconds: .seconds(5))
        var events: [Event] = []
        let wasRead = restored.restore(
            identity, key: .named("a"), bytes: node, version: version, verdicts: [.trusted, .trusted], incarnation: 1,
            soonest: now, latest: now, at: now, into: &events)
        #expect(wasRead, "\(spec)")
        let (found, expected) = (try learned(by: restored), try learned(by: whole))
        #expect(found == expected, "\(spec)")
    }

    private func withoutLearning(_ detector: Detector) throws -> [UInt8] {
        var detector = detector
        let initialGroup = written { $0.write(AdaptiveModel.makeGroupState()) }
        for slot in detector.nodes.slots { detector.nodes.forgetModel(slot) }
        for name in detector.nodes.groups.names {
            var reader = BinaryReader(initialGroup)
            _ = try detector.nodes.readGroup(named: name, from: &reader)
        }
        return written { detector.write(to: &$0) }
    }

    /// What a restart keeps of the persisted node.
    private func learned(by detector: Detector) throws -> [UInt8] {
        let found = detector.nodes.slot(of: .named("a"))
        let slot = try #require(found)
        return written { writer in
            writer.write(detector.nodes[slot].sequence)
            writer.write(detector.nodes[slot].announcedInterval)
            writer.write(detector.nodes.coldStates[slot].life)
            detector.nodes.writeModel(slot, to: &writer)
        }
    }
}
