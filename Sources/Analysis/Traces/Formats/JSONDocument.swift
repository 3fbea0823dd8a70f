import PhiArrivals

/// JSON whose objects are not on lines of their own: an array of objects, or the indented objects of `jq` and
/// `journalctl -o json-pretty`.
struct JSONDocument: BinaryFormat {
    private var object: [UInt8] = []
    private var count = 0
    /// How to convert the file if its first object is its only one.
    private var advice = ""
    private var journal: JournalColumns?

    var description: FormatDescription { FormatDescription(key: "json", title: "JSON", mayHaveKinds: true) }

    init?(magic: UnsafeRawBufferPointer) {
        var text = LineScanner(magic)
        _ = text.skip("\u{FEFF}")
        while text.rest.first?.isOne(of: "#/`") == true, text.parse(until: "\n") != nil {}  // comments
        text.skip(anyOf: " \t\r\n")
        let isArray = text.skip("[")
        text.skip(anyOf: " \t\r\n")
        guard text.skip("{"), isArray || text.skip("\n") || text.skip("\r") else { return nil }
    }

    mutating func read(_ bytes: ByteReader, into fields: RecordFields) throws(TraceError) -> Record? {
        object.removeAll(keepingCapacity: true)
        var nesting = JSONNesting()
        while let byte = try bytes.take(1).first {
            guard !object.isEmpty || byte == UInt8(ascii: "{") else { continue }
            object.append(byte)
            guard object.count <= RecordFields.maxCopiedBytes / 2 else {
                throw TraceError(
                    "a JSON object has more than the maximum of 512 KiB: \(JSONLines.advice(for: object))")
            }
            guard nesting.isClosed(by: byte) else { continue }
            count += 1
            if count == 1 {
                journal = JournalColumns([object])
                advice = JSONLines.advice(for: object)
            }
            journal?.begin(fields)
            fields.line = fields.copy(object)
            guard JSONObject.read(fields.line, into: fields) else { return .dropped(.unreadable) }
            journal?.finish(fields)
            LogMessage.judge(object: fields)
            return .fields
        }
        guard count != 1 else { throw TraceError("the file has only one JSON object: \(advice)") }
        return object.isEmpty ? nil : .dropped(.incomplete)
    }
}
