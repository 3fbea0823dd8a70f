import PhiAccrual
import PhiBinaryCoding

// Detector inputs as the bodies of records.

extension BinaryWriter {
    /// - Precondition: Not heartbeats, which `RecordBuffer` writes directly.
    mutating func writeBody(of input: DetectorInput) {
        switch input {
        case .announcement(let identity, let key, let now):
            begin(.announcement, now)
            write(KnownName(identity, key: key))
        case .expectation(let identity, let key, let end, let now):
            begin(.expectation, now)
            write(end.nanoseconds)
            write(KnownName(identity, key: key))
        case .heartbeats: preconditionFailure("heartbeats are coded separately")
        case .advance(let now): begin(.advance, now)
        case .ignoredSilence(let start, let end):
            begin(.ignoredSilence, start)
            write(end.nanoseconds)
        case .timestampUncertainty(let error):
            write(RecordKind.timestampUncertainty.rawValue)
            write(error)
        case .backlog(let hasBacklog):
            write(RecordKind.backlog.rawValue)
            write(hasBacklog)
        case .policies(let policies, let isGradual, let now):
            begin(isGradual ? .gradualPolicies : .policies, now)
            write(policies)
        case .pause(let key, let end, let reason, let endsWhenHeard, let now):
            begin(endsWhenHeard ? .pauseUntilHeard : .pause, now)
            write(end.nanoseconds)
            write(key)
            write(reason)
        case .resumption(let key, let now): begin(.resumption, now, key)
        case .forgetting(let key, let now): begin(.forgetting, now, key)
        case .closing(let connection, let now):
            begin(.closing, now)
            write(connection.isReliable)
            write(connection.isShared)
            write(connection.peer) { $0.write($1) }
            for key in connection.nodes { write(key) }
        case .carrier(let report, let now):
            begin(.carrier, now)
            report.record(to: &self)
        case .peerAnswer(let answer, let now):
            begin(.peerAnswer, now, answer.peer)
            write(answer.node)
            write(answer.incarnation)
            write(answer.sequence)
            write(answer.silence)
        case .refusal(let heartbeats, let key, let now):
            begin(.refusal, now, key)
            write(heartbeats)
        case .commonCause(let keys, let now):
            begin(.commonCause, now)
            for key in keys { write(key) }
        case .queued(let heartbeats, let now):
            begin(.queued, now)
            write(heartbeats.since.nanoseconds)
            write(heartbeats.until.nanoseconds)
            for key in heartbeats.nodes { write(key) }
        case .ping(let ping, let now):
            begin(.ping, now)
            write(ping)
        case .sharedJob(let job, let key, let now):
            begin(.sharedJob, now, key)
            // Recordings have the bytes that detectors exchange, without a length.
            for byte in job.bytes { write(byte) }
        case .absence(let key, let time, let now):
            begin(.absence, now, key)
            write(time.nanoseconds)
        case .wallOffset(let offset, let now):
            begin(.wallOffset, now)
            write(offset)
        case .rules(let rules, let now):
            begin(.rules, now)
            write(rules)
        case .noExpectation(let key, let now): begin(.noExpectation, now, key)
        }
    }

    private mutating func begin(_ kind: RecordKind, _ now: Instant) {
        write(kind.rawValue)
        write(now.nanoseconds)
    }
    private mutating func begin(_ kind: RecordKind, _ now: Instant, _ key: NodeKey) {
        begin(kind, now)
        write(key)
    }
}

extension DetectorInput {
    /// - Throws: If the body is invalid or has excess bytes, or if the record is not an input.
    init(_ kind: RecordKind, body reader: inout BinaryReader) throws(CorruptData) {
        switch kind {
        case .header, .checkpoint, .names, .clock: throw CorruptData("a second file header in the middle of the file")
        case .announcement:
            let now = try reader.instant()
            let name: KnownName = try reader.state()
            self = .announcement(name.identity, name.key, at: now)
        case .expectation:
            let now = try reader.instant()
            let end = try reader.instant()
            let name: KnownName = try reader.state()
            self = .expectation(name.identity, name.key, until: end, at: now)
        case .heartbeats:
            let now = try reader.instant()
            self = .heartbeats(try reader.remainingHeartbeats(), at: now)
        case .advance: self = .advance(to: try reader.instant())
        case .ignoredSilence: self = .ignoredSilence(from: try reader.instant(), to: try reader.instant())
        case .timestampUncertainty: self = .timestampUncertainty(try reader.integer())
        case .backlog: self = .backlog(try reader.bool())
        case .policies, .gradualPolicies:
            let now = try reader.instant()
            self = .policies(try reader.state(), isGradual: kind == .gradualPolicies, at: now)
        case .pause, .pauseUntilHeard:
            let now = try reader.instant()
            let end = try reader.instant()
            let key: NodeKey = try reader.state()
            self = .pause(
                key, until: end, reason: try reader.text(), endsWhenHeard: kind == .pauseUntilHeard, at: now)
        case .resumption:
            let now = try reader.instant()
            self = .resumption(try reader.state(), at: now)
        case .forgetting:
            let now = try reader.instant()
            self = .forgetting(try reader.state(), at: now)
        case .closing:
            let now = try reader.instant()
            self = .closing(try ClosedConnection(recordedIn: &reader), at: now)
        case .carrier:
            let now = try reader.instant()
            self = .carrier(try CarrierReport(recordedIn: &reader), at: now)
        case .peerAnswer:
            let now = try reader.instant()
            self = .peerAnswer(try PeerAnswer(recordedIn: &reader), at: now)
        case .refusal:
            let now = try reader.instant()
            let key: NodeKey = try reader.state()
            self = .refusal(try reader.state(), of: key, at: now)
        case .commonCause:
            let now = try reader.instant()
            self = .commonCause(try reader.remainingKeys(), at: now)
        case .queued:
            let now = try reader.instant()
            self = .queued(try QueuedHeartbeats(recordedIn: &reader), at: now)
        case .ping:
            let now = try reader.instant()
            self = .ping(try reader.state(), at: now)
        case .sharedJob:
            let now = try reader.instant()
            let key: NodeKey = try reader.state()
            reader.layout = min(reader.layout, SharedJob.layout)
            self = .sharedJob(try reader.state(), of: key, at: now)
        case .absence:
            let now = try reader.instant()
            self = .absence(try reader.state(), for: .nanoseconds(try reader.integer(in: 0...Int64.max)), at: now)
        case .wallOffset:
            let now = try reader.instant()
            self = .wallOffset(try reader.integer(), at: now)
        case .rules:
            let now = try reader.instant()
            self = .rules(try reader.state(), at: now)
        case .noExpectation:
            let now = try reader.instant()
            self = .noExpectation(try reader.state(), at: now)
        }
        try reader.requireEndOfRecord()
    }
}

extension PeerAnswer {
    fileprivate init(recordedIn reader: inout BinaryReader) throws(CorruptData) {
        self.init(
            peer: try reader.state(), node: try reader.state(), incarnation: try reader.integer(),
            sequence: try reader.integer(), silence: try reader.integer(in: 0...(.max)))
    }
}

extension ClosedConnection {
    fileprivate init(recordedIn reader: inout BinaryReader) throws(CorruptData) {
        self.init(nodes: [], isReliable: try reader.bool())
        isShared = try reader.bool()
        peer = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        while !reader.isAtEnd { nodes.append(try reader.state()) }
    }
}

extension CarrierReport {
    private enum Tag: UInt8 { case carried, direct, active, closed }

    fileprivate func record(to writer: inout BinaryWriter) {
        switch self {
        case .carried(let keys, let connection):
            writer.write(Tag.carried.rawValue)
            writer.write(connection.id)
            writer.write(connection.carrier)
            writer.write(connection.since.nanoseconds)
            for key in keys { writer.write(key) }
        case .direct(let keys):
            writer.write(Tag.direct.rawValue)
            for key in keys { writer.write(key) }
        case .active(let id):
            writer.write(Tag.active.rawValue)
            writer.write(id)
        case .closed(let id):
            writer.write(Tag.closed.rawValue)
            writer.write(id)
        }
    }

    fileprivate init(recordedIn reader: inout BinaryReader) throws(CorruptData) {
        switch Tag(rawValue: try reader.integer()) {
        case .carried:
            let connection = CarrierConnection(
                id: try reader.integer(), carrier: try reader.state(), since: try reader.instant())
            self = .carried(try reader.remainingKeys(), by: connection)
        case .direct: self = .direct(try reader.remainingKeys())
        case .active: self = .active(try reader.integer())
        case .closed: self = .closed(try reader.integer())
        case nil: throw CorruptData("a report about a relay or prober has an unknown kind")
        }
    }
}

extension Heartbeat {
    /// Bytes of one recorded heartbeat.
    static let recordedCount = 33
    private enum Flag {
        static let isLeaving: UInt8 = 1
        static let hasSent: UInt8 = 2
        static let isFailure: UInt8 = 4
        /// Only in formats before 13.
        static let isPing: UInt8 = 8
    }

    func record(into bytes: UnsafeMutableRawBufferPointer) {
        bytes.storeBytes(of: key.rawValue.littleEndian, as: UInt64.self)
        bytes.storeBytes(of: incarnation.littleEndian, toByteOffset: 8, as: UInt32.self)
        bytes.storeBytes(of: sequence.littleEndian, toByteOffset: 12, as: UInt32.self)
        bytes.storeBytes(of: (sent ?? 0).littleEndian, toByteOffset: 16, as: Int64.self)
        bytes.storeBytes(of: announcedInterval.littleEndian, toByteOffset: 24, as: Int64.self)
        let report: UInt8 =
            switch report {
            case .alive: 0
            case .leaving: Flag.isLeaving
            case .failed: Flag.isFailure
            }
        bytes[32] = report | (sent == nil ? 0 : Flag.hasSent)
    }

    init(recordedIn reader: inout BinaryReader) throws(CorruptData) {
        let key: NodeKey = try reader.state()
        let incarnation: UInt32 = try reader.integer()
        let sequence: UInt32 = try reader.integer()
        let sent: Int64 = try reader.integer()
        let interval: Int64 = try reader.integer(in: 0...(.max))
        let flags: UInt8 = try reader.integer(in: 0...Flag.isPing | Flag.isFailure | Flag.hasSent)
        guard flags & (Flag.isLeaving | Flag.isFailure) != Flag.isLeaving | Flag.isFailure else {
            throw CorruptData("a heartbeat is a goodbye and a failure at once")
        }
        self.init(
            key: key, incarnation: incarnation, sequence: sequence, sent: flags & Flag.hasSent == 0 ? nil : sent,
            announcedInterval: interval, isLeaving: flags & Flag.isLeaving != 0)
        if flags & Flag.isFailure != 0 { report = .failed }
        isPing = flags & Flag.isPing != 0
    }
}

extension QueuedHeartbeats {
    fileprivate init(recordedIn reader: inout BinaryReader) throws(CorruptData) {
        let since = try reader.instant()
        let until = try reader.instant()
        self.init(of: try reader.remainingKeys(), since: since, until: until)
    }
}

extension BinaryReader {
    func requireEndOfRecord() throws(CorruptData) {
        guard isAtEnd else { throw CorruptData("it has more bytes than a record of its kind can have") }
    }

    fileprivate mutating func remainingHeartbeats() throws(CorruptData) -> [Heartbeat] {
        var heartbeats: [Heartbeat] = []
        while !isAtEnd { heartbeats.append(try Heartbeat(recordedIn: &self)) }
        return heartbeats
    }

    fileprivate mutating func remainingKeys() throws(CorruptData) -> [NodeKey] {
        var keys: [NodeKey] = []
        while !isAtEnd { keys.append(try state()) }
        return keys
    }
}
