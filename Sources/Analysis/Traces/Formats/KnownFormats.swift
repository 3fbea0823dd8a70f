import PhiArrivals
import PhiPlainText

/// Finds the format of a file.
enum KnownFormats {
    /// The formats of text besides tables, in the order in which they are asked.
    private static var lines: [any LineFormat.Type] {
        [ContainerLog.self, JSONLines.self, PingFormat.self, CANDump.self, AccessLog.self, LogLines.self]
    }

    private static let rule =
        "a trace must be a table with a column of times, such as \(OwnFormat.header), output of 'ping -D', JSON Lines, "
        + "a log whose lines begin with a time, or a packet capture"

    /// Leaves the file at any place.
    static func format(of file: UnpackedFile, options: TraceOptions) throws(TraceError) -> any TraceFormat {
        let magic = ByteReader(file).magic()
        if let format = magic.withUnsafeBytes(PacketCapture.init) { return format }
        if let format = magic.withUnsafeBytes(JSONDocument.init) { return format }
        try ForeignFormat.refuse(magic: magic)
        try file.rewind()
        var reader = LineReader(file)
        let head = try head(&reader, options)
        if let own = OwnFormat(head: head, options: options) { return own }
        if head.mayBePreamble, TableFormat(head: head, options: options)?.hasNamedTimes != true,
            let later = try head.afterPreamble(readingOn: &reader), let format = try? format(of: later, options),
            (format as? TableFormat)?.hasNamedTimes != false
        {
            return format
        }
        guard let first = head.lines.firstIndex(where: { $0.contains { !$0.isPadding } }) else {
            let found = head.lines.count < TraceHead.maxLines ? "an empty file" : "only empty lines at its start"
            throw TraceError("\(rule), found \(found)")
        }
        if let format = try format(of: head, options) { return format }
        let isBinary = head.lines[first...].prefix(3).contains { $0.contains { $0 < 0x09 } }
        let found =
            isBinary
            ? "binary data: if it is text, \(TextEncoding.remedy)" : head.lines[first].withUnsafeBytes { quoted($0) }
        throw TraceError("\(rule), found \(found)", line: first + 1)
    }

    private static func format(of head: TraceHead, _ options: TraceOptions) throws(TraceError) -> (any LineFormat)? {
        lazy var table = TableFormat(head: head, options: options)
        if let name = options.namedColumn, table?.hasColumn(name) == true { return table }
        try ForeignFormat.refuse(head)
        for kind in lines {
            guard let format = try kind.init(head: head, options: options) else { continue }
            let lacksColumns = options.namedColumn != nil && !format.description.hasFields
            return lacksColumns ? table ?? format : format
        }
        return table
    }

    private static func head(_ reader: inout LineReader, _ options: TraceOptions) throws(TraceError) -> TraceHead {
        var (head, length) = (TraceHead(), 0)
        while head.lines.count < TraceHead.maxLines, length < TraceHead.maxBytes, let line = try reader.next() {
            head.lines.append(Array(line))
            length += line.count
            if OwnFormat.isAnnounced(by: line), OwnFormat(head: head, options: options) != nil { break }
            // This line alone shows the format, so a slow pipe gets an early answer.
            if PingFormat.isAnnounced(by: line) { break }
        }
        return head
    }
}
