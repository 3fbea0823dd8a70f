/// The formats besides tables, in the order in which they are asked.
enum KnownFormats {
    static var binary: [any BinaryFormat.Type] { [PacketCapture.self, JSONDocument.self, ForeignFormat.self] }
    static var lines: [any LineFormat.Type] {
        [
            ForeignText.self, ContainerLog.self, JSONLines.self, PingFormat.self, CANDump.self, AccessLog.self,
            LogLines.self,
        ]
    }
}

extension TraceHead {
    /// What `meaning` makes of each line that is neither blank nor a comment. It must not keep the bytes.
    func meanings<Meaning>(_ meaning: (UnsafeRawBufferPointer) -> Meaning) -> [Meaning] {
        lines.compactMap { line in line.withUnsafeBytes { $0.isRemark ? nil : .some(meaning($0)) } }
    }
}
