import PhiAccrual
import PhiBinaryCoding

/// Inputs of a detector in memory, at about five bytes for a heartbeat that continues its node's last one. A record takes 33.
///
/// The bytes are never stored, so they have no version. Each input begins with a number: twice the count of its heartbeats, or
/// twice the length of its record's body plus one.
package struct PackedInputs: Sendable {
    /// What both writing and reading know from the inputs before.
    private struct Context {
        /// Each node's last heartbeat, with `sent` counted from its arrival. Nodes are numbered as they appear, so that the next one
        /// mostly has the next number.
        var last: [Heartbeat] = []
        var node = -1
        var now: Int64 = 0  // ns
    }
    private static let chunkSize = 64 << 10  // bytes

    /// Each has whole inputs.
    private var chunks: [[UInt8]] = []
    private var bytesOfChunks = 0
    private var open = BinaryWriter()
    private var body = BinaryWriter()
    private var context = Context()
    private var numbers = KeyTable(seed: .random(in: .min ... .max))
    package private(set) var heartbeatCount = 0

    package init() {}

    package var isEmpty: Bool { chunks.isEmpty && open.bytes.isEmpty }
    /// In bytes.
    package var size: Int { bytesOfChunks + open.bytes.count + context.last.count * 2 * MemoryLayout<Heartbeat>.stride }

    package mutating func append(_ input: DetectorInput) {
        if case .heartbeats(let heartbeats, let now) = input { return append(heartbeats.span, at: now) }
        body.removeAll(keepingCapacity: true)
        body.writeBody(of: input)
        open.write(compact: Int64(body.bytes.count * 2 + 1))
        for byte in body.bytes { open.write(byte) }
        if open.bytes.count >= Self.chunkSize { endChunk() }
    }

    /// Appends heartbeats that all arrived at the same instant.
    package mutating func append(_ heartbeats: Span<Heartbeat>, at now: Instant) {
        open.write(compact: Int64(heartbeats.count * 2))
        open.write(compact: now.nanoseconds &- context.now)
        context.now = now.nanoseconds
        for index in heartbeats.indices { append(heartbeats[index]) }
        heartbeatCount += heartbeats.count
        if open.bytes.count >= Self.chunkSize { endChunk() }
    }

    /// Twice the distance to the node's number, and the change of `sent`; or that plus one, and all fields.
    private mutating func append(_ heartbeat: Heartbeat) {
        var heartbeat = heartbeat
        heartbeat.sent = heartbeat.sent.map { $0 &- context.now }
        let node = numbers[heartbeat.key.rawValue] ?? context.last.count
        let isContinued = node < context.last.count && context.last[node].isContinued(by: heartbeat)
        open.write(compact: Int64((node - context.node) * 2 + (isContinued ? 0 : 1)))
        if !isContinued {
            withUnsafeTemporaryAllocation(byteCount: Heartbeat.recordedCount, alignment: 8) { fields in
                heartbeat.record(into: fields)
                for byte in fields { open.write(byte) }
            }
        } else if let sent = heartbeat.sent, let before = context.last[node].sent {
            open.write(compact: sent &- before)
        }
        if node == context.last.count { numbers.insert(heartbeat.key.rawValue, slot: node) }
        Self.note(heartbeat, of: node, in: &context)
    }

    private static func note(_ heartbeat: Heartbeat, of node: Int, in context: inout Context) {
        if node < context.last.count { context.last[node] = heartbeat } else { context.last.append(heartbeat) }
        context.node = node
    }

    private mutating func endChunk() {
        // A copy has no spare capacity, and the writer keeps its own.
        chunks.append(open.bytes.withUnsafeBufferPointer(Array.init))
        bytesOfChunks += open.bytes.count
        open.removeAll(keepingCapacity: true)
    }

    /// Frees what only appending needs. Nothing may be appended afterwards.
    package mutating func seal() {
        endChunk()
        (open, context, numbers) = (BinaryWriter(), Context(), KeyTable())
    }

    /// Calls `body` with every input, in order.
    package func forEachInput(_ body: (DetectorInput) -> Void) {
        var context = Context()
        for chunk in chunks + [open.bytes] {
            var reader = BinaryReader(chunk[...])
            // This value wrote the bytes, so reading fails only at their end.
            while let head = try? reader.compactInteger() {
                let count = Int(head >> 1)
                let input =
                    try? head & 1 == 0 ? Self.batch(of: count, &reader, &context) : Self.other(of: count, &reader)
                if let input { body(input) }
            }
        }
    }

    private static func other(of length: Int, _ reader: inout BinaryReader) throws -> DetectorInput? {
        var body = BinaryReader(try (0..<length).map { _ in try reader.integer(UInt8.self) })
        return try RecordKind(rawValue: body.integer()).flatMap { try DetectorInput($0, body: &body) }
    }

    private static func batch(of count: Int, _ reader: inout BinaryReader, _ context: inout Context) throws
        -> DetectorInput?
    {
        context.now &+= try reader.compactInteger()
        let heartbeats = try (0..<count).map { _ in
            let head = Int(try reader.compactInteger())
            let node = context.node + head >> 1
            var heartbeat = head & 1 == 0 ? context.last[node] : try Heartbeat(recordedIn: &reader)
            if head & 1 == 0 {
                heartbeat.sequence &+= 1
                heartbeat.sent = try heartbeat.sent.map { try $0 &+ reader.compactInteger() }
            }
            note(heartbeat, of: node, in: &context)
            heartbeat.sent = heartbeat.sent.map { $0 &+ context.now }
            return heartbeat
        }
        return .heartbeats(heartbeats, at: Instant(nanoseconds: context.now))
    }
}

extension Heartbeat {
    fileprivate func isContinued(by next: Heartbeat) -> Bool {
        next.sequence == sequence &+ 1 && next.incarnation == incarnation && next.announcedInterval == announcedInterval
            && next.report == report && (next.sent == nil) == (sent == nil)
    }
}

extension BinaryWriter {
    /// Seven bits in each byte, with the sign as the lowest bit, so that numbers near zero are short.
    fileprivate mutating func write(compact number: Int64) {
        var bits = UInt64(bitPattern: number << 1 ^ number >> 63)
        while bits >= 0x80 {
            write(UInt8(truncatingIfNeeded: bits) | 0x80)
            bits >>= 7
        }
        write(UInt8(bits))
    }
}

extension BinaryReader {
    fileprivate mutating func compactInteger() throws(CorruptData) -> Int64 {
        var (bits, shift) = (UInt64(0), 0)
        while true {
            let byte: UInt8 = try integer()
            bits |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return Int64(bits >> 1) ^ -Int64(bits & 1) }
            shift += 7
        }
    }
}
