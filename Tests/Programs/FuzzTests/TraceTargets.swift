@testable import PhiArrivals
@testable import PhiTraces

extension FuzzTarget {
    /// The reader that recognises a format and chooses columns, and the parser of each format alone, which is many times faster.
    static let traces: [FuzzTarget] = [
        FuzzTarget("trace", maxSize: 2048, seeds: TraceSamples.all, parse: readArrivals),
        lines("csv", OwnFormat.self, TraceSamples.csv), tableRows,
        lines("ping", PingFormat.self, TraceSamples.ping), lines("json", JSONLines.self, TraceSamples.json),
        lines("log", LogLines.self, TraceSamples.log), lines("docker-log", ContainerLog.self, TraceSamples.dockerLog),
        lines("candump", CANDump.self, TraceSamples.candump),
        lines("access-log", AccessLog.self, TraceSamples.accessLog),
        whole("json-document", JSONDocument.init, TraceSamples.jsonDocument, maxSize: 384),
        whole("capture", PacketCapture.init, [TraceSamples.pcap, TraceSamples.pcapng], maxSize: 1024),
        FuzzTarget("trace-gzip", maxSize: 512, seeds: { [try TraceSamples.gzip()] }, parse: unpack),
    ]

    private static func readArrivals(_ bytes: [UInt8]) throws {
        try withFile(of: bytes) { path in
            func replay(presumingOrder: Bool) throws {
                // With four rows in memory, they are sorted on disk.
                var reader = try TraceReader(
                    path: path, options: options(for: bytes), presumesOrder: presumingOrder,
                    rowsInMemory: bytes.count % 8 == 0 ? 4 : 4096)
                var last = Int64.min
                while let row = try reader.next() {
                    try require(row.arrival >= last, "arrivals are in order")
                    try require(reader.nodes.indices.contains(row.node), "each row has a node")
                    last = row.arrival
                }
                _ = reader.summary
            }
            do { try replay(presumingOrder: true) } catch let error as TraceError where error.needsSorting {
                try replay(presumingOrder: false)
            }
        }
    }

    /// The length decides, so that an input always takes the same way.
    private static func options(for bytes: [UInt8]) -> TraceOptions {
        TraceOptions(zone: bytes.count % 3 == 0 ? changingZone : nil)
    }

    /// Under the layout of a sample. Guessing one takes ten times as long, and is left to the reader's target.
    private static let tableRows = FuzzTarget("trace-table", maxSize: 384) {
        TraceSamples.table.map(firstLines)
    } parse: { bytes in
        try read(lines(of: bytes), as: accepted(tables[bytes.count % tables.count]))
    }
    private static let tables = TraceSamples.table.map {
        TableFormat(head: TraceHead(lines: lines(of: $0)), options: TraceOptions())
    }

    private static func lines<Format: LineFormat & SendableMetatype>(
        _ name: String, _ kind: Format.Type, _ samples: [[UInt8]]
    ) -> FuzzTarget {
        FuzzTarget("trace-\(name)", maxSize: 384) {
            samples.map(firstLines)
        } parse: { bytes in
            let lines = lines(of: bytes)
            let head = TraceHead(lines: Array(lines.prefix(TraceHead.maxLines)))
            try read(lines, as: accepted(try Format(head: head, options: options(for: bytes))))
        }
    }

    private static func firstLines(of sample: [UInt8]) -> [UInt8] {
        lines(of: sample).prefix(4).flatMap { $0 + [0x0A] }
    }

    private static func lines(of bytes: [UInt8]) -> [[UInt8]] {
        bytes.split(separator: 0x0A, omittingEmptySubsequences: false).map(Array.init)
    }

    private static func read(_ lines: [[UInt8]], as format: some LineFormat) throws {
        var format = format
        let fields = RecordFields()
        for (index, line) in lines.enumerated() {
            fields.clear()
            fields.number = index + 1
            fields.mayBeTorn = index == lines.count - 1
            try line.withUnsafeBytes {
                guard case .dropped(.incomplete) = try format.read($0, into: fields) else { return }
                try require(fields.mayBeTorn, "only the last record is incomplete")
            }
        }
        try format.finish()
        _ = format.description
    }

    private static func whole<Format: BinaryFormat & SendableMetatype>(
        _ name: String, _ recognise: @escaping @Sendable (UnsafeRawBufferPointer) -> Format?, _ samples: [[UInt8]],
        maxSize: Int
    ) -> FuzzTarget {
        FuzzTarget("trace-\(name)", maxSize: maxSize) {
            samples
        } parse: { bytes in
            let format = try accepted(bytes.withUnsafeBytes(recognise))
            try withFile(of: bytes) { path in
                var (records, isTorn) = (format.records(of: try UnpackedFile(path: path)), false)
                while let record = try records.next() {
                    try require(!isTorn, "only the last record is incomplete")
                    if case .dropped(.incomplete) = record { isTorn = true }
                }
                _ = records.description
            }
        }
    }

    private static func unpack(_ bytes: [UInt8]) throws {
        try withFile(of: bytes) { path in
            let reader = try UnpackedFile(path: path)
            func pass(by size: Int) -> (bytes: [UInt8], damage: TraceError?) {
                var (all, piece) = ([UInt8](), [UInt8](repeating: 0, count: size))
                do {
                    while case let count = try piece.withUnsafeMutableBytes(reader.unpack), count > 0 {
                        all += piece[..<count]
                    }
                } catch {
                    return (all, error as? TraceError)
                }
                return (all, nil)
            }
            let first = pass(by: 4096)
            try require((try? reader.rewind()) != nil && pass(by: 1000) == first, "a second reading gives the same")
            if let damage = first.damage { throw damage }
        }
    }
}
