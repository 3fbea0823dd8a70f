import Foundation
import PhiAccrual
import PhiBinaryCoding
import PhiEvaluation
import PhiEvents
import PhiIncidents
import PhiTestSupport

@testable import PhiArrivalFiles
@testable import PhiEventHooks
@testable import PhiNotifications
@testable import PhiRecordings
@testable import PhiStateStore

extension FuzzTarget {
    /// What Phi wrote itself. Checksums are made right or left out, since they would refuse nearly every input.
    static let stored: [FuzzTarget] = [recording, journal, nodeState, incidents, ledgers, members, cursor]

    private static let recording = FuzzTarget("recording", maxSize: 16_384) {
        let inputs = try goldenEntries("Tests/Analysis/RecordingsTests/Golden/records.txt")
            .filter { $0.key.first?.isNumber == true }.flatMap(\.value)
        let baselines = ["akka", "bertier", "chen", "empirical", "exponential", "normal", "self-tuning", "two-window"]
        return try baselines.map { try Fixture.bytes("0.2.0/baselines/\($0).phirec") } + [
            Fixture.bytes("0.1.0/baselines/fixed.phirec"), Fixture.bytes("0.2.0/baselines/fixed.phirec") + inputs,
            Array(Fixture.bytes("0.2.0/recording/phi-20261226T153449Z-000001.phirec").prefix(6000)),
        ]
    } parse: { bytes in
        try withFile(of: withRightChecksums(bytes)) { path in
            let replay = Replay(path: path, detector: try RecordingReader.header(of: [path]).detector)
            try replay.run(DetectorSpec(parsing: replay.detector))
            try ArrivalFile(path).open().forEachArrival(onNote: { _ in }, { _ in })
        }
    }

    private static func withRightChecksums(_ recording: [UInt8]) -> [UInt8] {
        var (bytes, start) = (recording, RecordingFormat.prefixCount)
        while start + 4 <= bytes.count {
            let end = start + 4 + (0..<4).reduce(0) { $0 | Int(bytes[start + $1]) << (8 * $1) }
            guard end + 4 <= bytes.count else { break }
            let sum = bytes[start..<end].withUnsafeBytes(RecordingFormat.check)
            for place in 0..<4 { bytes[end + place] = UInt8(truncatingIfNeeded: sum >> (8 * place)) }
            start = end + 4
        }
        return bytes
    }

    private static let journal = FuzzTarget("journal") {
        try goldenEntries("Tests/Services/StateStoreTests/Golden/journal.txt").map(\.value)
    } parse: { bytes in
        try withFile(of: bytes) { _ = try EventJournal($0, in: "state").records() }
        var reader = BinaryReader(bytes.dropFirst(12))  // the length and two checksums
        let record: JournalRecord = try reader.state()
        var writer = BinaryWriter()
        writer.write(record)
        reader = BinaryReader(writer.bytes)
        let copy: JournalRecord? = try? reader.state()
        let hasSameEvents = copy?.events.map(\.unpacked) == record.events.map(\.unpacked)
        try require(hasSameEvents && copy?.changes == record.changes, "a record can be written again")
    }

    private static let goldenDetectors = (try? goldenEntries("Tests/Core/PhiAccrualTests/Golden/detectors.txt")) ?? []
    private static let checkpoints = goldenDetectors.filter { $0.key.hasSuffix("checkpoint") }

    /// A byte that chooses the detector, and then a checkpoint, or a node or a group as the state store has it.
    private static let nodeState = FuzzTarget("detector-state", maxSize: 16_384) {
        try goldenDetectors.filter { !$0.key.hasSuffix("version") }.map { name, bytes in
            let spec = name.prefix { $0 != ":" }
            let choice = [UInt8(try accepted(checkpoints.firstIndex { $0.key == "\(spec): checkpoint" }))]
            var groups = BinaryReader(bytes)
            return choice + (name.hasSuffix("groups") ? Array(try groups.bytes()) : bytes)
        }
    } parse: { bytes in
        try restarts[Int(try accepted(bytes.first)) % restarts.count].get()(Array(bytes.dropFirst()))
    }

    private static let restarts = checkpoints.map { name, checkpoint in
        Result {
            let restart = Restart(original: checkpoint)
            return try restart.run(DetectorSpec(parsing: String(name.prefix { $0 != ":" })))
        }
    }

    private static let incidents = FuzzTarget("incident-state", maxSize: 8192) {
        try ["incidents.txt", "incidents-version-1.txt"].flatMap { file in
            try goldenEntries("Tests/Core/IncidentsTests/Golden/\(file)").filter { $0.key.hasPrefix("saved") }.map(
                \.value)
        }
    } parse: { bytes in
        let (start, time) = (Instant(nanoseconds: 0), Timestamp(unixNanoseconds: 1 << 60))
        var tracker = try IncidentTracker(IncidentSettings(), restoring: bytes, at: start, time: time)
        _ = tracker.advance(to: start + .seconds(1), time: time)
        tracker.apply(
            .snapshot(VerdictSnapshot(firstLevel: "suspect") { _ in AnySequence([]) }), at: start + .seconds(2))
        for seconds in [2, 7200] { _ = tracker.advance(to: start + .seconds(seconds), time: time) }
        let again = try? IncidentTracker(
            IncidentSettings(), restoring: tracker.saved(at: start, time: time), at: start, time: time)
        try require(again != nil, "the state can be saved and restored again")
    }

    private static let ledgers = FuzzTarget("receiver-state") {
        var incident = Incident()
        (incident.id, incident.subject, incident.summary) = ("node-1", "g/n", "g/n is down")
        (incident.count, incident.nodes, incident.groups, incident.labels) = (1, ["g/n"], ["g"], ["zone": "a"])
        var ended = incident
        (ended.ended, ended.endReason, ended.revision) = (Timestamp(unixNanoseconds: 1 << 59), .recovered, 2)
        return receivers.enumerated().map { number, receiver in
            var saved = Reconciler([receiver], seed: 1, at: Instant(nanoseconds: 0)).saved
            var record = AlertRecord(
                incident: incident, end: number % 2 == 0 ? nil : ended, wasSent: true,
                acknowledged: number % 3 == 2 ? nil : .init(phase: .firing, revision: 0, count: 1))
            if number % 2 == 0 {
                record.digest = 1
                record.key = AlertKey(scope: "a")
                record.takenOverNodes = [1]
            }
            saved.receivers = saved.receivers.mapValues { _ in [record] }
            return saved.bytes
        }
    } parse: { bytes in
        let (saved, time) = (try SavedLedgers(bytes), Timestamp(unixNanoseconds: 1 << 60))
        var reconciler = Reconciler(receivers, restoring: saved, seed: 1, at: Instant(nanoseconds: 0))
        let open = saved.receivers.values.joined().filter(\.wasSent).map(\.incident)
        reconciler.synchronize(open: open, at: Instant(nanoseconds: 0), time: time)
        reconciler.origin = Origin(scope: "a", page: "http://localhost")
        reconciler.update(IncidentUpdate(states: open.map(IncidentState.init)), at: Instant(nanoseconds: 0), time: time)
        for key in reconciler.keys {
            let now = Instant(nanoseconds: 100_000_000_000)
            guard case .send(let delivery)? = reconciler.next(for: key, at: now, time: time) else { continue }
            _ = delivery.request(at: time)
            _ = reconciler.finish(delivery, for: key, with: .accepted, at: now, time: time)
        }
        try require((try? SavedLedgers(reconciler.saved.bytes)) != nil, "the state can be saved and restored again")
    }

    private static let receivers = [Receiver.Kind.alertmanager, .webhook, .slack, .pagerduty, .email].map {
        Receiver($0, "http://127.0.0.1:1")
    }

    private static let cursor = FuzzTarget("cursor", maxSize: 512) {
        [try Fixture.bytes("0.2.0/cursor")]
    } parse: { bytes in
        try withFile(of: bytes) { path in
            defer { unlink(path + ".lock") }
            _ = try CursorFile(path: path).read()
        }
    }
}

private struct Replay {
    let path, detector: String

    func run(_ model: DetectorSpec) throws {
        var replay = RecordingReplay(of: detector, model: model)
        try replay.run(RecordingReader([path]), onDamage: { _ in }, onStep: { _ in })
        _ = replay.report()
    }
}

/// Restores a detector, a node, or its group from a state, and lets the node beat and fall silent.
private struct Restart {
    typealias Outcome = @Sendable (_ state: [UInt8]) throws -> Void

    /// The checkpoint of the detector that wrote the seeds.
    let original: [UInt8]

    func run(_ model: DetectorSpec) throws -> Outcome {
        var reader = BinaryReader(original)
        let (writer, start) = (
            try Detector(model: model, from: &reader), Instant(nanoseconds: 5_000_000_000)
        )
        let node = try accepted(
            writer.inspector.persistedNodes(from: 0, limit: 9, at: start).page.first { $0.identity.name == "a" })
        let (identity, key) = (node.identity, node.key)
        return { state in
            var reader = BinaryReader(state)
            let whole = try? Detector(model: model, from: &reader)
            var detector = whole ?? Detector(writer.configuration)
            var (now, events) = (start, [Event]())
            if whole == nil {
                let isGroup = (try? detector.restore(group: identity.group, bytes: state)) != nil
                let isNode = detector.restore(
                    identity, key: key, bytes: state, verdicts: [.trusted, .trusted], incarnation: 1, soonest: now,
                    latest: now, at: now, into: &events)
                _ = try accepted(isGroup || isNode ? key : nil)
            }
            for sequence in 1000..<1004 as Range<UInt32> {
                now = now + .seconds(1)
                _ = detector.receive(Heartbeat(key: key, incarnation: 1, sequence: sequence), at: now, into: &events)
            }
            detector.advance(to: now + .seconds(100_000), into: &events)
        }
    }
}
