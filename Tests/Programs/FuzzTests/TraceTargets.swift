@testable import Traces

extension FuzzTarget {
    /// The reader that recognises a format and chooses columns, and the parser of each format alone, which is many times faster.
    static let traces: [FuzzTarget] = [
        FuzzTarget("trace", maxSize: 2048, seeds: TraceSamples.all, parse: readArrivals),
        lines("csv", OwnFormat.self, TraceSamples.csv),
        // Its layout is tried with each separator, which takes long. Larger tables go through the reader.
        lines("table", TableFormat.self, TraceSamples.table, maxSize: 128),
        lines("ping", PingFormat.self, TraceSamples.ping), lines("json", JSONLines.self, TraceSamples.json),
        lines("log", LogLines.self, TraceSamples.log), lines("docker-log", ContainerLog.self, TraceSamples.dockerLog),
        lines("candump", CANDump.self, TraceSamples.candump),
        lines("access-log", AccessLog.self, TraceSamples.accessLog),
        FuzzTarget(
            "trace-capture", maxSize: 1024, seeds: { [TraceSamples.pcap, TraceSamples.pcapng] }, parse: readPackets),
        FuzzTarget("trace-gzip", maxSize: 512, seeds: { [try TraceSamples.gzip()] }, parse: unpack),
    ]

    private static func readArrivals(_ bytes: [UInt8]) throws {
        try withFile(of: bytes) { path in
            // With four rows in memory, they are sorted on disk.
            var reader = try TraceReader(
                path: path, options: options(for: bytes), rowsInMemory: bytes.count % 8 == 0 ? 4 : 4096)
            var last = Int64.min
            while let row = try reader.next() {
                try require(row.arrival >= last, "arrivals are in order")
                try require(reader.nodes.indices.contains(row.node), "each row has a node")
                last = row.arrival
            }
            _ = reader.summary
        }
    }

    /// The length decides, so that an input always takes the same way.
    private static func options(for bytes: [UInt8]) -> TraceOptions {
        TraceOptions(zone: bytes.count % 3 == 0 ? changingZone : nil)
    }

    private static func lines<Format: LineFormat & SendableMetatype>(
        _ name: String, _ kind: Format.Type, _ samples: [[UInt8]], maxSize: Int = 384
    ) -> FuzzTarget {
        FuzzTarget("trace-\(name)", maxSize: maxSize) {
            samples.map { $0.split(separator: 0x0A).prefix(4).flatMap { $0 + [0x0A] } }
        } parse: { bytes in
            let lines = bytes.split(separator: 0x0A, omittingEmptySubsequences: false).map(Array.init)
            let head = TraceHead(lines: Array(lines.prefix(TraceHead.maxLines)))
            var format = try accepted(try Format(head: head, options: options(for: bytes)))
            let fields = RecordFields()
            for (index, line) in lines.enumerated() {
                fields.clear()
                try line.withUnsafeBytes {
                    let line = Line(bytes: $0, ending: index == lines.count - 1 ? .endOfFile : .newline)
                    try check(try format.read(line, into: fields), fields)
                }
            }
            try format.finish()
            _ = format.description
        }
    }

    private static func readPackets(_ bytes: [UInt8]) throws {
        let format = try accepted(bytes.withUnsafeBytes { PacketCapture(magic: $0, options: TraceOptions()) })
        try withFile(of: bytes) { path in
            var records = format.records(of: try ByteReader(path: path))
            while let record = try records.next() { try check(record, records.fields) }
            _ = records.description
        }
    }

    private static func check(_ record: Record, _ fields: RecordFields) throws(Violation) {
        guard case .fields = record else { return }
        try require(fields.roles.values.allSatisfy(fields.names.indices.contains), "each role has a column")
    }

    private static func unpack(_ bytes: [UInt8]) throws {
        try withFile(of: bytes) { path in
            let reader = try ByteReader(path: path)
            let whole = Array(try reader.take(ByteReader.maxPiece))
            try reader.rewind()
            try require(try Array(reader.take(whole.count)) == whole, "a file gives the same bytes again")
        }
    }
}
