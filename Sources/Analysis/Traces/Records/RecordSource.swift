import PhiArrivals

/// Gives the records of a file, from its start.
protocol RecordSource {
    /// The cells of the last record, if it was `fields`.
    var fields: RecordFields { get }
    var description: FormatDescription { get }
    /// Nil if the file is no text.
    var encoding: String? { get }

    /// - Returns: Nil at the end.
    mutating func next() throws(TraceError) -> Record?
}

struct LineRecords<Format: LineFormat>: RecordSource {
    let fields = RecordFields()
    private var format: Format
    private var lines: LineReader

    init(format: Format, file: UnpackedFile) {
        self.format = format
        lines = LineReader(file)
    }

    var description: FormatDescription { format.description }
    var encoding: String? { lines.encoding }

    @inline(__always) mutating func next() throws(TraceError) -> Record? {
        while let line = try lines.next() {
            fields.clear()
            fields.line = line
            fields.number = lines.number
            fields.mayBeTorn = lines.isUnfinished
            do throws(TraceError) {
                let record = try format.read(line, into: fields)
                if case .nothing = record { continue }
                return record
            } catch {
                throw fields.error(error.reason, isOfOneLine: error.isOfOneLine)
            }
        }
        try format.finish()
        return nil
    }
}

struct BinaryRecords<Format: BinaryFormat>: RecordSource {
    let fields = RecordFields()
    private var format: Format
    private let bytes: ByteReader

    init(format: Format, file: UnpackedFile) {
        self.format = format
        bytes = ByteReader(file)
        fields.hasLines = false
    }

    var description: FormatDescription { format.description }
    var encoding: String? { nil }

    mutating func next() throws(TraceError) -> Record? {
        fields.clear()
        fields.number += 1
        do { return try format.read(bytes, into: fields) } catch { throw fields.error(error.reason) }
    }
}
