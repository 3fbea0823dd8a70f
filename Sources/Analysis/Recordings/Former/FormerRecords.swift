import PhiAccrual
import PhiBinaryCoding

/// The kinds of records that are no longer written.
enum FormerRecordKind: UInt8, CaseIterable {
    // Before format 5.
    case disconnection = 26
    case rules = 28
    // Before format 13.
    case pingDetails = 37
    case runStart = 38
}

/// Turns the records of earlier formats into present inputs. Give it each beginning and each input of a recording, in order.
struct FormerRecords {
    private var pings = FormerPings()
    /// The beginning of the present file, if its format has records with only a part of the rules.
    private var beginning: (detector: String, checkpoint: [UInt8])?
    /// The instant of the last input. Those records have none of their own.
    private var now = Instant.earliest

    mutating func begin(_ header: RecordingHeader, checkpoint: [UInt8], format: UInt32) {
        beginning = format < RecordingFormat.closings ? (header.detector, checkpoint) : nil
        now = header.start
    }

    /// - Returns: The first input of a record of a present kind. Get the others from `dequeue`.
    mutating func convert(_ input: DetectorInput) -> DetectorInput? {
        now = input.instant ?? now
        return pings.convert(input)
    }

    mutating func dequeue() -> DetectorInput? { pings.dequeue() }

    /// - Parameter number: That of a `FormerRecordKind`.
    /// - Returns: Nil for a record that is only a part of an input.
    mutating func read(_ number: UInt8, body reader: inout BinaryReader) throws(CorruptData) -> DetectorInput? {
        guard let kind = FormerRecordKind(rawValue: number) else { throw CorruptData("it has an unknown kind") }
        switch kind {
        case .disconnection:
            now = try reader.instant()
            // The record says too little about a closing to decide on it.
            let connection = ClosedConnection(nodes: [try reader.state()], isReliable: false)
            try reader.requireEndOfRecord()
            return .closing(connection, at: now)
        case .rules:
            var rules = try rulesOfCheckpoint()
            rules.all.recovery = try reader.state()
            rules.all.hold = try reader.optional { reader throws(CorruptData) in try reader.state() }
            try reader.requireEndOfRecord()
            return .rules(rules, at: now)
        case .pingDetails, .runStart:
            now = try reader.instant()
            let key: NodeKey = try reader.state()
            let details: PingDetails = try reader.state()
            try reader.requireEndOfRecord()
            let ping = JobPing(.started, of: key, details)
            guard kind == .pingDetails else { return .ping(ping, at: now) }
            pings.describe(ping)
            return nil
        }
    }

    /// The rules that no record of such a file changes.
    private func rulesOfCheckpoint() throws(CorruptData) -> RuleTable {
        guard let (detector, checkpoint) = beginning, !checkpoint.isEmpty else { return RuleTable() }
        guard let model = try? DetectorSpec(parsing: detector) else {
            throw CorruptData("it has rules for the unknown detector '\(detector.escapingControls)'")
        }
        var reader = BinaryReader(checkpoint[...])
        return try Detector(model: model, from: &reader).configuration.rules
    }
}

extension RecordingFormat {
    /// The first format whose closed connections can be evidence, and whose records have all rules.
    fileprivate static let closings: UInt32 = 5

    /// The layout of the rules in the records of a format.
    static func layout(of version: UInt32) -> UInt32 {
        switch version {
        case ..<6: StateLayout.lives
        case 6...7: StateLayout.jobs
        case 8...9: StateLayout.silences
        case 10...11: StateLayout.runs
        default: StateLayout.current
        }
    }
}

extension RecordingReader {
    /// Whether closed connections are evidence in the recording. In earlier formats they only explain suspicions.
    package var hasClosings: Bool { oldestFormat >= RecordingFormat.closings }
}
