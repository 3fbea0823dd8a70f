import PhiArrivals
import PhiPlainText

/// The format of a file, as its first bytes or lines show it.
enum RecognizedFormat {
    case own
    case lines(any LineFormat)
    case binary(any BinaryFormat)

    private static let rule =
        "a trace must be a table with a column of times, such as \(OwnFormat.header), output of 'ping -D', JSON Lines, "
        + "a log whose lines begin with a time, or a packet capture"

    /// Leaves `bytes` anywhere in the file.
    init(of bytes: ByteReader, options: TraceOptions) throws(TraceError) {
        let magic = try bytes.magic()
        let binary = magic.withUnsafeBytes { magic in
            Result { () throws(MalformedLine) in try Self.binary(magic, options) }
        }
        do { if let format = try binary.get() { self = .binary(format); return } } catch {
            throw TraceError(file: bytes.file, reason: error.reason)
        }
        var reader = LineReader(bytes)
        let head = try Self.head(&reader, options)
        if head.mayBePreamble, OwnFormat(head: head, options: options) == nil,
            TableFormat(head: head, options: options)?.hasNamedTimes != true,
            let later = try head.afterPreamble(readingOn: &reader), let format = try? Self.format(of: later, options),
            (format as? TableFormat)?.hasNamedTimes != false
        {
            self = .lines(format)
            return
        }
        guard let first = head.lines.firstIndex(where: { $0.contains { !$0.isPadding } }) else {
            let found = head.lines.count < TraceHead.maxLines ? "an empty file" : "only empty lines at its start"
            throw TraceError(file: bytes.file, reason: "\(Self.rule), found \(found)")
        }
        if OwnFormat(head: head, options: options) != nil {
            self = .own
            return
        }
        do throws(MalformedLine) {
            if let format = try Self.format(of: head, options) {
                self = .lines(format)
                return
            }
        } catch {
            throw TraceError(file: bytes.file, reason: error.reason)
        }
        let isBinary = head.lines[first...].prefix(3).contains { $0.contains { $0 < 0x09 } }
        let found =
            isBinary
            ? "binary data: if it is text, \(TextEncoding.remedy)" : head.lines[first].withUnsafeBytes { quoted($0) }
        throw TraceError(file: bytes.file, line: first + 1, reason: "\(Self.rule), found \(found)")
    }

    var description: FormatDescription {
        switch self {
        case .own: OwnFormat().description
        case .lines(let format): format.description
        case .binary(let format): format.description
        }
    }

    /// - Parameter bytes: At the start of the file.
    func records(of bytes: ByteReader) -> any RecordSource {
        switch self {
        case .own: OwnFormat().records(of: bytes)
        case .lines(let format): format.records(of: bytes)
        case .binary(let format): format.records(of: bytes)
        }
    }

    private static func format(of head: TraceHead, _ options: TraceOptions) throws(MalformedLine) -> (any LineFormat)? {
        lazy var table = TableFormat(head: head, options: options)
        if let name = options.namedColumn, table?.hasColumn(name) == true { return table }
        for kind in KnownFormats.lines {
            guard let format = try kind.init(head: head, options: options) else { continue }
            let lacksColumns = options.namedColumn != nil && !format.description.hasFields
            return lacksColumns ? table ?? format : format
        }
        return table
    }

    private static func binary(
        _ magic: UnsafeRawBufferPointer, _ options: TraceOptions
    ) throws(MalformedLine) -> (any BinaryFormat)? {
        guard !magic.dropFirst().starts(with: "PHIREC\n".utf8) else {
            throw MalformedLine(
                "this is a recording, which cannot be read from a pipe, from standard input, in gzip, or in a scenario: "
                    + "unpack it and give its file or directory, or make it a trace with 'phi record --csv'")
        }
        for kind in KnownFormats.binary {
            if let format = try kind.init(magic: magic, options: options) { return format }
        }
        return nil
    }

    private static func head(_ lines: inout LineReader, _ options: TraceOptions) throws(TraceError) -> TraceHead {
        var (head, length) = (TraceHead(), 0)
        let kinds = KnownFormats.lines
        while head.lines.count < TraceHead.maxLines, length < TraceHead.maxBytes, let line = try lines.next() {
            head.lines.append(Array(line.bytes))
            length += line.bytes.count
            if OwnFormat.isAnnounced(by: line.bytes), OwnFormat(head: head, options: options) != nil { break }
            if kinds.contains(where: { $0.isAnnounced(by: line.bytes) }) { break }
        }
        return head
    }
}
