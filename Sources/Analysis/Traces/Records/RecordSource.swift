import PhiArrivals

/// Gives the records of a file, from its start.
protocol RecordSource {
    /// The cells of the last record, if it was `fields`.
    var fields: RecordFields { get }
    var description: FormatDescription { get }
    /// Nil if the file is no text.
    var encoding: String? { get }
    /// The number of the last line or record; the first is 1.
    var number: Int { get }
    /// Whether the last record may lack its end, as when its writer is stopped.
    var mayBeTorn: Bool { get }

    /// - Returns: Nil at the end. Never `nothing`.
    mutating func next() throws(TraceError) -> Record?

    /// An error at the last record.
    func error(_ reason: String) -> TraceError
}

extension LineFormat {
    func records(of bytes: ByteReader) -> any RecordSource { LineRecords(format: self, bytes: bytes) }
}

extension BinaryFormat {
    func records(of bytes: ByteReader) -> any RecordSource { BinaryRecords(format: self, bytes: bytes) }
}

struct LineRecords<Format: LineFormat>: RecordSource {
    let fields = RecordFields()
    private(set) var mayBeTorn = false
    private var format: Format
    private var lines: LineReader

    init(format: Format, bytes: ByteReader) {
        self.format = format
        lines = LineReader(bytes)
    }

    var description: FormatDescription { format.description }
    var encoding: String? { lines.encoding }
    var number: Int { lines.number }

    @inline(__always) mutating func next() throws(TraceError) -> Record? {
        while let line = try lines.next() {
            mayBeTorn = line.ending == .endOfFile
            if Format.mayHaveFields { fields.clear() }
            fields.line = line.bytes
            do throws(MalformedLine) {
                let record = try format.read(line, into: fields)
                if case .nothing = record { continue }
                return record
            } catch {
                var located = self.error(error.reason)
                located.isOfOneLine = error.isOfOneLine
                throw located
            }
        }
        do { try format.finish() } catch { throw TraceError(file: lines.bytes.file, reason: error.reason) }
        return nil
    }

    func error(_ reason: String) -> TraceError {
        let torn = mayBeTorn ? "the last line has no line end, so it may be incomplete: " : ""
        return TraceError(file: lines.bytes.file, line: lines.number, reason: torn + reason)
    }
}

struct BinaryRecords<Format: BinaryFormat>: RecordSource {
    let fields = RecordFields()
    private(set) var number = 0
    private var format: Format
    private let bytes: ByteReader

    init(format: Format, bytes: ByteReader) { (self.format, self.bytes) = (format, bytes) }

    var description: FormatDescription { format.description }
    var encoding: String? { nil }
    var mayBeTorn: Bool { false }

    mutating func next() throws(TraceError) -> Record? {
        while true {
            fields.clear()
            number += 1
            do throws(MalformedLine) {
                let record = try format.read(bytes, into: fields)
                if case .nothing? = record { continue }
                return record
            } catch {
                throw self.error(error.reason)
            }
        }
    }

    func error(_ reason: String) -> TraceError { TraceError(file: bytes.file, reason: "record \(number): \(reason)") }
}
