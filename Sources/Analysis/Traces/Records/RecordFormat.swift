import PhiArrivals

/// The format of a file, as its first bytes or lines show it.
protocol TraceFormat {
    var description: FormatDescription { get }

    /// - Parameter file: At its start.
    func records(of file: UnpackedFile) -> any RecordSource
}

/// A format of text that has one record on a line, with the state that its parser keeps between lines.
///
/// It is a value: the reader keeps a copy from the start, with which it can read the file again.
protocol LineFormat: TraceFormat {
    /// - Returns: Nil if the file has another format.
    init?(head: TraceHead, options: TraceOptions) throws(TraceError)

    /// Reads one line. It is given all lines, from the first one.
    mutating func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) throws(TraceError) -> Record

    /// - Throws: If the file must not end here.
    func finish() throws(TraceError)
}

extension LineFormat {
    func finish() throws(TraceError) {}
    func records(of file: UnpackedFile) -> any RecordSource { LineRecords(format: self, file: file) }
}

/// A format that is no text.
protocol BinaryFormat: TraceFormat {
    /// Reads one record. The first call finds the bytes at the start of the file.
    ///
    /// - Returns: Nil at the end.
    mutating func read(_ bytes: ByteReader, into fields: RecordFields) throws(TraceError) -> Record?
}

extension BinaryFormat {
    func records(of file: UnpackedFile) -> any RecordSource { BinaryRecords(format: self, file: file) }
}

/// What a report says about a format.
struct FormatDescription {
    /// For programs, such as `json_lines`.
    var key: String
    /// For people, such as “JSON Lines”.
    var title: String
    /// Whether the records are `fields`, among which columns are chosen, or else `arrival`s.
    var hasFields = true
    /// Whether the records may be the messages of a program, of which only one kind is a heartbeat.
    var mayHaveKinds = false
    /// What the user should know about this file. They are asked for after the last record.
    var warnings: [String] = []
    /// The nodes that it names, even if they have no heartbeat.
    var targets: [[UInt8]] = []
}

/// What one line or packet contains.
enum Record {
    /// No row of data, such as a comment.
    case nothing
    /// The cells are in `RecordFields`.
    case fields
    /// The same for a line that is not selected. Its time shows until when the nodes were observed.
    case unselected
    case arrival(RecordedArrival)
    /// A row of data that is no heartbeat.
    case dropped(DropReason)
}

/// An arrival as its file has it.
struct RecordedArrival {
    var node: UnsafeRawBufferPointer  // valid until the next record is read
    var sequence: Int64?  // nil: the arrivals of the node are counted
    var sent: Int64?  // ns
    var arrival: Int64  // ns
}
