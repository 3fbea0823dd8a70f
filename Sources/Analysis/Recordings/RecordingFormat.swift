import PhiAccrual
import PhiBinaryCoding
import PhiCZlib

// The byte format of a recording. `Recordings.docc` describes the files and the heartbeats, and `RecordBody.swift` has all inputs.

/// Constants of the file format. No text file and no gzip file begins with `magic`.
enum RecordingFormat {
    static let magic: [UInt8] = [0x89] + Array("PHIREC\n".utf8)
    /// Format 4 has the records of format 3. Its checkpoints store notice codes by name, which programs that write
    /// format 3 cannot read. Format 5 has closed connections as evidence instead of `disconnection`, and bounds of
    /// timeouts in policies. Format 6 has refusals, and rules for goodbyes and for holds after closed connections.
    /// Format 7 has pings. Format 8 has common causes, and the schedules and runs of jobs. Format 9 has the records of format 8,
    /// and checkpoints of layout 8 or 9. Format 10 has the identifiers of runs. Format 11 has checkpoints of layout 11.
    /// Format 12 has absences. Format 13 has checkpoints of layout 13, and pings as records of their own.
    /// Format 14 has checkpoints of layout 14, the stated waits for alerts in its header, and queued heartbeats.
    /// Format 15 has checkpoints of layout 15, and carriers. Format 16 has checkpoints of layout 16.
    static let version: UInt32 = 16
    /// A checkpoint names its own layout, and records of earlier formats are read as well, so one reader is enough.
    static let readableVersions: ClosedRange<UInt32> = 3...version
    /// The first bytes of a file, before its first record.
    static let prefix = prefix(of: version)
    static func prefix(of version: UInt32) -> [UInt8] {
        magic + withUnsafeBytes(of: version.littleEndian) { [UInt8]($0) }
    }
    static let prefixCount = prefix.count
    /// Bytes of a record around its body: the length before it, the check after it.
    static let frameCount = 8
    /// Maximum size of a body, in bytes. Recorded inputs are far smaller.
    static let maxBodySize = 1 << 28
    /// Maximum bytes of a checkpoint in one record; approximate bytes of names in one record.
    static let chunk = 1 << 20

    /// CRC-32, as in gzip.
    static func check(_ bytes: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(truncatingIfNeeded: crc32_z(0, bytes.baseAddress?.assumingMemoryBound(to: Bytef.self), bytes.count))
    }
}

/// The kind of a record: the first byte of its body. `FormerRecordKind` has the numbers that are missing here.
enum RecordKind: UInt8, CaseIterable {
    case header = 0
    case checkpoint = 1
    case names = 2

    case announcement = 16
    case expectation = 17
    case heartbeats = 18
    case advance = 19
    case ignoredSilence = 20
    case timestampUncertainty = 21
    case policies = 22
    case pause = 23
    case resumption = 24
    case forgetting = 25
    case noExpectation = 27
    case backlog = 29
    case closing = 30
    case rules = 31
    case pauseUntilHeard = 32
    case gradualPolicies = 33
    case peerAnswer = 34
    case refusal = 35
    case commonCause = 36
    case wallOffset = 39
    case sharedJob = 40
    case absence = 41
    case ping = 42
    case queued = 43
    case carrier = 44

    case clock = 64
}

/// What a reader needs to know before the first record.
package struct RecordingHeader: Hashable, Sendable {
    /// Creation time of the file, in Unix nanoseconds.
    package var createdAt: Int64
    /// The same instant on the observer's monotonic clock. All instants in the file use this clock.
    package var start: Instant
    /// The offset from an instant to the civil time that the service reports, in nanoseconds.
    package var wallOffset: Int64
    /// Name and version of the recording program. Only the same version is guaranteed to make the same decisions.
    package var program: String
    /// The detector, as `DetectorSpec` parses it. The checkpoint contains everything else needed to rebuild it.
    package var detector: String
    /// The values of `incidents.after`. No verdict depends on them, but a replay counts alerts with them.
    package var statedWaits: [PolicyScope: Duration] = [:]

    package init(
        createdAt: Int64, start: Instant, wallOffset: Int64, program: String, detector: String,
        statedWaits: [PolicyScope: Duration] = [:]
    ) {
        self.statedWaits = statedWaits
        (self.createdAt, self.start, self.wallOffset) = (createdAt, start, wallOffset)
        (self.program, self.detector) = (program, detector)
    }
}

extension RecordingHeader: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        for time in [createdAt, start.nanoseconds, wallOffset] { writer.write(time) }
        writer.write(program)
        writer.write(detector)
        for (scope, wait) in statedWaits.sorted(by: { $0.key.description < $1.key.description }) {
            writer.write(scope)
            writer.write(wait.nanoseconds)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        createdAt = try reader.integer()
        start = try reader.instant()
        wallOffset = try reader.integer()
        program = try reader.text()
        detector = try reader.text()
        while !reader.isAtEnd {
            let scope: PolicyScope = try reader.state()
            statedWaits[scope] = .nanoseconds(try reader.integer(in: 0...Int64.max))
        }
    }
}

/// The name of a node key.
package struct KnownName: Hashable, Sendable, BinaryCodable {
    package var key: NodeKey
    package var identity: NodeIdentity

    package init(_ identity: NodeIdentity, key: NodeKey) { (self.identity, self.key) = (identity, key) }

    package func write(to writer: inout BinaryWriter) {
        writer.write(key)
        writer.write(identity)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        key = try reader.state()
        identity = try reader.state()
    }
}

/// Why a recording cannot be written or read.
package struct RecordingError: Error, Hashable, Sendable, CustomStringConvertible {
    package var path: String
    package var reason: String
    package var isDiskFull = false

    package init(path: String, reason: String) { (self.path, self.reason) = (path, reason) }
    package var description: String { "\(path.escapingControls): \(reason)" }
}
