import Foundation
import PhiAccrual
import PhiBinaryCoding

@testable import PhiRecordings

/// A temporary folder for one test. It is removed with this object.
final class Scratch {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent("phirec-\(UUID().uuidString)").path

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    var files: [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted().map { "\(folder)/\($0)" }
    }
    /// Writes a file with these bytes, and replaces an existing one of that name.
    func file(_ name: String = "phi-20260101T000000Z-000001.phirec", holding bytes: [UInt8]) throws -> String {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let path = "\(folder)/\(name)"
        try Data(bytes).write(to: URL(fileURLWithPath: path))
        return path
    }
    static func bytes(_ path: String) throws -> [UInt8] { Array(try Data(contentsOf: URL(fileURLWithPath: path))) }
}

extension RecordingHeader {
    static func specimen(at seconds: Int64 = 1_700_000_000) -> RecordingHeader {
        RecordingHeader(
            createdAt: seconds * 1_000_000_000, start: Instant(nanoseconds: 5_000), wallOffset: -7,
            program: "phi 0.2.0", detector: "normal,window=50,floor=0.1")
    }
}

extension RecordingReader {
    /// All items, to the end of the recording.
    static func parts(_ paths: [String]) throws -> [RecordingItem] {
        var reader = try RecordingReader(paths)
        var parts: [RecordingItem] = []
        while let part = try reader.next() { parts.append(part) }
        return parts
    }
}

extension [RecordingItem] {
    var inputs: [DetectorInput] { compactMap { if case .input(let input) = $0 { input } else { nil } } }
    var damages: [RecordingDamage] { compactMap { if case .damage(let damage) = $0 { damage } else { nil } } }
    var checkpoints: [[UInt8]] { compactMap { if case .beginning(_, let bytes) = $0 { bytes } else { nil } } }
}

extension DetectorInput {
    /// At least one of each case, with edge-case values.
    static func specimens() throws -> [DetectorInput] {
        let node = try NodeIdentity(group: "edge", name: "ü-1")
        let key = NodeKey(rawValue: 0xFEDC_BA98_7654_3210)
        var policies = PolicyTable(levels: [.suspect(.phi(0.1)), try Level(name: "evict", policy: .price(1e12))])
        policies.set(
            .mistakes(MistakeBudget(.every(1e15 / 7)), within: .time(1)), level: 1,
            from: Origin(.tune, for: .node(node)))
        let heartbeats = [
            Heartbeat(
                key: key, incarnation: .max, sequence: .max, sent: .min, announcedInterval: .max, isLeaving: true),
            Heartbeat(key: NodeKey(rawValue: 0), sequence: 0), Heartbeat(key: key, sequence: 7, sent: 0),
        ]
        var rules = NodeRules()
        (rules.retention, rules.hold, rules.onClose, rules.interval) = (1, HoldRule(), .time(3_000_000_000), .max)
        func instant(_ nanoseconds: Int64) -> Instant { Instant(nanoseconds: nanoseconds) }
        return [
            .announcement(node, key, at: instant(6_000)),
            .expectation(node, key, until: instant(.max), at: instant(6_000)),
            .heartbeats(heartbeats, at: instant(6_001)), .heartbeats([], at: instant(6_002)),
            .advance(to: instant(.min)), .ignoredSilence(from: instant(-1), to: instant(1)),
            .timestampUncertainty(.max),
            .backlog(true),
            .policies(policies, at: instant(6_003)), .policies(policies, isGradual: true, at: instant(6_003)),
            .pause(key, until: instant(9_000), reason: "planned, says \"ops\"\n", at: instant(6_004)),
            .pause(key, until: instant(9_000), reason: "", at: instant(6_004)),
            .resumption(key, at: instant(6_005)), .forgetting(key, at: instant(6_006)),
            .noExpectation(key, at: instant(6_007)),
            .rules(
                RuleTable(
                    recovery: RecoveryRule(minConsecutive: 3, flaps: 5, within: 7, quietPeriod: 9),
                    hold: HoldRule(share: 0.3, minExcess: 4, maxDuration: 11)), at: instant(6_007)),
            .rules(RuleTable(recovery: RecoveryRule(), hold: nil), at: instant(6_007)),
            .closing(ClosedConnection(nodes: [key, NodeKey(rawValue: 7)], isShared: true), at: instant(6_008)),
            .closing(ClosedConnection(nodes: [], peer: .max, isReliable: false), at: instant(6_009)),
            .pause(key, until: instant(9_000), reason: "", endsWhenHeard: true, at: instant(6_010)),
            .rules(RuleTable(), at: instant(6_011)),
            .rules(RuleTable(rules, groups: ["g": rules, "ü": NodeRules()]), at: instant(6_012)),
            .peerAnswer(
                PeerAnswer(peer: NodeKey(rawValue: 7), node: key, incarnation: 2, sequence: 3, silence: 4),
                at: instant(6_013)),
            .refusal(DiscardedHeartbeats(count: 3, outcome: .keyNotValid), of: key, at: instant(6_014)),
            .commonCause([key, NodeKey(rawValue: 7)], at: instant(6_015)), .backlog(false),
            .ping(JobPing(.failed, of: key, try detailsOfPing()), at: instant(6_016)),
            .ping(JobPing(.started, of: key), at: instant(6_017)),
        ] + sharedJobs(of: key).map { .sharedJob($0, of: key, at: instant(6_017)) } + [
            .absence(key, for: .seconds(600), at: instant(6_017)),
            .queued(
                QueuedHeartbeats(of: [key, NodeKey(rawValue: 7)], since: instant(5_000), until: instant(7_000)),
                at: instant(6_017)),
            .wallOffset(-9, at: instant(6_018)),
        ] + carrierReports(about: key).map { .carrier($0, at: instant(6_019)) }
    }

    private static func carrierReports(about key: NodeKey) -> [CarrierReport] {
        let carrier = Carrier(keyName: "relay", address: "10.0.0.5")
        let connection = CarrierConnection(id: 3, carrier: carrier, since: Instant(nanoseconds: 5))
        return [.carried([key, NodeKey(rawValue: 7)], by: connection), .direct([key]), .active(3), .closed(3)]
    }

    private static func sharedJobs(of key: NodeKey) -> [SharedJob] {
        var detector = Detector(.init(levels: Level.standard, model: .adaptive(), seed: 1))
        var events: [Event] = []
        detector.apply(.ping(JobPing(.succeeded, of: key), at: Instant(nanoseconds: 1)), into: &events)
        return [detector.inspector.sharedJob(of: key)].compactMap(\.self)
    }

    private static func detailsOfPing() throws -> PingDetails {
        var details = PingDetails()
        details.terms.schedule = try CronSchedule(parsing: "0 3 * * mon")
        details.terms.zone = ZoneOffsets(CivilZone(name: "Z") { $0 < 0 ? 3600 : 7200 }, around: 0)
        details.terms.every = 0x11
        details.terms.grace = 0x22
        details.terms.maxDuration = 0x33
        details.reason = "r"
        details.output = "o"
        return details
    }
}

extension RuleTable {
    init(recovery: RecoveryRule, hold: HoldRule?) {
        self.init()
        all.recovery = recovery
        all.hold = hold
    }
}

extension RecordBuffer {
    /// A record of the formats before 5.
    mutating func append(formerRules rules: NodeRules) {
        var body = BinaryWriter()
        body.write(FormerRecordKind.rules.rawValue)
        body.write(rules.recovery)
        body.write(rules.hold) { $0.write($1) }
        append(body: body.bytes)
    }
}
